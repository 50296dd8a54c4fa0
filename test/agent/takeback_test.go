package agent

import (
	"fmt"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// exported is an object as Velero restores it. Without some annotations, it is that of an older agent.
func exported(object *unstructured.Unstructured, without ...string) *unstructured.Unstructured {
	out := object.DeepCopy()
	delete(out.Object, "status")
	for _, name := range []string{"uid", "resourceVersion", "creationTimestamp", "generation", "ownerReferences", "managedFields"} {
		unstructured.RemoveNestedField(out.Object, "metadata", name)
	}
	for _, key := range without {
		unstructured.RemoveNestedField(out.Object, "metadata", "annotations", key)
	}
	return out
}

func (s side) createFrom(resource schema.GroupVersionResource, object *unstructured.Unstructured) {
	s.t.Helper()
	_, err := s.of(resource).Create(s.t.Context(), object, metav1.CreateOptions{})
	must(s.t, err)
}

func (s side) replaceNamespace() {
	s.t.Helper()
	must(s.t, s.delete(api.Namespaces, s.namespace))
	s.awaitGone(api.Namespaces, s.namespace)
	s.addNamespace()
}

func (s side) createAnnotated(name, spec, key, value string) error {
	return s.add(s.stores, fmt.Sprintf("{apiVersion: %s, kind: Store, metadata: {name: %s, annotations: {%s: %q}}, spec: {%s}}", s.stores.GroupVersion(), name, key, value, spec))
}

func controlledBy(owner *unstructured.Unstructured) check {
	return func(object *unstructured.Unstructured) error {
		if !metav1.IsControlledBy(object, owner) {
			return fmt.Errorf("its owners are %v", object.GetOwnerReferences())
		}
		return nil
	}
}

// listsAsForgotten checks which instances of the scene's namespace a binding lists.
func (s *scene) listsAsForgotten(remotes ...*unstructured.Unstructured) check {
	return func(object *unstructured.Unstructured) error {
		var binding api.Binding
		must(s.t, runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &binding))
		var got, want []api.ForgottenInstance
		if forgotten := binding.Status.Forgotten; forgotten != nil {
			contains(s.t, forgotten.Message, api.AnnotationInstance)
			got = slices.DeleteFunc(forgotten.Instances, func(one api.ForgottenInstance) bool { return one.Namespace != s.local.namespace })
		}
		for _, remote := range remotes {
			want = append(want, api.ForgottenInstance{API: s.api(), Namespace: remote.GetNamespace(), Name: remote.GetName(), UID: remote.GetUID()})
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("it lists %v, want %v", got, want)
		}
		return nil
	}
}

func TestANamespaceThatIsRestoredWithNewUIDsRecovers(t *testing.T) {
	s := shared(t, "new-uids")
	must(t, s.local.createAnnotated("a", "text: one, extra: true", krop.AnnotationProtected, "true"))
	backup := exported(s.local.awaitStore("a", isReady))
	login := exported(s.local.has(api.Secrets, "a-login"), api.AnnotationCopyOf)
	settings, extra := exported(s.local.has(api.ConfigMaps, "a-settings")), exported(s.local.has(api.ConfigMaps, "a-extra"))
	remote := s.remote.hasStore("a")
	s.local.replaceNamespace()

	s.local.createFrom(api.Secrets, login)
	s.local.createFrom(api.ConfigMaps, extra)
	s.local.createFrom(s.local.stores, backup)
	restored := s.local.awaitStore("a", isReady)
	s.remote.hasStore("a", alive(remote))
	s.local.has(api.Secrets, "a-login", controlledBy(restored))
	s.local.has(api.ConfigMaps, "a-extra", controlledBy(restored))

	must(t, s.local.edit("a", "text: two"))
	s.local.awaitStore("a", isReady)
	s.local.has(api.Secrets, "a-login", password("two"))
	_, err := s.local.of(api.ConfigMaps).Update(t.Context(), settings, metav1.UpdateOptions{}) // restored after its instance
	must(t, err)
	s.local.await(api.ConfigMaps, "a-settings", controlledBy(restored), field("two", "data", "text"))
}

