package kcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kcp-dev/sdk/apis/core"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	// ErrLegacySlice says that an export refers to an endpoint slice that other shards can't read.
	ErrLegacySlice = errors.New("the API works on the provider's shard only: run krop prepare again in the provider's workspace")
	// ErrLegacyHome says the same of krop's own export.
	ErrLegacyHome = errors.New("blueprints work on the shard of krop's workspace only: run krop bootstrap again")

	errLacksOwnSlices     = errors.New("it lacks the CRD or the rights for krop's endpoint slices, which kcp needs after v0.32: run krop prepare there")
	errHomeLacksOwnSlices = errors.New("krop lacks the CRD or the rights for its own endpoint slice, which kcp needs after v0.32: run krop bootstrap again")
	errOneShard           = errors.New("kcp resolves krop's kind of endpoint slice only on the export's own shard: see docs/admin/upgrade-kcp.md")
)

// SliceWarnings says what an administrator has to do about the endpoint slices of a workspace, which is krop's own or a provider's.
// It writes nothing.
func (c *Client) SliceWarnings(ctx context.Context, cluster logicalcluster.Name, home v1alpha1.ExportKey) (warnings []string, _ error) {
	isHome := cluster == home.Cluster
	p, err := c.sliceProbe(ctx, cluster)
	if err != nil {
		return nil, err
	}
	warn := func(text string) { warnings = append(warnings, "workspace "+p.pathForPeople(ctx)+": "+text) }
	switch isOutdated, err := p.isOutdated(ctx, isHome); {
	case err != nil:
		return nil, err
	case isOutdated && isHome:
		warn(c.withSetupFlags(errHomeLacksOwnSlices).Error())
	case isOutdated:
		warn(c.withSetupFlags(errLacksOwnSlices).Error())
	}
	exposed, former, err := p.borrowingExports(ctx)
	if len(former) > 0 {
		warn(fmt.Sprintf("kcp no longer updates the endpoint slices of %s, which are from before its upgrade: "+
			"see docs/admin/upgrade-kcp.md", strings.Join(former, ", ")))
	}
	if len(exposed) > 0 {
		warn(fmt.Sprintf("kcp may show all objects of %s to any export that claims them, since they use kcp's kind of endpoint slice: "+
			"see --endpoint-slices in docs/admin/upgrade-kcp.md", strings.Join(exposed, ", ")))
	}
	return warnings, err
}

// sliceProbe is for dry runs with a slice of krop's kind.
func (c *Client) sliceProbe(ctx context.Context, cluster logicalcluster.Name) (*publication, error) {
	p, err := c.publication(v1alpha1.ExportKey{Cluster: cluster, Name: HomeExport}, HomeExport)
	if err != nil {
		return nil, err
	}
	p.slices, p.dryRun = ownSlices, []string{metav1.DryRunAll}
	p.on, err = p.version(ctx)
	return p, err
}

// tryProviderSlice fails with Forbidden if the workspace lacks what this release's krop prepare applies for krop's kind.
func (p *publication) tryProviderSlice(ctx context.Context) error {
	_, err := p.applySlice(ctx, nil)
	if err == nil {
		err = p.applyCachedResource(ctx, p.dryRun)
	}
	if isCachedAlready(err) {
		return nil
	}
	return err
}

// tryHomeSlice is the same for krop bootstrap.
func (p *publication) tryHomeSlice(ctx context.Context) error {
	return p.tryOwnEndpoints(ctx, []endpoint{forShard(Shard{Name: corev1alpha1.RootShard}, ServiceURL("https://krop.invalid", p.export))})
}

// isOutdated says that an earlier release has set up the workspace, or that somebody has taken something away.
func (p *publication) isOutdated(ctx context.Context, isHome bool) (bool, error) {
	try := p.tryProviderSlice
	if isHome {
		try = p.tryHomeSlice
	}
	err := try(ctx)
	if apierrors.IsForbidden(err) {
		p.client.learnUser(err)
		return true, nil
	}
	return false, err
}

// checkNotLegacy is for an export with a slice of krop's kind. It fails with ErrLegacySlice or ErrLegacyHome if an earlier release has
// left it so.
func (c *Client) checkNotLegacy(ctx context.Context, export v1alpha1.ExportKey) error {
	p, err := c.sliceProbe(ctx, export.Cluster)
	if err != nil {
		return err
	}
	isHome := export.Name == HomeExport
	switch isOutdated, err := p.isOutdated(ctx, isHome); {
	case isOutdated && isHome:
		return ErrLegacyHome
	case isOutdated:
		return ErrLegacySlice
	default:
		return err
	}
}

// borrowingExports names the workspace's exports that should not have a slice of kcp's kind: of its present one, and of a former one.
func (p *publication) borrowingExports(ctx context.Context) (present, former []string, _ error) {
	if !p.on.sharesCachedKinds {
		return nil, nil, nil
	}
	exports, err := p.kcp.ApisV1alpha2().APIExports().List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelBlueprint})
	if err != nil {
		return nil, nil, explained(err, p.cluster, "list", apiExports)
	}
	for i := range exports.Items {
		switch kind := sliceKindOf(&exports.Items[i]); {
		case kind == p.on.slices:
			present = append(present, exports.Items[i].Name)
		case p.on.isFormer(kind):
			former = append(former, exports.Items[i].Name)
		}
	}
	return present, former, nil
}

// pathForPeople is the workspace's id if its path can't be read.
func (w *workspace) pathForPeople(ctx context.Context) string {
	found, err := w.kcp.CoreV1alpha1().LogicalClusters().Get(ctx, corev1alpha1.LogicalClusterName, metav1.GetOptions{})
	if err != nil {
		return w.cluster.String()
	}
	return cmp.Or(found.Annotations[core.LogicalClusterPathAnnotationKey], w.cluster.String())
}

// CheckHomeSlice fails with ErrLegacyHome if an earlier release has published krop's own export.
func (c *Client) CheckHomeSlice(ctx context.Context, home v1alpha1.ExportKey) error {
	kind, err := c.homeSliceKind(ctx, home)
	if err != nil || kind != ownSlices {
		return err
	}
	return c.checkNotLegacy(ctx, home)
}

func (c *Client) homeSliceKind(ctx context.Context, home v1alpha1.ExportKey) (sliceKind, error) {
	p, err := c.publication(home, HomeExport)
	if err != nil {
		return sliceKind{}, err
	}
	export, err := p.existing(ctx)
	return sliceKindOf(export), err
}

// adviceForOtherShards says what to do if they don't know the kind of an export's slice.
func (c *Client) adviceForOtherShards(ctx context.Context, export v1alpha1.ExportKey) error {
	err := c.checkNotLegacy(ctx, export)
	if errors.Is(err, ErrLegacySlice) || errors.Is(err, ErrLegacyHome) {
		return c.withSetupFlags(err)
	}
	return errOneShard
}
