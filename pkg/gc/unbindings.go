package gc

import (
	"context"
	"strings"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Values are named values in etcd. etcd.Values implements it.
type Values interface {
	Put(ctx context.Context, name string, value []byte) error
	// Versions returns the names that begin with a prefix, and their versions.
	Versions(ctx context.Context, prefix string) (map[string]int64, error)
	// Delete deletes a value if it still has the version.
	Delete(ctx context.Context, name string, version int64) error
}

// unbinding is a binding that was seen when its deletion began. Only that tells it from one that has moved to another shard, or is
// missing in a backup.
type unbinding struct {
	export   v1alpha1.ExportKey
	consumer logicalcluster.Name
	binding  types.UID
	cause    v1alpha1.Cause // CauseBindingDeleted or CauseBindingOrphaned
}

// An unbinding is stored as a name without a value, so that replicas never overwrite each other's.
func (u unbinding) name() string {
	return unbindingPrefix(u.export) + strings.Join([]string{u.consumer.String(), string(u.binding), string(u.cause)}, ",")
}

func unbindingPrefix(export v1alpha1.ExportKey) string {
	return export.Cluster.String() + "," + export.Name + ","
}

// unbindings are those of one export. They are kept until the consumer has another binding, or no instances. Safe for concurrent use.
type unbindings struct {
	export v1alpha1.ExportKey
	values Values // nil if they are only kept in memory
	// unstored has those that are not in values.
	unstored sync.Map
}

// versioned are unbindings with their versions in etcd.
type versioned map[unbinding]int64

// cause says why a consumer with these unbindings has no binding. One --cascade=orphan is enough to keep everything.
func (v versioned) cause() v1alpha1.Cause {
	cause := v1alpha1.CauseBindingAbsent
	for seen := range v {
		if cause != v1alpha1.CauseBindingOrphaned {
			cause = seen.cause
		}
	}
	return cause
}

// sync stores those that were seen since the last call, and returns all by consumer.
func (u *unbindings) sync(ctx context.Context) (map[logicalcluster.Name]versioned, error) {
	all := map[logicalcluster.Name]versioned{}
	add := func(seen unbinding, version int64) {
		if all[seen.consumer] == nil {
			all[seen.consumer] = versioned{}
		}
		all[seen.consumer][seen] = version
	}
	for key := range u.unstored.Range {
		seen := key.(unbinding)
		if u.values == nil {
			add(seen, 0)
			continue
		}
		if err := u.values.Put(ctx, seen.name(), nil); err != nil {
			return nil, err
		}
		u.unstored.Delete(seen)
	}
	if u.values == nil {
		return all, nil
	}
	stored, err := u.values.Versions(ctx, unbindingPrefix(u.export))
	for name, version := range stored {
		consumer, rest, _ := strings.Cut(strings.TrimPrefix(name, unbindingPrefix(u.export)), ",")
		binding, cause, _ := strings.Cut(rest, ",")
		add(unbinding{u.export, logicalcluster.Name(consumer), types.UID(binding), v1alpha1.Cause(cause)}, version)
	}
	return all, err
}

func (u *unbindings) forget(ctx context.Context, done versioned) error {
	for seen, version := range done {
		if u.values == nil {
			u.unstored.Delete(seen)
		} else if err := u.values.Delete(ctx, seen.name(), version); err != nil {
			return err
		}
	}
	return nil
}
