package instance

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestOnlyABoundNamespaceWithRightsIsSynced(t *testing.T) {
	s := newScene(t)
	s.local.addStore("a", "one")
	s.kind.Bindings[0].Namespace = "another"
	s.sync(api.ReasonNotBound)

	s.kind.Bindings[0].Namespace = s.local.namespace
	problems := map[string]api.Problem{s.local.namespace: {Reason: api.ReasonForbidden}, "another": {Reason: api.ReasonForbidden}}
	s.kind.ProblemIn = func(namespace string) api.Problem { return problems[namespace] }
	s.sync(api.ReasonForbidden)
	s.remote.has(stores, "a", absent)

	delete(problems, s.local.namespace)
	s.sync("")
	s.remote.has(stores, "a", "one")
}

func TestAnotherClusterGetsNothingOfAnInstanceUntilItIsHandedOver(t *testing.T) {
	s := synced(t)
	s.remote.lists(stores, "a", s.remote.addConfigMap("settings", "one"))
	s.kind.UID, s.binding.ConflictPolicy = "second", api.ConflictAdopt
	s.local.patch(stores, "a", "spec: {text: two}") // a clone of the cluster has the same object
	s.sync(api.ReasonOwnedByAnother)
	s.remote.has(stores, "a", "one")
	s.local.has(api.ConfigMaps, "settings", absent)
	if hasHadChildren(s.local.get(stores, "a")) {
		t.Error("it shows the status of the other cluster's instance")
	}

	s.local.lose()
	s.local.addStore("a", "two")
	s.remote.patch(stores, "a", fmt.Sprintf("metadata: {annotations: {%s: null, %s: null}}", api.AnnotationClusterUID, api.AnnotationObjectUID))
	s.sync("")
	s.remote.has(stores, "a", "two")
	s.local.has(api.ConfigMaps, "settings", "one")
}

func TestANewNamespaceOfTheSameNameAdoptsOnlyOnRequest(t *testing.T) {
	s := synced(t)
	s.binding.ConflictPolicy = api.ConflictAdopt
	s.local.lose()
	s.remote.annotate(stores, "a", api.AnnotationOrigin, "cluster/earlier")
	s.local.addStore("a", "two")
	s.sync(api.ReasonOwnedByAnother)
	s.remote.has(stores, "a", "one")

	s.local.annotate(stores, "a", api.AnnotationInstance, string(s.remote.get(stores, "a").GetUID()))
	s.sync("")
	s.remote.has(stores, "a", "two")
}

func TestAnAdoptionNeedsTheProtectionAndTheDataPolicy(t *testing.T) {
	for key, value := range map[string]string{krop.AnnotationProtected: "true", krop.AnnotationDataPolicy: "Retain"} {
		t.Run(path.Base(key), func(t *testing.T) {
			s := newScene(t)
			s.binding.ConflictPolicy = api.ConflictAdopt
			s.remote.addStore("a", "one")
			s.remote.annotate(stores, "a", key, value)
			s.local.addStore("a", "two")
			s.sync(api.ReasonForeignObjectExists)
			s.remote.has(stores, "a", "one")

			s.local.annotate(stores, "a", key, value)
			s.sync("")
			s.remote.has(stores, "a", "two")
		})
	}
}

func TestACreateOverwritesNoInstanceThatHasJustAppeared(t *testing.T) {
	s := newScene(t)
	s.local.addStore("a", "one")
	s.remote.before(http.MethodPatch, func() { s.remote.addStore("a", "theirs") })
	s.kind.Sync(t.Context(), Key{Namespace: s.local.namespace, Name: "a"}, &Memory{}, ignore)
	s.remote.has(stores, "a", "theirs")
}

func TestAnUnconvertedSpecIsNotSent(t *testing.T) {
	s := synced(t)
	s.local.patch(stores, "a", "spec: {text: default}")
	s.local.annotate(stores, "a", api.AnnotationUnconverted, "spec.text can't be converted")
	s.sync(api.ReasonRejected)
	s.remote.has(stores, "a", "one")
}

// rewind sends a change, and then restores the local instance to what it was before.
func (s *scene) rewind(change string) {
	s.Helper()
	backup := s.local.get(stores, "a")
	s.local.patch(stores, "a", change)
	s.sync("")
	s.local.restore(backup)
}

