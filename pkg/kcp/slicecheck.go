package kcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"github.com/kcp-dev/sdk/apis/core"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
)

var (
	// ErrProviderOutdated says that krop can't write the kind of endpoint slice that this kcp needs in a provider's workspace.
	ErrProviderOutdated = errors.New("the API has an earlier kind of endpoint slice, which krop can't keep up to date: run krop prepare again in the provider's workspace")
	// ErrHomeOutdated says the same of krop's own workspace.
	ErrHomeOutdated = errors.New("krop's own export has an earlier kind of endpoint slice, which krop can't keep up to date: run krop bootstrap again")
)

func outdated(export v1alpha1.ExportKey) error {
	if export.Name == HomeExport {
		return ErrHomeOutdated
	}
	return ErrProviderOutdated
}

// SliceFault is something about a workspace's endpoint slices that somebody has to repair.
type SliceFault struct {
	// Export is empty if it is about the whole workspace.
	Export string
	// IsOpen says that any workspace can list the export's objects. Otherwise requests may fail.
	IsOpen          bool
	Message, Action string
}

// SliceReport is what CheckSlices has found.
type SliceReport struct {
	Faults []SliceFault
	// Warnings say what the workspace needs before kcp is upgraded.
	Warnings []string
}

// sliceCheck looks at a workspace, and writes nothing.
type sliceCheck struct {
	*exportWriter
	// setUp is the advice to set the workspace up again.
	setUp string
}

func (c *Client) sliceCheck(ctx context.Context, cluster logicalcluster.Name) (sliceCheck, error) {
	w, err := c.exportWriter(v1alpha1.ExportKey{Cluster: cluster, Name: HomeExport}, HomeExport)
	if err != nil {
		return sliceCheck{}, err
	}
	w.dryRun = []string{metav1.DryRunAll}
	w.on, err = w.version(ctx)
	return sliceCheck{exportWriter: w}, err
}

// CheckSlices looks at the endpoint slices of a workspace, which is krop's own or a provider's.
func (c *Client) CheckSlices(ctx context.Context, cluster logicalcluster.Name, home v1alpha1.ExportKey, records addresses.Records) (report SliceReport, _ error) {
	check, err := c.sliceCheck(ctx, cluster)
	if err != nil {
		return report, err
	}
	refusal := check.trySlice(ctx, apiExportSlices)
	if refusal != nil && !apierrors.IsForbidden(refusal) {
		return report, refusal
	}
	c.learnUser(refusal)
	check.setUp = "run krop prepare" + c.setupFlags() + " in the workspace " + check.pathForPeople(ctx)
	if cluster == home.Cluster {
		check.setUp = "run krop bootstrap" + c.setupFlags() + " again"
	}
	if refusal != nil {
		report.Warnings = []string{"krop lacks its rights on APIExportEndpointSlices, which kcp needs after v0.32: " + check.setUp}
	}
	if report.Faults, err = check.exportFaults(ctx, records); err != nil || check.on.slices != apiExportSlices || cluster == home.Cluster {
		return report, err
	}
	found, err := check.sliceCaches(ctx)
	for _, cached := range found.others {
		fault := "kcp has the ClusterCachedResource " + cached.GetName() + " there"
		if cached.GetDeletionTimestamp() != nil {
			fault = "the ClusterCachedResource " + cached.GetName() + " is being deleted"
		}
		report.Faults = append(report.Faults, SliceFault{Message: fault + ", which makes the workspace's APIs fail at times", Action: check.setUp})
	}
	return report, err
}

// trySlice fails with Forbidden if krop may not write slices of a kind.
func (c sliceCheck) trySlice(ctx context.Context, kind sliceKind) error {
	slice := c.slice(kind)
	return slice.apply(ctx, slice.borrowedSpec())
}

func (c sliceCheck) exportFaults(ctx context.Context, records addresses.Records) (faults []SliceFault, _ error) {
	exports, err := c.kcp.ApisV1alpha2().APIExports().List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelBlueprint})
	if err != nil {
		return nil, explained(err, c.cluster, "list", apiExports)
	}
	for i := range exports.Items {
		fault, err := c.exportFault(ctx, &exports.Items[i], records)
		if err != nil {
			return nil, err
		}
		if fault.Message != "" {
			fault.Export = exports.Items[i].Name
			faults = append(faults, fault)
		}
	}
	return faults, nil
}

// exportFault is the zero value if there is none.
func (c sliceCheck) exportFault(ctx context.Context, export *apisv1alpha2.APIExport, records addresses.Records) (SliceFault, error) {
	const isPlain = "its address has no secret, so that any workspace can list its objects"
	key, kind := v1alpha1.ExportKey{Cluster: c.export.Cluster, Name: export.Name}, sliceKindOf(export)
	secret, found, err := c.secretOf(ctx, key, kind)
	switch isEarlierKind := kind != c.on.slices; {
	case err != nil || !found:
		return SliceFault{}, err
	case isEarlierKind && secret == wire.NoSecret:
		return SliceFault{IsOpen: true, Message: fmt.Sprintf("%s, and krop can't change its %s", isPlain, kind.kind), Action: c.setUp}, nil
	case isEarlierKind:
		return SliceFault{Message: "kcp no longer updates its " + kind.kind + ", which is from before kcp's upgrade", Action: c.setUp}, nil
	case secret == wire.NoSecret:
		return SliceFault{IsOpen: true, Message: isPlain, Action: "start this release of krop, and stop all replicas of earlier ones"}, nil
	case !secret.IsFor(export.Annotations[v1alpha1.AnnotationRenewAddress]):
		return SliceFault{IsOpen: true, Message: "its address has not been renewed", Action: "krop renews it while it runs; if not, see krop's log"}, nil
	}
	if hasEarlier, err := addresses.HasEarlier(ctx, records, key, secret); !hasEarlier || err != nil {
		return SliceFault{}, err
	}
	return SliceFault{
		IsOpen: true, Message: "krop still answers at its earlier address, since no shard has asked at the new one",
		Action: "krop closes it while it runs; if not, check that kcp's cache server runs, and that the shards reach it",
	}, nil
}

// pathForPeople is the workspace's id if its path can't be read.
func (w *workspace) pathForPeople(ctx context.Context) string {
	found, err := w.kcp.CoreV1alpha1().LogicalClusters().Get(ctx, corev1alpha1.LogicalClusterName, metav1.GetOptions{})
	if err != nil {
		return w.cluster.String()
	}
	return cmp.Or(found.Annotations[core.LogicalClusterPathAnnotationKey], w.cluster.String())
}

// CheckHomeSlice fails with ErrHomeOutdated if krop's own export has not changed over to the kind of slice that this kcp needs.
func (c *Client) CheckHomeSlice(ctx context.Context, home v1alpha1.ExportKey) error {
	p, err := c.publication(home, HomeExport)
	if err != nil {
		return err
	}
	export, err := p.existing(ctx)
	if err != nil {
		return err
	}
	on, err := p.version(ctx)
	if err == nil && sliceKindOf(export) != on.slices {
		return ErrHomeOutdated
	}
	return err
}
