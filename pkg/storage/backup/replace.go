package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/pkg/storage/storageid"
)

// CheckReplaceable fails if the file is a backup of another storage. After a lost volume, it may be the only copy of the data.
func CheckReplaceable(ctx context.Context, from clientv3.KV, prefix, file string) error {
	former, isBackup, err := readFormer(file, prefix)
	if err != nil {
		return fmt.Errorf("reading the file that the backup would replace: %w", err)
	}
	if !isBackup {
		return nil
	}
	current, err := from.Get(ctx, prefix+storageid.Key)
	if err != nil {
		return fmt.Errorf("reading the identity of the storage: %w", err)
	}
	if len(current.Kvs) == 0 || string(current.Kvs[0].Value) != former.installation {
		return fmt.Errorf("%s is a backup of another storage, so it is not replaced: "+
			"check --data-dir, --etcd-servers and --etcd-prefix, restore it if krop has lost its data, or name another file", file)
	}
	return nil
}

func readFormer(file, prefix string) (_ contents, isBackup bool, _ error) {
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() {
		return contents{}, false, nil // Save rejects all but an absent file
	}
	opened, err := os.Open(file)
	if err != nil {
		return contents{}, false, err
	}
	if err := errors.Join(copyVerified(io.Discard, opened), opened.Close()); errors.Is(err, ErrDamaged) {
		return contents{}, false, nil
	} else if err != nil {
		return contents{}, false, err
	}
	found, err := readContents(file, prefix)
	return found, true, err
}
