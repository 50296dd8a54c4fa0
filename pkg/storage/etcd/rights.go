package etcd

import (
	"context"
	"errors"
	"fmt"
	"math"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// compactionKey is where the compactors of k8s.io/apiserver agree on a revision. It has no prefix.
const compactionKey = "compact_rev_key"

// CheckRights names the rights that krop's user lacks in etcd. It fails if krop can't store objects, and returns a warning for
// each right that krop can serve without. It changes nothing.
func (b *Backend) CheckRights(ctx context.Context) (warnings []error, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := b.tryWrite(ctx, b.prefix+healthKey); isDenied(err) {
		return nil, prefixDenied(b.prefix, err)
	}
	if isDenied(b.tryWrite(ctx, compactionKey)) {
		warnings = append(warnings, fmt.Errorf("krop's user in etcd needs readwrite on the key %s, or history is never compacted", compactionKey))
	}
	// Which of these two calls etcd reserves for the role root depends on its patch version.
	if isDenied(b.tryCompaction(ctx)) {
		warnings = append(warnings, errors.New("krop's user in etcd needs the role root for compaction, or etcd fills up unless it compacts by itself"))
	}
	if b.isStatusDenied(ctx) {
		warnings = append(warnings, errors.New("krop's user in etcd needs the role root for etcd's status, or watches with sendInitialEvents fail and the size is not measured"))
	}
	return warnings, nil
}

// tryWrite sends a write whose condition never holds. etcd authorizes it all the same.
func (b *Backend) tryWrite(ctx context.Context, key string) error {
	_, err := b.client.KV.Txn(ctx).If(clientv3.Compare(clientv3.Version(key), "<", 0)).Then(clientv3.OpPut(key, "")).Commit()
	return err
}

// tryCompaction names a revision of the future, which etcd rejects after it has authorized the call.
func (b *Backend) tryCompaction(ctx context.Context) error {
	_, err := b.client.KV.Compact(ctx, math.MaxInt64)
	return err
}

// isStatusDenied asks the first member that answers.
func (b *Backend) isStatusDenied(ctx context.Context) bool {
	for _, endpoint := range b.client.Endpoints() {
		if _, err := b.status(ctx, endpoint); err == nil || isDenied(err) {
			return err != nil
		}
	}
	return false
}

func isDenied(err error) bool {
	return errors.Is(err, rpctypes.ErrPermissionDenied) || errors.Is(err, rpctypes.ErrUserEmpty)
}

func prefixDenied(prefix string, cause error) error {
	return fmt.Errorf("krop's user in etcd, the common name of --etcd-certfile, needs readwrite on the prefix %s/ (%w)", prefix, cause)
}
