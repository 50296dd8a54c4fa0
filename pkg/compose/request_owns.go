package compose

import (
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// owns says whether an object is the row's child. A restore of a plane or of krop's storage can give the two different UIDs. Then
// the marks count, except in the consumer's workspace: there, a user may have replaced the child on purpose.
func (r Request) owns(row v1alpha1.ComposedResource, object *unstructured.Unstructured) bool {
	uid := r.Instance.GetUID()
	switch {
	case engine.IsChildOf(uid, r.Consumer, row, object):
		return true
	case !engine.OwnedBy(object, uid, r.Consumer):
		return false
	case row.Target == v1alpha1.TargetConsumer:
		return r.isNamedBy(object) && isOtherCreation(row, object)
	default:
		return r.isNamedBy(object) || isWrittenFor(object, uid)
	}
}

// isNamedBy says whether an object names an instance with the key of this one.
func (r Request) isNamedBy(object *unstructured.Unstructured) bool {
	return object.GetAnnotations()[v1alpha1.AnnotationInstance] == r.instanceKey().String() &&
		object.GetLabels()[v1alpha1.LabelConsumerCluster] == r.Consumer.String()
}

// isFormerOwnerOf says whether an object is the child of an instance with the key of this one, or was released or handed to that key.
func (r Request) isFormerOwnerOf(object *unstructured.Unstructured) bool {
	return r.isNamedBy(object) || object.GetAnnotations()[v1alpha1.AnnotationReleasedBy] == r.instanceKey().String()
}

// isOtherCreation says whether krop has created the object at another time than the row's child. A copy of that child is none.
func isOtherCreation(row v1alpha1.ComposedResource, object *unstructured.Unstructured) bool {
	creation := object.GetAnnotations()[v1alpha1.AnnotationCreation]
	return creation != "" && creation != row.Creation
}

// isWrittenFor says whether krop has written the object for an instance.
func isWrittenFor(object *unstructured.Unstructured, instance types.UID) bool {
	return slices.ContainsFunc(object.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == engine.FieldManager(instance) })
}

// isCopyFor says whether an object in the consumer's workspace is a copy of the node's child from another workspace, where an instance
// has the same API, namespace and name. That instance can't own it, unless this workspace is its provider's or the host.
func (r Request) isCopyFor(node *engine.Node, object *unstructured.Unstructured) bool {
	labels, origin := object.GetLabels(), r.instanceKey()
	origin.Cluster = logicalcluster.Name(labels[v1alpha1.LabelConsumerCluster])
	origin.Export.Cluster = logicalcluster.Name(labels[v1alpha1.LabelProviderCluster])
	return node.Target == v1alpha1.TargetConsumer && labels[v1alpha1.LabelNode] == string(node.ID) &&
		object.GetAnnotations()[v1alpha1.AnnotationInstance] == origin.String() &&
		origin.Cluster != r.Consumer && origin.Export.Cluster != r.Consumer && labels[v1alpha1.LabelInstallation] == ""
}
