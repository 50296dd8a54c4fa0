// Package storageformat reads and writes the version of the format of krop's stored data.
//
// Formats 1 and 2 have no marker, and their binaries look for none. But they don't start unless Key holds nothing but a time. So the
// marker follows the time in that key: these binaries refuse newer data too, and quote the advice in their error.
package storageformat

import (
	"context"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// Current is the format that this krop writes. Raise it whenever the previous release would lose or misread what this one stores.
	Current = 10
	// unmarked stands for the formats 1 and 2, which are read alike.
	unmarked = 2
	// Key has the marker, below the prefix.
	Key = "/since"

	advice = "start the newer krop again, or restore a backup from before the upgrade"
)

// Marker describes a storage. It is the zero value for one that no krop has used.
type Marker struct {
	// Since is when the storage was first used.
	Since  time.Time
	Format int
}

// String returns the value of Key. All later formats must keep it as it is, up to the colon after the number.
func (m Marker) String() string {
	return fmt.Sprintf("%s format %d: a newer krop has written this data; %s", m.Since.UTC().Format(time.RFC3339Nano), m.Format, advice)
}

// Parse reads the value of Key. It fails if the format is newer than Current.
func Parse(stored string) (Marker, error) {
	since, rest, marked := strings.Cut(stored, " ")
	marker := Marker{Format: unmarked}
	var err error
	if marker.Since, err = time.Parse(time.RFC3339Nano, since); err == nil && marked {
		_, err = fmt.Sscanf(rest, "format %d:", &marker.Format)
	}
	if err != nil {
		return Marker{}, fmt.Errorf("the data has the unknown format %q: %s", stored, advice)
	}
	if marker.Format > Current {
		return Marker{}, fmt.Errorf("the data has format %d, and this krop reads formats up to %d: %s", marker.Format, Current, advice)
	}
	return marker, nil
}

// Check fails if this krop must not use the data below the prefix. It writes nothing.
func Check(ctx context.Context, kv clientv3.KV, prefix string) error {
	_, _, err := read(ctx, kv, prefix+Key)
	return err
}

// Upgrade marks older or empty storage with Current, and fails for newer storage. Several replicas may call it at once.
func Upgrade(ctx context.Context, kv clientv3.KV, prefix string) (Marker, error) {
	for key := prefix + Key; ; {
		marker, revision, err := read(ctx, kv, key)
		if err != nil || marker.Format == Current {
			return marker, err
		}
		if marker.Format = Current; revision == 0 {
			marker.Since = time.Now()
		}
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
		if _, err := kv.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, marker.String())).Commit(); err != nil {
			return Marker{}, fmt.Errorf("writing the format of the data: %w", err)
		}
	}
}

func read(ctx context.Context, kv clientv3.KV, key string) (marker Marker, revision int64, err error) {
	found, err := kv.Get(ctx, key)
	if err != nil {
		return Marker{}, 0, fmt.Errorf("reading the format of the data: %w", err)
	}
	if len(found.Kvs) == 0 {
		return Marker{}, 0, nil
	}
	marker, err = Parse(string(found.Kvs[0].Value))
	return marker, found.Kvs[0].ModRevision, err
}