func TestAHeldCopyWithANewUIDGetsItsSecretsAndTakesTheLatestManifest(t *testing.T) {
	s := shared(t, "held-new-uid")
	apply := func(manifest string) testbed.Output {
		output, err := bed.Kubectl(s.local.user).Apply(t.Context(), manifest, "--namespace="+s.local.namespace)
		must(t, err)
		return output
	}
	latest := fmt.Sprintf("apiVersion: %s\nkind: Store\nmetadata: {name: a, annotations: {%s: Orphan}}\nspec: {text: two}",
		s.local.stores.GroupVersion(), api.AnnotationDeletionPolicy)
	backup, err := exported(s.ready("a", "text: one")).MarshalJSON()
	must(t, err)
	login := exported(s.local.has(api.Secrets, "a-login"))
	apply(latest)
	s.local.awaitStore("a", isReady)
	remote := s.remote.hasStore("a", field("two", "spec", "text"))
	unchanged := field(remote.GetGeneration(), "metadata", "generation")
	s.local.replaceNamespace()

	s.local.createFrom(api.Secrets, login)
	contains(t, apply(string(backup)).Stderr, "older copy")
	held := s.local.awaitStore("a", needsConfirmation)
	s.local.await(api.Secrets, "a-login", controlledBy(held), password("two"))
	must(t, s.local.delete(api.Secrets, "a-login"))
	s.local.await(api.Secrets, "a-login", password("two"))

	// An old manifest removes the backup's annotations. Neither that nor a deletion reaches the workspace.
	apply(s.local.manifest("a", "text: one, extra: true"))
	s.local.awaitStore("a", needsConfirmation, annotation(api.AnnotationInstance, nil))
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.hasStore("a", alive(remote), unchanged)
	s.local.prints("delete", "secret/a-login", "configmap/a-settings", "--ignore-not-found")

	apply(string(backup))
	s.local.awaitStore("a", needsConfirmation)
	apply(latest)
	s.local.awaitStore("a", isReady, annotation(api.AnnotationInstance, remote.GetUID()))
	s.remote.hasStore("a", alive(remote), unchanged)
	must(t, s.local.edit("a", "text: three"))
	s.local.awaitStore("a", isReady, field("three", "status", "echo"))
}

func TestAForgottenInstanceIsListedAndTakenBack(t *testing.T) {
	s := shared(t, "forgotten")
	clone := exported(s.ready("known", ""))
	must(t, s.remote.createAnnotated("lost", "", api.AnnotationClusterUID, s.remote.hasStore("known").GetAnnotations()[api.AnnotationClusterUID]))
	must(t, s.remote.createAnnotated("theirs", "", api.AnnotationClusterUID, "another"))
	lost := s.remote.hasStore("lost")
	s.local.await(api.ClusterBindings, s.name, s.listsAsForgotten(lost))
	contains(t, s.local.create("lost", ""), api.AnnotationInstance+"="+string(lost.GetUID()))

	// Both are stored with their conflicts.
	must(t, s.local.createAnnotated("theirs", "", api.AnnotationInstance, string(s.remote.hasStore("theirs").GetUID())))
	clone.SetName("lost")
	s.local.createFrom(s.local.stores, clone)
	for _, name := range []string{"theirs", "lost"} {
		s.local.awaitStore(name, condition("Ready", "False/OwnedByAnother"))
		s.local.lacks(api.Secrets, name+"-login")
	}

	s.local.annotate("lost", api.AnnotationInstance, string(lost.GetUID()))
	s.local.awaitStore("lost", isReady)
	s.remote.hasStore("lost", alive(lost))
	s.local.await(api.ClusterBindings, s.name, s.listsAsForgotten())
}

