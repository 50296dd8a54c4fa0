package agent

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestOnlyInstancesWithoutAnOwnerAreAdopted(t *testing.T) {
	s := own(t, "conflicts")
	s.connect()
	s.remote.addNamespace()
	for _, name := range []string{"free", "marked", "going"} {
		must(t, s.remote.create(name, "text: theirs"))
	}
	s.remote.annotate("marked", api.AnnotationObjectUID, "one-mark-is-enough")
	free, marked := s.remote.hasStore("free"), s.remote.hasStore("marked")
	if err := s.local.create("free", ""); !apierrors.IsConflict(err) {
		t.Fatalf("the name is taken: %v", err)
	}

	// Without a binding, nothing is checked.
	must(t, s.local.delete(api.ClusterBindings, s.name))
	for _, name := range []string{"free", "marked", "going"} {
		eventually(t, func() error { return s.local.create(name, "text: ours") })
	}
	s.connect()
	for name, reason := range map[string]api.Reason{"free": api.ReasonForeignObjectExists, "marked": api.ReasonOwnedByAnother} {
		s.local.awaitStore(name, condition("Ready", "False/"+string(reason)), annotation(api.AnnotationConflict, reason), field(nil, "status", "echo"))
		s.local.awaitEvent(name, reason)
		s.local.lacks(api.Secrets, name+"-login")
		s.remote.hasStore(name, field("theirs", "spec", "text"))
	}
	contains(t, s.local.why("free"), "the workspace already has conflicts/free", "Use another name")

	s.local.awaitStore("going", annotation(api.AnnotationConflict, api.ReasonForeignObjectExists))
	must(t, s.remote.delete(s.remote.stores, "going"))
	s.local.awaitStore("going", isReady, annotation(api.AnnotationConflict, nil), field("ours", "status", "echo"))

	s.remote.annotate("free", krop.AnnotationProtected, `"true"`)
	s.connect("--adopt")
	eventually(t, func() error { // the manifest would end the protection
		if err := s.local.edit("free", "text: unprotected"); err == nil || !strings.Contains(err.Error(), krop.AnnotationProtected) {
			return fmt.Errorf("the answer doesn't name the protection: %w", err)
		}
		return nil
	})
	s.local.annotate("free", krop.AnnotationProtected, `"true"`)
	s.local.awaitStore("free", isReady, annotation(api.AnnotationConflict, nil))
	s.remote.hasStore("free", alive(free), field("ours", "spec", "text"))
	contains(t, s.local.edit("marked", "text: again"), "belongs to another cluster")
	must(t, s.local.delete(s.local.stores, "marked"))
	s.local.awaitGone(s.local.stores, "marked")
	s.remote.hasStore("marked", alive(marked), field("theirs", "spec", "text"))
}

func TestAnInstanceThatAnotherHasTakenStays(t *testing.T) {
	s := shared(t, "taken")
	s.ready("a", "")
	s.remote.annotate("a", api.AnnotationClusterUID, "another")
	s.local.awaitStore("a", condition("Ready", "False/OwnedByAnother"))
	remote := s.remote.hasStore("a")
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.hasStore("a", alive(remote))
}
