package operationplan

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// shortHashBytes keeps the names of millions of objects apart.
	shortHashBytes = 6
	// ownerBytes is too many for a consumer to find a name with the hash of another's.
	ownerBytes = 16
)

// ShortHash has twelve characters.
func ShortHash(parts ...string) string { return hash(shortHashBytes, parts...) }

func hash(bytes int, parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:bytes])
}

// mark says on a new object whose it is.
func (r *Run) mark(object *unstructured.Unstructured, at Place) {
	marks := map[string]string{v1alpha1.LabelOperation: r.Operation.Label(), v1alpha1.LabelRun: r.Name}
	if at.Target == v1alpha1.TargetHost { // other providers can neither read nor adopt it then
		marks[v1alpha1.LabelProviderCluster], marks[v1alpha1.LabelConsumerCluster] = at.Provider.String(), cmp.Or(at.Consumer, at.Provider).String()
	}
	maps.Copy(marks, object.GetLabels())
	object.SetLabels(marks)
	v1alpha1.Annotate(object, v1alpha1.AnnotationRunOwner, r.owner(r.Composition.NamespaceUID))
}

// owner is the same for the runs that may write each other's objects. It stays if the Operation or the instance is applied again, unless
// the instance's namespace is another one of the same name.
func (r *Run) owner(namespace types.UID) string {
	parts := []string{r.Provider.String(), r.Operation.Name}
	if of := r.Instance; of != nil {
		parts = append(parts, r.Program.Resource().String(), logicalcluster.From(of).String(), of.GetNamespace(), string(namespace), of.GetName())
	}
	return hash(ownerBytes, parts...)
}

// Owns says whether an earlier run of the Operation has created an object, for the same instance.
func (r *Run) Owns(live *unstructured.Unstructured) bool {
	owner := live.GetAnnotations()[v1alpha1.AnnotationRunOwner]
	// An inventory may have got the UID of its namespace since.
	return !IsChild(live) && (owner == r.owner(r.Composition.NamespaceUID) || owner == r.owner("") || r.ownsByUIDs(owner, live.GetLabels()))
}

// ownsByUIDs reads the marks of storage format 5, whose owner is a short hash of UIDs. The next write replaces them. Without an instance,
// the labels say enough, also about an Operation that has another UID by now.
func (r *Run) ownsByUIDs(owner string, marks map[string]string) bool {
	if r.Instance != nil {
		return owner == ShortHash(string(r.Operation.UID), string(r.Instance.GetUID()))
	}
	return len(owner) == hex.EncodedLen(shortHashBytes) && marks[v1alpha1.LabelOperation] == r.Operation.Label() &&
		Fits(marks[v1alpha1.LabelProviderCluster], r.Provider.String()) && Fits(marks[v1alpha1.LabelConsumerCluster], r.Provider.String()) ||
		owner == ShortHash(string(r.Operation.UID), "")
}

// IsChild says whether an object belongs to an instance, which may have adopted it from a run.
func IsChild(object *unstructured.Unstructured) bool {
	return object.GetLabels()[v1alpha1.LabelInstanceUID] != "" || object.GetAnnotations()[v1alpha1.AnnotationReleasedBy] != ""
}

// Unmarked is the object without krop's labels and annotations.
func (p Planned) Unmarked() *unstructured.Unstructured { return cleaned(p.Object, p.Write) }

// cleaned is an object without status, and without metadata that would let krop or others delete, keep or adopt it. A function may
// have copied all that from what it has read.
func cleaned(returned *unstructured.Unstructured, write v1alpha1.RunWrite) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: maps.Clone(returned.Object)}
	delete(object.Object, "status")
	delete(object.Object, "metadata")
	object.SetNamespace(write.Namespace)
	object.SetName(write.Name)
	for _, field := range []string{"labels", "annotations"} {
		found, _, _ := unstructured.NestedFieldCopy(returned.Object, "metadata", field)
		marks, _ := found.(map[string]any)
		maps.DeleteFunc(marks, func(key string, _ any) bool { return isDropped(key) })
		if len(marks) > 0 {
			_ = unstructured.SetNestedField(object.Object, marks, "metadata", field) // SetName has made the map
		}
	}
	return object
}

var reservedPrefixes = []string{v1alpha1.Prefix, v1alpha1.LabelPrefixClaims, "applyset.kubernetes.io/", "kro.run/"}

// isDropped lets only the consent for one write pass. It is never stored, so no function has copied it.
func isDropped(key string) bool {
	return isReserved(key) && key != v1alpha1.AnnotationAllowDataLossOnce
}

func isReserved(key string) bool {
	return key == v1alpha1.AnnotationCluster || key == corev1.LastAppliedConfigAnnotation ||
		slices.ContainsFunc(reservedPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// usersAnnotations are those of krop's with which users steer an instance. A function that returns one means it, unless it has read it.
var usersAnnotations = append(v1alpha1.OwnAnnotations(), v1alpha1.AnnotationGraphRevision)

// droppedAnnotations is a warning that names those of users which an answer has, and which are not written; empty if there are none.
func (r *Run) droppedAnnotations(key string, write v1alpha1.RunWrite, returned *unstructured.Unstructured) string {
	has, annotations := r.liveAnnotations(write), returned.GetAnnotations()
	dropped := slices.DeleteFunc(slices.Clone(usersAnnotations), func(name string) bool {
		value, isSet := annotations[name]
		live, wasSet := has[name]
		return !isSet || !isDropped(name) || (wasSet && value == live)
	})
	if len(dropped) == 0 {
		return ""
	}
	return fmt.Sprintf("object %q is written without %s: a run cannot set krop's annotations", key, strings.Join(dropped, ", "))
}

// liveAnnotations are those of the object that a write patches, if the functions have got it.
func (r *Run) liveAnnotations(write v1alpha1.RunWrite) map[string]string {
	if write.Action != v1alpha1.WritePatch {
		return nil
	}
	if r.Instance != nil && r.Instance.GetUID() == write.UID {
		return r.Instance.GetAnnotations()
	}
	for _, each := range r.given {
		if each.object.GetUID() == write.UID {
			return each.object.GetAnnotations()
		}
	}
	return nil
}
