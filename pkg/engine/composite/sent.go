package composite

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// claimOnlyFields are the fields of a claim's spec that its composite doesn't get.
var claimOnlyFields = []string{"resourceRef", "compositeDeletePolicy", "writeConnectionSecretToRef", "publishConnectionDetailsTo"}

// Convert turns a copy of the instance into its composite. It changes the top level, metadata and spec, and no map below these.
func (s Source) Convert(object *unstructured.Unstructured, children map[string]*unstructured.Unstructured) {
	identity := s.Identity()
	s.convertMetadata(object, identity)
	spec, _ := object.Object["spec"].(map[string]any)
	if spec == nil {
		spec = map[string]any{}
		object.Object["spec"] = spec
	}
	delete(spec, "claimRef")
	if s.IsClaim() {
		for _, name := range claimOnlyFields {
			delete(spec, name)
		}
		if identity.ClaimName != "" {
			spec["claimRef"] = map[string]any{
				"apiVersion": s.Instance.GetAPIVersion(), "kind": s.Instance.GetKind(), "namespace": identity.ClaimNamespace, "name": identity.ClaimName,
			}
		}
	}
	// Functions tell the versions of Crossplane apart by whether spec.crossplane exists.
	written, _ := spec["crossplane"].(map[string]any)
	delete(spec, "crossplane")
	own := spec
	if s.Composite.Scope != v1alpha1.CompositeLegacyCluster {
		own = map[string]any{}
		maps.Copy(own, written)
		spec["crossplane"] = own
	}
	delete(own, "resourceRefs")
	if len(children) > 0 {
		own["resourceRefs"] = resourceRefs(children, identity.Namespace == "")
	}
}

func (s Source) convertMetadata(object *unstructured.Unstructured, identity v1alpha1.CompositeIdentity) {
	object.SetKind(s.Composite.Kind)
	object.SetName(identity.Name)
	object.SetNamespace(identity.Namespace)
	object.SetUID(identity.UID)
	written := object.GetLabels()
	delete(written, v1alpha1.LabelClaimName)
	delete(written, v1alpha1.LabelClaimNamespace)
	annotations := object.GetAnnotations()
	delete(annotations, v1alpha1.AnnotationConsumerCluster) // Compositions copy all annotations into tags and manifests
	if s.IsClaim() {
		maps.DeleteFunc(annotations, isOfKubernetes)
		maps.DeleteFunc(written, isOfKubernetes)
		object.SetGenerateName(cmp.Or(identity.ClaimName, s.Instance.GetName()) + "-")
		object.SetOwnerReferences(nil)
		object.SetFinalizers(nil)
	}
	if len(annotations) == 0 {
		annotations = nil
	}
	object.SetAnnotations(annotations)
	object.SetLabels(labels.Merge(written, Labels(identity)))
}

func isOfKubernetes(key, _ string) bool {
	domain, _, _ := strings.Cut(key, "/")
	return strings.HasSuffix(domain, "kubernetes.io") || strings.HasSuffix(domain, "k8s.io")
}

// resourceRefs has Crossplane's order, since patches read the list by index.
func resourceRefs(children map[string]*unstructured.Unstructured, withNamespaces bool) []any {
	byOrder := make(map[string]map[string]any, len(children))
	for key, child := range children {
		if IsConnectionKey(key) {
			continue
		}
		ref := map[string]any{"apiVersion": child.GetAPIVersion(), "kind": child.GetKind(), "name": child.GetName()}
		order := child.GetAPIVersion() + child.GetKind() + child.GetName()
		if namespace := child.GetNamespace(); withNamespaces && namespace != "" {
			ref["namespace"], order = namespace, order+namespace
		}
		byOrder[order+"\x00"+key] = ref
	}
	refs := make([]any, 0, len(byOrder))
	for _, order := range slices.Sorted(maps.Keys(byOrder)) {
		refs = append(refs, byOrder[order])
	}
	return refs
}
