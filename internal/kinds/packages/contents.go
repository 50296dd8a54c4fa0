package packages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/clients/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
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

// store writes a package again if it is there, which keeps it from being collected meanwhile.
func (c *Controller) store(ctx context.Context, cluster logicalcluster.Name, p *artifact.Package) error {
	document, err := json.Marshal(content{Manifest: p.Manifest, Layer: p.Layer})
	if err != nil {
		return err
	}
	return c.Contents.Put(ctx, etcd.BlobKey{Owner: cluster, Name: p.Digest}, document)
}

// load reads the packages of a revision.
func (c *Controller) load(ctx context.Context, cluster logicalcluster.Name, pins []v1alpha1.PinnedPackage) ([]*artifact.Package, error) {
	packages := make([]*artifact.Package, len(pins))
	for i, pin := range pins {
		document, err := c.Contents.Get(ctx, etcd.BlobKey{Owner: cluster, Name: pin.Digest})
		if err != nil {
			return nil, err
		}
		var stored content
		if err = json.Unmarshal(document, &stored); err == nil {
			packages[i], err = artifact.Read(stored.Manifest, stored.Layer)
		}
		if err != nil || packages[i].Digest != pin.Digest {
			return nil, fmt.Errorf("%s %s: %w", pin.Name, pin.Version, errNoContent)
		}
	}
	return packages, nil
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
		for _, revision := range p.Status.Revisions {
			for _, pin := range revision.Packages {
				sizes[pin.Digest] = pin.Size
			}
		}
	}
	return sizes
}
