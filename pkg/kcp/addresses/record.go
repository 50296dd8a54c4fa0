package addresses

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

// Folder is where etcd has the records.
const Folder = "addresses"

// Records are named values in etcd. etcd.Values implements it.
type Records interface {
	Get(ctx context.Context, name string) (value []byte, version int64, err error)
	PutIf(ctx context.Context, name string, value []byte, version int64) (written bool, err error)
	Delete(ctx context.Context, name string, version int64) error
}

// digest stands for a secret, so that neither etcd nor a backup has one, and so that the time of a comparison tells nothing.
type digest string

func digestOf(secret wire.Secret) digest {
	sum := sha256.Sum256([]byte(secret))
	return digest(hex.EncodeToString(sum[:]))
}

// record has the addresses of an export that are open. It is the zero value until krop has read the export's slice.
type record struct {
	// Current is what the slice had when it was last read.
	Current digest `json:"current"`
	// Earlier is what it had before, and what shards may still use.
	Earlier []digest `json:"earlier,omitempty"`
}

func (r record) isOpen(address digest) bool {
	return address == r.Current || slices.Contains(r.Earlier, address)
}

// following is the record once the slice has this address.
func (r record) following(address digest) record {
	if address == r.Current {
		return r
	}
	earlier := slices.DeleteFunc(append(slices.Clone(r.Earlier), r.Current), func(d digest) bool { return d == address || d == "" })
	return record{Current: address, Earlier: earlier}
}

func nameOf(export v1alpha1.ExportKey) string { return export.Cluster.String() + "," + export.Name }

func exportOf(name string) v1alpha1.ExportKey {
	cluster, export, _ := strings.Cut(name, ",")
	return v1alpha1.ExportKey{Cluster: logicalcluster.Name(cluster), Name: export}
}

// decode takes a damaged record for none, which the slice then replaces.
func decode(value []byte) (found record) {
	if json.Unmarshal(value, &found) != nil {
		return record{}
	}
	return found
}

func (r record) store(ctx context.Context, in Records, export v1alpha1.ExportKey, version int64) (written bool, _ error) {
	value, err := json.Marshal(r)
	if err != nil {
		return false, fmt.Errorf("the addresses of %s: %w", export, err)
	}
	return in.PutIf(ctx, nameOf(export), value, version)
}

// HasEarlier says whether krop still answers at an address that the export's slice, which has this secret, no longer has.
func HasEarlier(ctx context.Context, in Records, export v1alpha1.ExportKey, current wire.Secret) (bool, error) {
	value, _, err := in.Get(ctx, nameOf(export))
	return len(decode(value).following(digestOf(current)).Earlier) > 0, err
}
