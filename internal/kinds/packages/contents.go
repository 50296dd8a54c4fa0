package packages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// collectPeriod is how long content stays that no revision names. A request stores content before the revision, and takes a minute at most.
const collectPeriod = 5 * time.Minute

// errNoContent means that the storage is damaged.
var errNoContent = errors.New("krop's storage lacks the content, or it is damaged: change the Package's spec to download it again")

// content is a package as it is stored. Each workspace has its own copy, since a digest proves no right to read.
type content struct {
	Manifest []byte `json:"manifest"`
	Layer    []byte `json:"layer"`
}

// downloads has what a request has downloaded, by digest.
type downloads map[string]content

func (d downloads) size() (total int) {
	for _, each := range d {
		total += len(each.Manifest) + len(each.Layer)
	}
	return total
}

// store writes the downloads that a Package pins. One that is there is written again, which keeps it from being collected meanwhile.
func (c *Controller) store(ctx context.Context, p *v1alpha1.Package, all downloads) error {
	for digest := range sizesOf(p) {
		if downloaded, is := all[digest]; is {
			document, err := json.Marshal(downloaded)
			if err != nil {
				return err
			}
			if err := c.Contents.Put(ctx, etcd.BlobKey{Owner: logicalcluster.From(p), Name: digest}, document); err != nil {
				return err
			}
		}
	}
	return nil
}

// read unpacks a package from the downloads, or else from the storage.
func (c *Controller) read(ctx context.Context, cluster logicalcluster.Name, pin v1alpha1.PinnedPackage, fresh downloads) (*artifact.Package, error) {
	packed, isFresh := fresh[pin.Digest]
	if !isFresh {
		document, err := c.Contents.Get(ctx, etcd.BlobKey{Owner: cluster, Name: pin.Digest})
		if err != nil {
			return nil, err
		}
		_ = json.Unmarshal(document, &packed) // what is damaged has another digest
	}
	unpacked, err := artifact.Read(packed.Manifest, packed.Layer)
	if err != nil || unpacked.Digest != pin.Digest {
		return nil, fmt.Errorf("%s %s: %w", pin.Name, pin.Version, errNoContent)
	}
	return unpacked, nil
}

// collect runs until ctx ends.
func (c *Controller) collect(ctx context.Context) error {
	var unused map[etcd.BlobKey]int64
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		var err error
		if unused, err = c.deleteUnused(ctx, unused); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Info("unused content of packages stays for now", "err", err)
		}
	}, collectPeriod)
	return ctx.Err()
}

// deleteUnused deletes the content that no revision names, and that has not been written since the last call found it unused. It returns
// the versions of all that is unused.
func (c *Controller) deleteUnused(ctx context.Context, before map[etcd.BlobKey]int64) (map[etcd.BlobKey]int64, error) {
	unused, err := c.Contents.Versions(ctx)
	maps.DeleteFunc(unused, func(key etcd.BlobKey, _ int64) bool { return !c.Owns(key.Owner) })
	if len(unused) == 0 {
		return nil, err
	}
	packages, err := c.packagesIn(ctx, etcd.Wildcard)
	if err != nil {
		return nil, err
	}
	for _, p := range packages {
		for digest := range sizesOf(p) {
			delete(unused, etcd.BlobKey{Owner: logicalcluster.From(p), Name: digest})
		}
	}
	for key, version := range unused {
		if before[key] == version {
			err = errors.Join(err, c.Contents.Delete(ctx, key, version))
		}
	}
	return unused, err
}

// sizesOf has all that the revisions of the Packages pin, by digest.
func sizesOf(packages ...*v1alpha1.Package) map[string]int64 {
	sizes := map[string]int64{}
	for _, p := range packages {
		var pins []v1alpha1.PinnedPackage
		for _, revision := range p.Status.Revisions {
			pins = slices.Concat(pins, revision.Packages, revision.ForOthers)
		}
		if p.Status.Pending != nil {
			pins = append(pins, p.Status.Pending.Packages...)
		}
		for _, pin := range pins {
			sizes[pin.Digest] = pin.Size
		}
	}
	return sizes
}
