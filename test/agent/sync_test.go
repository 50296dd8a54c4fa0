package agent

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestKubectlWorksAsInTheWorkspace(t *testing.T) {
	s := shared(t, "kubectl")
	output, err := s.local.apply("a", "tier: large")
	must(t, err)
	if output.Stderr != "" {
		t.Errorf("a valid instance has warnings: %s", output.Stderr)
	}
	s.local.prints("wait", "--for=condition=Ready", "stshared/a", "--timeout="+patience.String())
	contains(t, s.local.prints("get", "stshared", "--field-selector=spec.tier=large"), "TIER", "BLOCKED BY", "large")
	contains(t, s.local.prints("krop", "why", "secret/a-login"), "was copied from the workspace for store/a", "store/a is ready.")

	must(t, s.local.edit("a", "reads: missing"))
	s.local.awaitStore("a", condition("Ready", "False/"))
	contains(t, s.local.why("a"), "store/a is not ready", "missing")
}

func TestTheInstanceGoesUpWithItsOwner(t *testing.T) {
	s := shared(t, "up")
	s.remote.lacks(api.Namespaces, "up")
	local := s.ready("a", "text: one, note: optional")
	contains(t, local.GetFinalizers(), api.Finalizer)
	system := s.local.has(api.Namespaces, metav1.NamespaceSystem)
	s.remote.hasStore("a", field("one", "spec", "text"), annotation(api.AnnotationClusterUID, system.GetUID()), annotation(api.AnnotationObjectUID, local.GetUID()))
	s.local.hasStore("a", field("one", "status", "echo"))

	must(t, s.local.patch(s.local.stores, "a", "{metadata: {labels: {team: x}, annotations: {why: because}}, spec: {note: null}}"))
	s.remote.awaitStore("a", field("x", "metadata", "labels", "team"), annotation("why", "because"), field(nil, "spec", "note"))
	must(t, s.local.patch(s.local.stores, "a", "metadata: {labels: {team: null}, annotations: {why: null}}"))
	s.remote.awaitStore("a", field(nil, "metadata", "labels", "team"), annotation("why", nil))
}

func TestChangesInTheWorkspaceAreReverted(t *testing.T) {
	s := shared(t, "drift")
	s.ready("a", "text: one")
	must(t, s.remote.edit("a", "text: other"))
	first := s.remote.awaitStore("a", field("one", "spec", "text"))
	s.local.awaitStore("a", isReady, field(1, "status", "observedGeneration"), field("one", "status", "echo"))

	must(t, s.remote.delete(s.remote.stores, "a"))
	eventually(t, func() error {
		again, err := s.remote.read(s.remote.stores, "a", []check{isReady})
		if err == nil && again.GetUID() == first.GetUID() {
			return errors.New("it is not created again")
		}
		return err
	})
	recreated := s.local.awaitStore("a", isReady, condition(krop.ConditionDataRecreated, "True/Recreated"))
	s.local.awaitEvent("a", api.ReasonRecreated)
	must(t, s.local.edit("a", "text: two"))
	s.local.awaitStore("a", isReady, condition(krop.ConditionDataRecreated, "True/Recreated"))
	contains(t, s.local.why("a"), krop.AnnotationAcknowledgeDataLoss)
	s.answer(recreated, krop.ConditionDataRecreated)
	s.local.awaitStore("a", isReady, withoutCondition(krop.ConditionDataRecreated))
}

// The agent relies on this to create an instance without taking one that somebody has created a moment before.
func TestAnApplyWithAnImpossibleVersionOnlyCreates(t *testing.T) {
	s := shared(t, "precondition")
	s.remote.addNamespace()
	manifest := strings.Replace(s.remote.manifest("a", ""), "name: a", `name: a, namespace: precondition, resourceVersion: "1"`, 1)
	_, err := bed.Kubectl(testbed.Consumer).Apply(t.Context(), manifest, "--server-side", "--force-conflicts")
	must(t, err)
	_, err = bed.Kubectl(testbed.Consumer).Apply(t.Context(), manifest, "--server-side", "--force-conflicts")
	contains(t, err, "the object has been modified")
}

