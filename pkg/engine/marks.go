package engine

import (
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// OwnedBy says whether the object has krop's labels for this instance: both the instance's UID and the consumer's cluster, since
// UIDs are only unique within a cluster.
func OwnedBy(object *unstructured.Unstructured, instanceUID types.UID, consumer logicalcluster.Name) bool {
	labels := object.GetLabels()
	return instanceUID != "" &&
		labels[v1alpha1.LabelInstanceUID] == string(instanceUID) &&
		labels[v1alpha1.LabelConsumerCluster] == consumer.String()
}

// Marked says whether the object has labels of any instance. Objects without them may be adopted.
func Marked(object *unstructured.Unstructured) bool {
	labels := object.GetLabels()
	_, uid := labels[v1alpha1.LabelInstanceUID]
	_, consumer := labels[v1alpha1.LabelConsumerCluster]
	return uid || consumer
}

// markedByOther says whether the object has labels of another instance. If somebody has only removed a label, the object doesn't
// belong to another instance.
func markedByOther(object *unstructured.Unstructured, instanceUID types.UID, consumer logicalcluster.Name) bool {
	labels := object.GetLabels()
	uid, hasUID := labels[v1alpha1.LabelInstanceUID]
	cluster, hasCluster := labels[v1alpha1.LabelConsumerCluster]
	return hasUID && uid != string(instanceUID) || hasCluster && cluster != consumer.String()
}

// IsChildOf says whether an object is the child in a row of the instance's inventory. If the row has a UID, the object must have
// the same UID, and no labels of another instance. If the row has no UID yet, the object must have the instance's labels. Labels
// alone are no proof otherwise, since anybody can copy them.
func IsChildOf(instanceUID types.UID, consumer logicalcluster.Name, row v1alpha1.ComposedResource, object *unstructured.Unstructured) bool {
	if row.UID == "" {
		return OwnedBy(object, instanceUID, consumer)
	}
	return row.UID == object.GetUID() && !markedByOther(object, instanceUID, consumer)
}

// IsBinding says whether an owner is an APIBinding of kcp's.
func IsBinding(owner metav1.OwnerReference) bool {
	return owner.Kind == "APIBinding" && strings.HasPrefix(owner.APIVersion, "apis.kcp.io/")
}

// Unmarked returns a copy of the object without krop's labels and annotations, and without the owners that krop sets: the
// consumer's binding and, in earlier releases, the instance. This is what stays with deletionPolicy Orphan.
func Unmarked(object *unstructured.Unstructured, instanceUID types.UID) *unstructured.Unstructured {
	out := WithoutRunFinalizer(object)
	out.SetLabels(withoutPrefix(out.GetLabels()))
	out.SetAnnotations(withoutPrefix(out.GetAnnotations()))
	owners := out.GetOwnerReferences()
	kept := slices.DeleteFunc(slices.Clone(owners), func(owner metav1.OwnerReference) bool {
		return owner.UID == instanceUID || IsBinding(owner)
	})
	if len(kept) != len(owners) {
		out.SetOwnerReferences(kept)
	}
	return out
}

// Released returns a child that is to be kept without krop's marks. Only the next instance of the key can find it, and not even that
// if the child is retained.
func Released(child *unstructured.Unstructured, instance v1alpha1.InstanceKey, instanceUID types.UID, policy v1alpha1.DeletionPolicy) *unstructured.Unstructured {
	released := Unmarked(child, instanceUID)
	v1alpha1.Annotate(released, v1alpha1.AnnotationReleasedBy, instance.String())
	for _, key := range []string{v1alpha1.AnnotationCounter, v1alpha1.AnnotationNamespaceUID, v1alpha1.AnnotationBorrowed, v1alpha1.AnnotationAdoptableBy, v1alpha1.AnnotationIsolated} {
		if value, has := child.GetAnnotations()[key]; has {
			v1alpha1.Annotate(released, key, value)
		}
	}
	if policy == v1alpha1.DeletionRetain {
		v1alpha1.Annotate(released, v1alpha1.AnnotationRetained, "true")
	}
	if record := child.GetAnnotations()[v1alpha1.AnnotationRenewOn]; record != "" {
		v1alpha1.Annotate(released, v1alpha1.AnnotationRenewOn, record)
	}
	return released
}

func withoutPrefix(in map[string]string) map[string]string {
	out := maps.Clone(in)
	maps.DeleteFunc(out, func(key, _ string) bool {
		isOfNamespace := key == v1alpha1.LabelIsolatedProvider || key == v1alpha1.LabelIsolatedConsumer || key == v1alpha1.AnnotationConsumerPath
		return strings.HasPrefix(key, v1alpha1.Prefix) && !v1alpha1.IsOwnAnnotation(key) && !isOfNamespace
	})
	return out
}

// mark adds krop's labels and annotations to a rendered object. The last one is the hash of the object, which covers the
// others, but no external fields.
func (n naming) mark(node *Node, object *unstructured.Unstructured) {
	labels := object.GetLabels()
	if labels == nil {
		labels = make(map[string]string, 6)
	}
	labels[v1alpha1.LabelInstanceUID] = string(n.instance.GetUID())
	labels[v1alpha1.LabelConsumerCluster] = n.consumer.String()
	labels[v1alpha1.LabelProviderCluster] = n.program.Export.Cluster.String()
	labels[v1alpha1.LabelBlueprint] = BlueprintLabel(n.program.Blueprint)
	labels[v1alpha1.LabelNode] = string(node.ID)
	if node.Target == v1alpha1.TargetHost && n.program.Installation != "" {
		labels[v1alpha1.LabelInstallation] = n.program.Installation
	}
	object.SetLabels(labels)
	annotations := object.GetAnnotations()
	if annotations == nil {
		annotations = make(map[string]string, 2)
	}
	delete(annotations, v1alpha1.AnnotationDesiredHash)
	if depth := childDepth(n.instance); depth != "" {
		annotations[v1alpha1.AnnotationDepth] = depth
	}
	if len(annotations) > 0 {
		object.SetAnnotations(annotations) // part of what the hash is over
	} else {
		object.SetAnnotations(nil)
	}
	annotations[v1alpha1.AnnotationDesiredHash] = hashJSON(node.WithExternal(object, nil).Object)
	object.SetAnnotations(annotations)
}

// withConsumer returns the instance as expressions see it, with an annotation for the consumer's cluster. It only copies what it
// changes.
func withConsumer(instance *unstructured.Unstructured, consumer logicalcluster.Name) *unstructured.Unstructured {
	metadata, _ := instance.Object["metadata"].(map[string]any)
	out := &unstructured.Unstructured{Object: map[string]any{}}
	maps.Copy(out.Object, instance.Object)
	out.Object["metadata"] = map[string]any{}
	maps.Copy(out.Object["metadata"].(map[string]any), metadata)
	annotations := out.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[v1alpha1.AnnotationConsumerCluster] = consumer.String()
	out.SetAnnotations(annotations)
	return out
}

// MarkKeys returns the labels and annotations that krop sets on children. If a child is itself an instance that krop serves, the
// parent's request for it reaches krop through kcp, like any user's. So users can also write these labels and annotations, and they
// alone prove nothing (see OwnedBy).
func MarkKeys() []string {
	return []string{
		v1alpha1.LabelInstanceUID, v1alpha1.LabelConsumerCluster, v1alpha1.LabelProviderCluster, v1alpha1.LabelBlueprint, v1alpha1.LabelNode,
		v1alpha1.AnnotationDesiredHash, v1alpha1.AnnotationDepth, v1alpha1.AnnotationReleasedBy, v1alpha1.AnnotationRetained,
		v1alpha1.AnnotationInstance, v1alpha1.AnnotationHoldsData, v1alpha1.AnnotationInstanceProtected, v1alpha1.AnnotationDeletionPolicy,
		v1alpha1.AnnotationBindings, v1alpha1.AnnotationCause, v1alpha1.AnnotationCreation,
		v1alpha1.AnnotationDataBasis, v1alpha1.AnnotationCounter, v1alpha1.AnnotationNamespaceUID, v1alpha1.AnnotationInstanceKept,
		v1alpha1.AnnotationRootInstance, v1alpha1.AnnotationKeptBecause,
	}
}