func TestAnOlderCopyIsSentOnlyAfterAConfirmation(t *testing.T) {
	s := synced(t)
	s.rewind("spec: {text: two}")
	question := s.sync(api.ReasonNeedsConfirmation)
	for range 2 { // kubectl replace drops the counter
		s.local.patch(stores, "a", "metadata: {annotations: null}")
		s.sync(api.ReasonNeedsConfirmation)
	}
	s.local.annotate(stores, "a", api.AnnotationCounter, "damaged")
	s.sync(api.ReasonNeedsConfirmation)
	s.remote.has(stores, "a", "two")

	s.local.annotate(stores, "a", api.AnnotationConfirm, answerTo(question))
	s.sync("")
	s.remote.has(stores, "a", "one")
}

func TestDeletingAnOlderCopyKeepsTheInstance(t *testing.T) {
	s := synced(t)
	s.rewind("spec: {text: two}")
	s.local.delete(stores, "a")
	s.sync("")
	s.local.has(stores, "a", absent)
	s.remote.has(stores, "a", "two")
}

func TestAnOlderCopyEndsNoSafeguard(t *testing.T) {
	for _, c := range []struct{ key, before, after string }{
		{krop.AnnotationProtected, "null", `"true"`},
		{krop.AnnotationPaused, "null", `"true"`},
		{krop.AnnotationGraphRevision, "null", `"3"`},
		{krop.AnnotationExternalName, "first", "second"},
		{krop.AnnotationDataPolicy, "null", "Retain"},
		{krop.AnnotationDataPolicy, "Delete", "null"},
		{api.AnnotationDeletionPolicy, "null", "Orphan"},
	} {
		t.Run(path.Base(c.key)+"="+c.after, func(t *testing.T) {
			s := synced(t)
			const change = "metadata: {annotations: {%s: %s}}"
			s.local.patch(stores, "a", fmt.Sprintf(change, c.key, c.before))
			s.sync("")
			s.rewind(fmt.Sprintf(change, c.key, c.after))
			if message := s.sync(api.ReasonNeedsConfirmation); !strings.Contains(message, "change "+c.key) {
				t.Error(message)
			}
		})
	}
}

func TestTheCopyOfAnEarlierInstanceIsHeldWhateverItsCounter(t *testing.T) {
	s := synced(t)
	s.binding.ConflictPolicy = api.ConflictAdopt
	s.local.lose()
	s.local.addStore("a", "earlier")
	s.local.annotate(stores, "a", api.AnnotationInstance, "earlier")
	s.local.annotate(stores, "a", api.AnnotationCounter, stamp{Counter: 9}.annotation())
	for range 2 { // the first pass makes it the owner
		s.sync(api.ReasonNeedsConfirmation)
		s.remote.has(stores, "a", "one")
	}
}

func TestAnAdoptionThatWouldRemoveAnItemIsHeld(t *testing.T) {
	s := synced(t)
	s.binding.ConflictPolicy = api.ConflictAdopt
	s.local.patch(stores, "a", "spec: {disks: [{name: first}, {name: second}]}")
	s.sync("")
	s.local.lose()
	s.local.addStore("a", "one")
	s.local.patch(stores, "a", "spec: {disks: [{name: first}]}")
	if message := s.sync(api.ReasonNeedsConfirmation); !strings.Contains(message, `would remove spec.disks[name="second"]`) {
		t.Error(message)
	}
}

func TestABackupWithoutACounterIsHeldForItsOlderStatus(t *testing.T) {
	s := synced(t)
	s.remote.patch(stores, "a", "status: {composition: {counter: 2}}", "status")
	s.local.patch(stores, "a", "{metadata: {annotations: null}, spec: {text: earlier}}")
	s.sync(api.ReasonNeedsConfirmation)
	s.remote.has(stores, "a", "one")
}

func TestAConsentForOneWriteArrivesAndEnds(t *testing.T) {
	s := synced(t)
	s.local.patch(stores, "a", fmt.Sprintf("{spec: {text: two}, metadata: {annotations: {%s: disk}}}", krop.AnnotationAllowDataLossOnce))
	s.sync("")
	s.remote.has(stores, "a", "two")
	if got := s.remote.get(stores, "a").GetAnnotations()[krop.AnnotationAllowDataLossOnce]; got != "disk" {
		t.Errorf("the workspace has got the consent %q", got)
	}
	if got, stays := s.local.get(stores, "a").GetAnnotations()[krop.AnnotationAllowDataLossOnce]; stays {
		t.Errorf("the next edit would have the consent %q too", got)
	}
}
