package agent

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestDeletionWaitsUntilTheInstanceIsGone(t *testing.T) {
	s := shared(t, "waits")
	s.ready("a", "")
	must(t, s.remote.patch(api.ConfigMaps, "a-settings", "metadata: {finalizers: [example.org/hold]}"))
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitStore("a", field(krop.SummaryDeleting, "status", "state"))
	must(t, s.remote.patch(api.ConfigMaps, "a-settings", "metadata: {finalizers: null}"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.lacks(s.remote.stores, "a")
	s.remote.lacks(api.Secrets, "a-login")
	s.local.awaitGone(api.Secrets, "a-login")
}

func TestDeletionRespectsProtectionOnBothSides(t *testing.T) {
	s := shared(t, "protected")
	s.ready("a", "")
	s.local.annotate("a", krop.AnnotationProtected, `"true"`)
	_, err := s.local.kubectl("delete", "stshared/a")
	contains(t, err, "Conflict", krop.AnnotationProtected+" protects it")
	s.remote.awaitStore("a", annotation(krop.AnnotationProtected, "true"))
	s.local.annotate("a", krop.AnnotationProtected, "null")
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.lacks(s.remote.stores, "a")

	s.ready("b", "")
	s.remote.annotate("b", krop.AnnotationProtected, `"true"`)
	if err := s.local.delete(s.local.stores, "b"); !apierrors.IsConflict(err) {
		t.Errorf("it is protected in the workspace: %v", err)
	}
}

func TestADeletedNamespaceLeavesProtectedInstancesInTheWorkspace(t *testing.T) {
	s := shared(t, "ending")
	s.ready("ordinary", "")
	s.ready("protected", "")
	s.local.annotate("protected", krop.AnnotationProtected, `"true"`)
	remote := s.remote.awaitStore("protected", annotation(krop.AnnotationProtected, "true"))
	must(t, s.local.delete(api.Namespaces, "ending"))
	s.local.awaitGone(api.Namespaces, "ending")
	s.remote.lacks(s.remote.stores, "ordinary")
	s.remote.hasStore("protected", alive(remote), annotation(api.AnnotationClusterUID, nil), annotation(krop.AnnotationProtected, "true"))
}

func TestOrphanKeepsTheInstance(t *testing.T) {
	s := shared(t, "orphan")
	for name, key := range map[string]string{"a": api.AnnotationDeletionPolicy, "b": api.AnnotationKubeBindDeletionPolicy} {
		s.ready(name, "")
		remote := s.remote.hasStore(name)
		s.local.annotate(name, key, "Orphan")
		must(t, s.local.delete(s.local.stores, name))
		s.local.awaitGone(s.local.stores, name)
		s.remote.hasStore(name, alive(remote), annotation(api.AnnotationClusterUID, nil), annotation(api.AnnotationObjectUID, nil))
	}
}

func TestRemovingBindingDefinitionAndConnectionDeletesNothing(t *testing.T) {
	s := own(t, "unbind")
	s.connect()
	local := s.ready("kept", "")
	s.ready("deleted", "")
	remote := s.remote.hasStore("kept")

	must(t, s.local.delete(api.ClusterBindings, s.name))
	s.local.awaitStore("kept", alive(local), condition("Ready", "False/NotBound"), condition("Synced", "False/NotBound"))
	s.local.has(api.Secrets, "kept-login")
	output, err := s.local.apply("kept", "text: unsent")
	must(t, err)
	contains(t, output.Stderr, "not checked by the provider", "neither a ClusterBinding nor a Binding")
	must(t, s.local.delete(s.local.stores, "deleted"))
	s.local.awaitGone(s.local.stores, "deleted")
	s.remote.lacks(s.remote.stores, "deleted")

	must(t, s.local.delete(api.Definitions, s.api()))
	s.local.awaitGone(api.Definitions, s.api())
	s.remote.hasStore("kept", alive(remote), field("first", "spec", "text"))

	s.connect("--adopt")
	eventually(t, func() error { return s.local.create("kept", "") })
	local = s.local.awaitStore("kept", isReady)
	must(t, s.local.delete(api.Connections, s.name))
	s.local.awaitStore("kept", alive(local), condition("Ready", "False/NotConnected"))
	s.awaitBinding("False/NotConnected")
	s.remote.hasStore("kept", alive(remote))
}

// It runs alone, so that no other binding delays this one beyond the time for which the agent waits.
func TestLongAnAPIThatIsNotBoundAnyMoreProvesNoAbsence(t *testing.T) {
	must(t, offer(t.Context(), "rebound", "stores"))
	s := newScene(t, "rebound", "rebound")
	s.connect()
	s.ready("a", "")
	s.remote.prints("delete", "apibinding", s.name, "--cascade=orphan")
	s.awaitBinding("False/NotServed")
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitStore("a", condition("Ready", "False/NotServed"), field(krop.SummaryDeleting, "status", "state"))

	must(t, offer(t.Context(), s.name, "stores"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.lacks(s.remote.stores, "a")
	s.remote.lacks(api.Secrets, "a-login")
}
