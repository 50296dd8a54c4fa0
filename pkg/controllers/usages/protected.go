package usages

import (
	"crypto/sha256"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// protected is what the Usages without a user name in one workspace. It has digests, since kcp stores names of any length.
type protected map[[sha256.Size]byte]bool

func digestOf(kind schema.GroupKind, namespace, name string) [sha256.Size]byte {
	return sha256.Sum256(fmt.Appendf(nil, "%q%q%q%q", kind.Group, kind.Kind, namespace, name))
}

func (p protected) add(usage v1alpha1.Usage) {
	if of := usage.Spec.Of; usage.Spec.By == nil {
		p[digestOf(schema.FromAPIVersionAndKind(of.APIVersion, of.Kind).GroupKind(), of.ResourceRef.Namespace, of.ResourceRef.Name)] = true
	}
}

// has takes a name without a namespace for that name in every namespace.
func (p protected) has(instance *unstructured.Unstructured) bool {
	if len(p) == 0 {
		return false
	}
	kind, name := instance.GroupVersionKind().GroupKind(), instance.GetName()
	return p[digestOf(kind, instance.GetNamespace(), name)] || p[digestOf(kind, "", name)]
}

// agreesWith says whether an instance has the right mark.
func (p protected) agreesWith(instance *unstructured.Unstructured) bool {
	_, isMarked, _ := unstructured.NestedString(instance.Object, "metadata", "annotations", v1alpha1.AnnotationProtectedByUsage)
	return isMarked == p.has(instance) || instance.GetDeletionTimestamp() != nil
}

func (p protected) mark(instance *unstructured.Unstructured) {
	if p.has(instance) {
		v1alpha1.Annotate(instance, v1alpha1.AnnotationProtectedByUsage, "true")
	} else {
		unstructured.RemoveNestedField(instance.Object, "metadata", "annotations", v1alpha1.AnnotationProtectedByUsage)
	}
}