func TestApplyFailsWithKropsFieldErrors(t *testing.T) {
	s := shared(t, "errors")
	output, err := s.local.apply("a", "tier: no label", "--dry-run=server")
	must(t, err)
	contains(t, output.Stderr, "not checked by the provider", "no namespace errors")
	s.remote.lacks(api.Namespaces, "errors")

	_, inCluster := s.local.apply("a", "tier: no label")
	contains(t, inCluster, `The Store "a" is invalid`, "no label")
	if _, inWorkspace := s.remote.apply("a", "tier: no label"); fmt.Sprint(inCluster) != fmt.Sprint(inWorkspace) {
		t.Errorf("the cluster says\n%v\nand the workspace\n%v", inCluster, inWorkspace)
	}
	s.local.lacks(s.local.stores, "a")
	s.remote.lacks(s.remote.stores, "a")

	s.ready("a", "")
	if err := s.local.create("a", ""); !apierrors.IsAlreadyExists(err) {
		t.Errorf("a second create: %v", err)
	}
	if err := s.local.edit("a", "tier: no label"); !apierrors.IsInvalid(err) {
		t.Errorf("an invalid edit: %v", err)
	}
	contains(t, s.local.patch(s.local.stores, "a", "metadata: {annotations: {"+api.AnnotationDeletionPolicy+": orphan}}"), "Unsupported value")
}

func TestPauseRevisionAndDataPolicyTravel(t *testing.T) {
	s := shared(t, "switches")
	s.ready("a", "text: one")
	s.local.annotate("a", krop.AnnotationPaused, `"true"`)
	s.local.awaitStore("a", condition("Synced", "Unknown/Paused"))
	output, err := s.local.apply("a", "text: two")
	must(t, err)
	contains(t, output.Stderr, "paused")
	s.remote.awaitStore("a", field("two", "spec", "text"))
	s.local.has(api.ConfigMaps, "a-settings", field("one", "data", "text"))
	s.local.annotate("a", krop.AnnotationPaused, "null")
	s.local.awaitStore("a", isReady, field("two", "status", "echo"))

	contains(t, s.local.patch(s.local.stores, "a", "metadata: {annotations: {"+krop.AnnotationGraphRevision+`: "7"}}`), krop.AnnotationGraphRevision)
	s.local.annotate("a", krop.AnnotationGraphRevision, `"1"`)
	s.remote.awaitStore("a", annotation(krop.AnnotationGraphRevision, "1"))

	s.local.annotate("a", krop.AnnotationDataPolicy, "Retain")
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.has(api.Secrets, "a-login", annotation(krop.AnnotationRetained, "true"))
	s.remote.lacks(api.ConfigMaps, "a-settings")
}

func TestLongAForbiddenWriteIsAnEventAndIsRetried(t *testing.T) {
	s := own(t, "forbidden")
	s.connect()
	s.ready("a", "")
	role := "krop-agent:" + s.name
	s.remote.prints("patch", "clusterrole", role, "--type=json", `-p=[{"op": "replace", "path": "/rules/4/verbs", "value": ["get", "list", "watch"]}]`)
	eventually(t, func() error {
		if _, err := s.local.apply("b", "", "--dry-run=server"); err == nil {
			return errors.New("the right is not revoked yet")
		}
		return nil
	})
	must(t, s.remote.edit("a", "text: other"))
	s.local.awaitStore("a", condition("Ready", "False/Forbidden"))
	s.local.awaitEvent("a", api.ReasonForbidden)

	s.remote.prints("krop", "connect", s.name, s.api())
	s.local.awaitStore("a", isReady, field("first", "status", "echo"))
}
