package agent

import (
	"context"
	"testing"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// keepsNewerCopy is the condition of an instance while a sent ConfigMap waits for a confirmation.
func keepsNewerCopy(name string) check {
	return condition(krop.ConditionReady, "False/CopyFailed: not synced: configmaps/"+name+" can't be copied to the workspace: the copy there is in use")
}

// It runs alone, since it restarts the cluster.
func TestLongARestoreOfEtcdTakesNothingThatWasSentLater(t *testing.T) {
	must(t, offer(t.Context(), "rewound", "stores"))
	s := newScene(t, "rewound", "rewound")
	s.connect("--adopt", "--send=configmap/rotated", "--send=configmap/later", "--send=configmap/probe")
	s.local.addInputs("rotated")
	s.ready("same", "reads: rotated")
	s.ready("reordered", "")
	must(t, s.local.edit("reordered", "text: old")) // its counter is above that of its successor
	s.local.awaitStore("reordered", isReady)
	backup, err := cluster.BackUp()
	must(t, err)

	must(t, s.local.patch(api.ConfigMaps, "rotated", "data: {text: two}"))
	s.local.await(api.ConfigMaps, "same-output", field("two", "data", "text"))
	s.local.addInputs("later")
	s.ready("forgotten", "reads: later")
	must(t, s.local.delete(s.local.stores, "reordered"))
	s.local.awaitGone(s.local.stores, "reordered")
	s.local.prints("delete", "secret/reordered-login", "configmap/reordered-settings", "--ignore-not-found")
	s.ready("reordered", "text: new")
	later := s.remote.has(api.ConfigMaps, "later")
	must(t, cluster.Restore(context.Background(), backup))

	s.local.awaitStore("same", keepsNewerCopy("rotated"))
	s.remote.has(api.ConfigMaps, "rotated", field("two", "data", "text"))
	must(t, s.local.patch(api.ConfigMaps, "rotated", "data: {text: two}"))
	s.local.awaitStore("same", isReady)
	s.local.awaitStore("reordered", needsConfirmation)
	s.remote.hasStore("reordered", field("new", "spec", "text"))

	s.local.await(api.ClusterBindings, s.name, s.listsAsForgotten(s.remote.hasStore("forgotten")))
	s.ready("forgotten", "reads: later")
	for range 2 { // a whole sweep has run since
		s.local.addInputs("probe")
		s.remote.await(api.ConfigMaps, "probe")
		must(t, s.local.delete(api.ConfigMaps, "probe"))
		s.remote.awaitGone(api.ConfigMaps, "probe")
	}
	s.remote.has(api.ConfigMaps, "later", alive(later))

	// Once the source is back, deleting it is a request again.
	s.local.addInputs("later")
	s.remote.await(api.ConfigMaps, "later", annotation(api.AnnotationSourceVersion, s.local.has(api.ConfigMaps, "later").GetResourceVersion()))
	must(t, s.local.delete(api.ConfigMaps, "later"))
	s.remote.awaitGone(api.ConfigMaps, "later")
}

func TestLongARestoredNamespaceOverwritesNoSentObjectThatIsRead(t *testing.T) {
	s := own(t, "resent")
	s.connect("--send=configmap/idle", "--send=configmap/rotated")
	s.local.addInputs("idle", "rotated")
	must(t, s.local.createAnnotated("a", "reads: rotated", krop.AnnotationProtected, "true"))
	backup := exported(s.local.awaitStore("a", isReady))
	for _, name := range []string{"idle", "rotated"} {
		must(t, s.local.patch(api.ConfigMaps, name, "data: {text: two}"))
		s.remote.await(api.ConfigMaps, name, field("two", "data", "text"))
	}
	s.local.replaceNamespace()

	s.local.addInputs("idle", "rotated")
	s.local.createFrom(s.local.stores, backup)
	key, value := s.question(s.local.awaitStore("a", keepsNewerCopy("rotated")), krop.ConditionReady)
	s.remote.await(api.ConfigMaps, "idle", field("one", "data", "text"))
	s.remote.has(api.ConfigMaps, "rotated", field("two", "data", "text"))
	s.local.prints("annotate", "configmap/rotated", key+"="+value)
	s.local.awaitStore("a", isReady)
	s.local.await(api.ConfigMaps, "a-output", field("one", "data", "text"))
}
