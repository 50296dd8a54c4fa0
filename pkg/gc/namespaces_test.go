package gc

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
)

var namespacesGVR = schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}

// madeInNamespace has an instance with data, which was created in the namespace with this UID.
func madeInNamespace(t *testing.T, uid types.UID) *stepped {
	s, object := newStepped(t), instance("c", "a", "1", dataRow("disk"))
	s.config.CheckNamespaces = true
	s.must(deletion.SetNamespace(object, uid))
	s.store(object)
	return s
}

func TestDataOnlyGoesWithANamespaceThatIsSeenBeingDeleted(t *testing.T) {
	s := madeInNamespace(t, "default")
	s.shared.fail = plane.ErrIncomplete
	s.pass()
	s.wantOrphan("1", "", "")

	for _, s.shared.fail = range []error{nil, plane.ErrIncomplete} {
		s.pass()
		s.wantKept()
		s.wantOrphan("1", v1alpha1.CauseNamespaceAbsent, v1alpha1.KeptData)
	}

	s.shared.fail = nil
	s.addObject(namespacesGVR, "", "default").SetDeletionTimestamp(new(metav1.Now()))
	s.pass()
	s.wantGone()
}

func TestANamespaceOfTheSameNameGetsAnInstanceOnlyOnRequest(t *testing.T) {
	s := madeInNamespace(t, "earlier")
	s.addObject(namespacesGVR, "", "default").SetUID("present")
	for _, wrong := range []string{"", "true", "earlier"} {
		s.store(annotated(s.current(), v1alpha1.AnnotationTakeBack, wrong))
		s.pass()
		s.wantKept()
		s.wantOrphan("1", v1alpha1.CauseNamespaceReplaced, v1alpha1.KeptOtherNamespace)
	}

	s.store(annotated(s.current(), v1alpha1.AnnotationTakeBack, "present"))
	s.pass()
	s.wantOrphan("1", "", "")
	if uid, composed := deletion.NamespaceOf(s.current()), s.composer.count("v1 a"); uid != "present" || composed != 1 {
		t.Errorf("it is in the namespace %q, and was composed %d times, want once in the present one", uid, composed)
	}
}

func TestTheUsersOfALaterNamespaceDeleteNoDataOfAnEarlierOne(t *testing.T) {
	s := madeInNamespace(t, "earlier")
	s.addObject(namespacesGVR, "", "default").SetDeletionTimestamp(new(metav1.Now()))
	s.addChild(testGVR, dataChild("unlisted", "1"))
	s.sweepNow()
	s.pass()
	s.wantKept()

	s.must(s.stored.Delete(t.Context(), steppedKey))
	s.pass()
	s.wantGone()
	s.sweepNow()
	s.wantSwept()
	if !s.torn.Outdated {
		t.Error("the teardown was not told to keep data")
	}
}
