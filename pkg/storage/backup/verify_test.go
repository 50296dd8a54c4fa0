package backup

import (
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"go.opendefense.cloud/krop/pkg/storage/storageformat"
)

func TestABackupOfANewerEtcdIsRefused(t *testing.T) {
	for version, want := range map[string]string{"": "", "3.6.0": "", "3.99.0": "the backup is of etcd 3.99"} {
		file := filepath.Join(t.TempDir(), "backup.db")
		db, err := bolt.Open(file, 0o600, nil)
		if err != nil {
			t.Fatal(err)
		}
		err = db.Update(func(tx *bolt.Tx) error {
			for _, name := range [][]byte{schema.Key.Name(), schema.Auth.Name(), schema.Meta.Name()} {
				if _, err := tx.CreateBucket(name); err != nil {
					return err
				}
			}
			return tx.Bucket(schema.Meta.Name()).Put(schema.MetaStorageVersionName, []byte(version))
		})
		if err != nil || db.Close() != nil {
			t.Fatal(err)
		}
		found, err := readContents(file, "")
		if err != nil {
			t.Fatal(err)
		}
		found.marker = storageformat.Marker{Format: storageformat.Current}.String()
		if err := found.usableAt(Target{}); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %v, want %q", version, err, want)
		}
	}
}
