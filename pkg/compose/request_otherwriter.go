package compose

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

func (r Request) otherWriterOf(live *unstructured.Unstructured, row v1alpha1.ComposedResource) types.UID {
	if live == nil || isLeftOfDeleted(live, row) {
		return ""
	}
	if writer := deletion.WriterOfUnsaved(live, r.Instance, r.instanceKey()); writer != "" && r.nobodyOrdered() {
		return writer
	}
	return deletion.OtherWriterOfData(live, r.Instance, r.instanceKey(), row)
}

// isLeftOfDeleted says that a new instance has found a child whose deletion was asked for, and that only stays for another's data.
func isLeftOfDeleted(live *unstructured.Unstructured, row v1alpha1.ComposedResource) bool {
	return live != nil && row.UID == "" && reservation.IsGivenUp(live)
}

func (r Request) nobodyOrdered() bool { return r.isUnordered != nil && r.isUnordered() }

// withOtherWritersFields gives the instance the fields of its namesakes, as the real apply does. Otherwise a dry run would keep those
// that the plan no longer has.
func (r Request) withOtherWritersFields(live *unstructured.Unstructured, row v1alpha1.ComposedResource) *unstructured.Unstructured {
	isUnsaved := live != nil && deletion.WriterOfUnsaved(live, r.Instance, r.instanceKey()) != ""
	if r.otherWriterOf(live, row) == "" && !isUnsaved && !isLeftOfDeleted(live, row) {
		return live
	}
	entries := live.GetManagedFields()
	for i := range entries {
		if v1alpha1.InstanceOfManager(entries[i].Manager) != "" {
			entries[i].Manager = engine.FieldManager(r.Instance.GetUID())
			entries[i].Operation = metav1.ManagedFieldsOperationUpdate
		}
	}
	inherited := live.DeepCopy()
	inherited.SetManagedFields(entries)
	return inherited
}

// changesContent says whether a dry run changes more than krop's marks, the owners, and labels that follow the instance's UID. A UID in
// any other field counts: it may be the name of a bucket.
func (r Request) changesContent(live, tried *unstructured.Unstructured, writer types.UID) bool {
	uid := r.Instance.GetUID()
	for _, change := range engine.Diff(engine.Unmarked(live, writer), engine.Unmarked(tried, uid)) {
		followsUID := strings.ReplaceAll(string(change.Old), string(writer), string(uid)) == string(change.New)
		switch {
		case strings.HasPrefix(change.Path, "metadata.ownerReferences"):
		case strings.HasPrefix(change.Path, `metadata.labels["`+v1alpha1.LabelPrefixClaims): // kcp sets them
		case followsUID && strings.Contains(change.Path, "metadata.labels"):
		default:
			return true
		}
	}
	return false
}

// showsSuccessor says whether a child is a sign that another instance had taken this one's place, even if its old data is still there.
func (r Request) showsSuccessor(child reading) bool {
	if child.object != nil && child.row.UID != "" && deletion.OtherWriterOf(child.object, r.Instance, r.instanceKey(), v1alpha1.ComposedResource{}) != "" {
		return true
	}
	// A parent that has replaced a nested instance is restored with it, and the successor had another name.
	return IsNestedInstance(r.Instance) && (child.isLost() || child.object != nil && r.isOlderThan(child.object))
}

// writerBeside describes the instance of a child, if that is of this one's API and namespace.
func (r Request) writerBeside(child *unstructured.Unstructured) (v1alpha1.ComposedResource, bool) {
	beside := r.instanceKey()
	beside.Name = ""
	name, isBeside := strings.CutPrefix(child.GetAnnotations()[v1alpha1.AnnotationInstance], beside.String())
	return v1alpha1.ComposedResource{
		Target: v1alpha1.TargetConsumer, APIVersion: r.Instance.GetAPIVersion(), Resource: r.Program.Resource().Resource,
		Namespace: beside.Namespace, Name: name, UID: types.UID(child.GetLabels()[v1alpha1.LabelInstanceUID]), Nested: true,
	}, isBeside
}
