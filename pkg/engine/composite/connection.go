package composite

import (
	"cmp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ConnectionField is the field of a spec that names the Secret for the object's connection details.
const ConnectionField = "writeConnectionSecretToRef"

// ConnectionSecretOf returns that Secret. It has no name if the object asks for none. A namespaced object can't leave its namespace.
func ConnectionSecretOf(object *unstructured.Unstructured) types.NamespacedName {
	name, _, _ := unstructured.NestedString(object.Object, "spec", ConnectionField, "name")
	namespace, _, _ := unstructured.NestedString(object.Object, "spec", ConnectionField, "namespace")
	return types.NamespacedName{Namespace: cmp.Or(object.GetNamespace(), namespace), Name: name}
}

// KeyDetails is the key of a legacy composite's own connection Secret, which consumers can't reach.
const KeyDetails = "krop-details"

// NestedDetailsKey is the key of a parent's copy of that Secret, for the nested composite with the given key.
func NestedDetailsKey(key string) string { return KeyDetails + "-" + key }

// KeyClaimSecret is the key of the copy of the consumer's Secret in the isolated namespace, for the children of other claims.
const KeyClaimSecret = "krop-claim-secret"

// IsDetailsKey says whether a key, or a pattern, is one of these three.
func IsDetailsKey(key string) bool {
	return key == KeyDetails || key == KeyClaimSecret || strings.HasPrefix(key, NestedDetailsKey(""))
}

// IsConnectionKey says whether krop makes the Secret with this key, and no function.
func IsConnectionKey(key string) bool {
	return key == v1alpha1.KeyConnectionSecret || IsDetailsKey(key)
}

// MayHaveDetails says whether objects of a kind can have ConnectionField. The schema may be nil.
func MayHaveDetails(kind *spec.Schema) bool {
	for _, name := range []string{"spec", ConnectionField} {
		if kind == nil {
			return true
		}
		field, has := kind.Properties[name]
		if !has {
			isOpen, _ := kind.Extensions.GetBool("x-kubernetes-preserve-unknown-fields")
			return isOpen
		}
		kind = &field
	}
	return true
}
