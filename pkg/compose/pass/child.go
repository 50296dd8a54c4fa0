package pass

import (
	"fmt"
	"path"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Namespaces is the resource of that name.
var Namespaces = schema.GroupResource{Resource: "namespaces"}

// DesiredHash is the hash of the planned object that a child was written from; empty if it has none.
func DesiredHash(child *unstructured.Unstructured) string {
	hash, _, _ := unstructured.NestedString(child.Object, "metadata", "annotations", v1alpha1.AnnotationDesiredHash)
	return hash
}

// Describe names a child for people: resource "config" (consumer ConfigMap default/web).
func Describe(node *engine.NodePlan, key v1alpha1.ObjectKey) string {
	name := key.Name
	if key.Namespace != "" {
		name = key.Namespace + "/" + name
	}
	if name == "" { // not known yet
		return fmt.Sprintf("resource %q (%s %s)", node.ID, node.Target, node.GVK.Kind)
	}
	return fmt.Sprintf("resource %q (%s %s %s)", node.ID, node.Target, node.GVK.Kind, name)
}

// ChildName is resource and name of a child, such as deployments.apps/default/web.
func ChildName(key v1alpha1.ObjectKey) string {
	return path.Join(key.GroupResource.String(), key.Namespace, key.Name)
}

// Explanation is why a row is in its state: reason and details for programs, and a message for people.
type Explanation struct {
	Reason, Message string
	Details         *v1alpha1.RowDetails
}

// PutInto replaces all three, so that none is left from an earlier state.
func (e Explanation) PutInto(row *v1alpha1.ComposedResource) {
	row.Reason, row.Message, row.Details = e.Reason, engine.Truncated(e.Message), e.Details
}
