package server

import (
	"context"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// OwnKinds is the table of krop's own kinds. Run serves them, Bootstrap publishes them and adds them to the roles, and Check checks them.
func OwnKinds() []Kind {
	return []Kind{
		{
			definition: embedded(manifests.BlueprintCRD), open: openBlueprints, size: budget.BlueprintBytes,
			annotations: []string{
				v1alpha1.AnnotationForceDelete, v1alpha1.AnnotationPaused, v1alpha1.AnnotationWaitForOthers, v1alpha1.AnnotationAllowDataLoss,
				v1alpha1.AnnotationAcceptIdentity, v1alpha1.AnnotationAllowBreakingOnce, v1alpha1.AnnotationAllowDataLossOnce,
			},
		},
		{definition: embedded(manifests.RevisionCRD), open: openReadOnly},
		{definition: embedded(manifests.OrphanCRD), open: openOrphans},
		{definition: embedded(manifests.ReleasedChildCRD), open: openReleasedChildren},
		{definition: embedded(manifests.HostCRD), open: openHosts, annotations: []string{v1alpha1.AnnotationForceDelete, v1alpha1.AnnotationMove}},
		{definition: embedded(manifests.FunctionCRD), open: openFunctions, annotations: []string{v1alpha1.AnnotationForceDelete}},
		{
			definition: embedded(manifests.OperationCRD), open: openOperations,
			annotations: []string{v1alpha1.AnnotationForceDelete, v1alpha1.AnnotationRun},
		},
		{definition: embedded(manifests.OperationRunCRD), open: openOperationRuns},
		{
			definition: embedded(manifests.PackageCRD), open: openPackages,
			annotations: []string{
				v1alpha1.AnnotationAllowDataLoss, v1alpha1.AnnotationAdopt, v1alpha1.AnnotationRollbackTo, v1alpha1.AnnotationUpgrade,
				v1alpha1.AnnotationAllowBreakingOnce, v1alpha1.AnnotationAllowDataLossOnce,
			},
		},
		{definition: embedded(manifests.UsageCRD), open: openUsages, storedByKcp: true},
	}
}

// Kind is a row of OwnKinds.
type Kind struct {
	definition *apiextensionsv1.CustomResourceDefinition
	// open calls the constructors of the kind's package. The stores of all kinds can be read by then. No request is served and no
	// controller runs until all kinds are open. ctx ends with the server.
	open func(ctx context.Context, h *home, store *kind.Store) (parts, error)
	// size bounds the body of a request. Nil means the bound of instances.
	size *budget.Bound
	// annotations are those with krop's prefix that users may write.
	annotations []string
	// storedByKcp gives the kind an export of its own, which everybody may bind. It has neither store nor REST storage in krop.
	storedByKcp bool
}

func (k Kind) name() string { return k.definition.Spec.Names.Kind }

// parts are what a kind adds to the server.
type parts struct {
	// storage has the verbs of the kind, and status those of its subresource, if it serves one.
	storage, status rest.Storage
	// run is the controller, if the kind has one. An error ends the server.
	run func(context.Context) error
}

// reconciled are the parts of a kind whose controller writes its status.
func reconciled(storage rest.StandardStorage, run func(context.Context) error) parts {
	return parts{storage: storage, status: registry.NewStatusREST(storage), run: run}
}

// embedded panics if the binary has no such definition.
func embedded(manifest string) *apiextensionsv1.CustomResourceDefinition {
	definition, err := manifests.Definition(manifest)
	utilruntime.Must(err)
	return definition
}

// published is what kcp has to know about the kinds.
func published(kinds []Kind) []kcp.OwnKind {
	own := make([]kcp.OwnKind, 0, len(kinds))
	for _, row := range kinds {
		own = append(own, kcp.OwnKind{Definition: row.definition, StoredByKcp: row.storedByKcp})
	}
	return own
}

// PublishedKinds is what kcp knows of OwnKinds.
func PublishedKinds() []kcp.OwnKind { return published(OwnKinds()) }

// Bootstrap is kcp.Bootstrap for these kinds.
func Bootstrap(ctx context.Context, kinds []Kind, config kcp.BootstrapConfig) (v1alpha1.ExportKey, error) {
	config.Kinds = published(kinds)
	return kcp.Bootstrap(ctx, config)
}