func TestAnOrphanedCopyDoesNotBlockTheNextInstance(t *testing.T) {
	s := shared(t, "orphaned-copy")
	s.ready("a", "")
	// The garbage collector only orphans the dependents of kinds that it has discovered. It has once it deletes one.
	s.ready("probe", "")
	must(t, s.local.delete(s.local.stores, "probe"))
	s.local.awaitGone(api.Secrets, "probe-login")
	s.local.prints("delete", s.api(), "a", "--cascade=orphan", "--wait=false")
	s.local.awaitGone(s.local.stores, "a")
	left := s.local.has(api.Secrets, "a-login")
	s.remote.prints("delete", "secret/a-login", "configmap/a-settings", "--ignore-not-found")
	next := s.ready("a", "text: two")
	s.local.has(api.Secrets, "a-login", alive(left), controlledBy(next), password("two"))
}

func (s side) addInputs(names ...string) {
	s.t.Helper()
	for _, name := range names {
		must(s.t, s.add(api.ConfigMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: "+name+"}, data: {text: one}}"))
	}
}

func TestWhatANamespaceLeavesGoesOnlyToItsBackup(t *testing.T) {
	s := own(t, "successor")
	s.connect("--adopt", "--send=configmap/read", "--send=configmap/unread")
	s.local.addInputs("read", "unread")
	order := func() error { return s.local.createAnnotated("a", "reads: read", krop.AnnotationProtected, "true") }
	must(t, order())
	backup := exported(s.local.awaitStore("a", isReady), api.AnnotationInstance)
	remote, sent := s.remote.hasStore("a"), s.remote.has(api.ConfigMaps, "read")
	s.remote.has(api.ConfigMaps, "unread")
	s.local.replaceNamespace()
	s.remote.awaitGone(api.ConfigMaps, "unread")

	if err := order(); !apierrors.IsConflict(err) {
		t.Fatalf("a stranger's instance of the same name: %v", err)
	}
	must(t, s.local.create("b", "reads: read"))
	s.local.awaitStore("b", condition("Ready", "False/CopyFailed"))
	s.remote.lacks(s.remote.stores, "b")

	// The instance is restored before what it reads. The other object shows that a sweep has run since.
	s.local.addInputs("unread")
	s.local.createFrom(s.local.stores, backup)
	s.local.awaitStore("a", isReady)
	s.remote.hasStore("a", alive(remote))
	s.remote.has(api.ConfigMaps, "unread")
	must(t, s.local.delete(api.ConfigMaps, "unread"))
	s.remote.awaitGone(api.ConfigMaps, "unread")
	s.remote.has(api.ConfigMaps, "read", alive(sent))
}

func TestLongSentObjectsOutliveOnlyTheirForgottenReaders(t *testing.T) {
	s := own(t, "sweep")
	connect := func() {
		must(t, cluster.Connect(t.Context(), testbed.Consumer, s.name, s.api(), "--adopt", "--namespaces=sweep",
			"--send=configmap/read", "--send=configmap/older", "--send=configmap/last"))
		s.local.await(api.Bindings, s.name, isReady)
	}
	connect()
	s.local.addInputs("read", "older", "last")
	s.ready("a", "reads: read")
	remote, sent := s.remote.hasStore("a"), s.remote.has(api.ConfigMaps, "read")
	must(t, s.local.delete(api.Bindings, s.name))
	s.local.awaitStore("a", condition("Ready", "False/NotBound"))
	must(t, s.local.patch(s.local.stores, "a", "metadata: {finalizers: null}"))
	must(t, s.local.delete(s.local.stores, "a"))
	must(t, s.remote.patch(api.ConfigMaps, "older", fmt.Sprintf("metadata: {labels: {%s: null}, annotations: {%s: null}}", api.LabelSent, api.AnnotationOrigin)))
	s.local.prints("delete", "configmap", "read", "older")
	connect()
	s.local.await(api.Bindings, s.name, s.listsAsForgotten(remote))
	s.remote.awaitGone(api.ConfigMaps, "older")
	s.remote.has(api.ConfigMaps, "read", alive(sent))

	s.local.addInputs("read")
	s.ready("a", "reads: read") // Adopt is enough in the same namespace
	s.remote.hasStore("a", alive(remote))
	must(t, s.local.delete(api.Namespaces, "sweep")) // with the Binding
	s.remote.awaitGone(api.ConfigMaps, "read")
	s.remote.awaitGone(api.ConfigMaps, "last")
}
