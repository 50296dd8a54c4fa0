package kcp

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// existing reads the export: nil if there is none, Conflict if it belongs to somebody else.
func (p *publication) existing(ctx context.Context) (*apisv1alpha2.APIExport, error) {
	export, err := p.kcp.ApisV1alpha2().APIExports().Get(ctx, p.export.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, explained(err, p.cluster, "get", apiExports)
	}
	if owner := export.Labels[v1alpha1.LabelBlueprint]; owner != p.owner {
		return nil, apierrors.NewConflict(apiExports, p.export.Name, notOurs(owner))
	}
	return export, nil
}

func notOurs(owner string) error {
	if owner == "" {
		return fmt.Errorf("it exists already and was not published by krop")
	}
	return fmt.Errorf("it is published by the blueprint %q already", owner)
}

// ensureExport makes the export offer a schema for each kind, with the claims. What it offers otherwise is removed: the
// export is the blueprint's alone. It returns existing if that is as it should be.
func (p *publication) ensureExport(ctx context.Context, existing *apisv1alpha2.APIExport, schemas []string) (*apisv1alpha2.APIExport, error) {
	wanted := &apisv1alpha2.APIExport{}
	if existing != nil {
		wanted = existing.DeepCopy()
	}
	wanted.Name = p.export.Name
	metav1.SetMetaDataLabel(&wanted.ObjectMeta, v1alpha1.LabelBlueprint, p.owner)
	if p.offer.Blueprint != "" {
		metav1.SetMetaDataAnnotation(&wanted.ObjectMeta, claimscope.Annotation, p.offer.String())
	}
	if p.entry != nil {
		p.entry.Annotate(&wanted.ObjectMeta)
	}
	if p.metadata != nil {
		copyMetadata(&wanted.ObjectMeta, *p.metadata)
	}
	if !p.isHome() && !slices.Contains(wanted.Finalizers, v1alpha1.Finalizer) {
		wanted.Finalizers = append(wanted.Finalizers, v1alpha1.Finalizer)
	}
	wanted.Spec.Resources, wanted.Spec.PermissionClaims = p.offered(schemas, wanted.Spec.PermissionClaims)
	if existing != nil && equality.Semantic.DeepEqual(existing, wanted) {
		return existing, nil
	}
	p.changed = true
	return p.writeExport(ctx, wanted, existing)
}

// writeExport writes what krop decides about an export.
func (p *publication) writeExport(ctx context.Context, wanted, existing *apisv1alpha2.APIExport) (*apisv1alpha2.APIExport, error) {
	spec, err := p.on.untyped(&apisv1alpha2.APIExportSpec{Resources: wanted.Spec.Resources, PermissionClaims: wanted.Spec.PermissionClaims})
	if err != nil {
		return nil, fmt.Errorf("spec of APIExport %s: %w", wanted.Name, err)
	}
	object := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	object.SetAPIVersion(Bound().GroupVersion().String())
	object.SetKind(exportKind)
	object.SetName(wanted.Name)
	object.SetFinalizers(wanted.Finalizers)
	exports := p.dynamic.Resource(apiExports.WithVersion("v1alpha2"))
	if existing == nil {
		object.SetLabels(wanted.Labels)
		object.SetAnnotations(wanted.Annotations)
		object, err = exports.Create(ctx, object, metav1.CreateOptions{FieldManager: fieldManager, DryRun: p.dryRun})
		return typedExport(object, p.explainedExportWrite(err, "create"))
	}
	// A patch, since kcp may write the status at the same time. It replaces lists as a whole.
	if spec["permissionClaims"] == nil {
		spec["permissionClaims"] = nil // removes them
	}
	metadata := object.Object["metadata"].(map[string]any)
	metadata["labels"], metadata["annotations"] = changedKeys(existing.Labels, wanted.Labels), changedKeys(existing.Annotations, wanted.Annotations)
	patch, err := json.Marshal(object)
	if err != nil {
		return nil, fmt.Errorf("spec of APIExport %s: %w", wanted.Name, err)
	}
	object, err = exports.Patch(ctx, wanted.Name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager, DryRun: p.dryRun})
	return typedExport(object, p.explainedExportWrite(err, "patch"))
}

// changedKeys is the merge patch for labels or annotations. It leaves alone what others have written meanwhile.
func changedKeys(existing, wanted map[string]string) map[string]*string {
	patch := map[string]*string{}
	for key := range existing {
		patch[key] = nil
	}
	for key, value := range wanted {
		patch[key] = &value
		if before, had := existing[key]; had && before == value {
			delete(patch, key)
		}
	}
	return patch
}

func typedExport(object *unstructured.Unstructured, err error) (*apisv1alpha2.APIExport, error) {
	if err != nil {
		return nil, err
	}
	return v1alpha1.Decode[apisv1alpha2.APIExport](object)
}

// offered is what the export should offer and claim.
func (p *publication) offered(schemas []string, published []apisv1alpha2.PermissionClaim) (resources []apisv1alpha2.ResourceSchema, claims []apisv1alpha2.PermissionClaim) {
	for i, kind := range p.kinds {
		storage := apisv1alpha2.ResourceSchemaStorage{CRD: &apisv1alpha2.ResourceSchemaStorageCRD{}}
		if !p.stored {
			storage = apisv1alpha2.ResourceSchemaStorage{Virtual: virtualStorage(p.on, p.slices, p.export)}
		}
		resources = append(resources, apisv1alpha2.ResourceSchema{
			Name:    kind.crd.Spec.Names.Plural,
			Group:   kind.crd.Spec.Group,
			Schema:  schemas[i],
			Storage: storage,
		})
	}
	for _, claim := range p.claims {
		wanted := kcpClaim(claim)
		wanted.DefaultSelector = p.defaultSelector(claim, published)
		claims = append(claims, wanted)
	}
	return resources, claims
}

func kcpClaim(claim v1alpha1.PermissionClaim) apisv1alpha2.PermissionClaim {
	return apisv1alpha2.PermissionClaim{
		GroupResource: apisv1alpha2.GroupResource{Group: claim.Group, Resource: claim.Resource},
		Verbs:         claim.Verbs,
		IdentityHash:  claim.IdentityHash,
	}
}

func kropClaim(claim apisv1alpha2.PermissionClaim) v1alpha1.PermissionClaim {
	return v1alpha1.PermissionClaim{Group: claim.Group, Resource: claim.Resource, Verbs: claim.Verbs, IdentityHash: claim.IdentityHash}
}
