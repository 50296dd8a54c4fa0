package agent

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

var (
	needsConfirmation = condition(krop.ConditionStalled, "True/NeedsConfirmation")
	hasForeignFields  = condition(api.ConditionForeignFields, "True/NeedsConfirmation")
)

func findCondition(object *unstructured.Unstructured, kind string) (*metav1.Condition, error) {
	var typed struct {
		Status api.Status `json:"status"`
	}
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &typed)
	return meta.FindStatusCondition(typed.Status.Conditions, kind), err
}

func withoutCondition(kind string) check {
	return func(object *unstructured.Unstructured) error {
		found, err := findCondition(object, kind)
		if found != nil {
			return fmt.Errorf("it has the condition %v", found)
		}
		return err
	}
}

// question is the annotation with which the message of a condition ends.
func (s *scene) question(local *unstructured.Unstructured, kind string) (key, value string) {
	s.t.Helper()
	found, err := findCondition(local, kind)
	must(s.t, err)
	s.t.Log(found.Message)
	key, value, _ = strings.Cut(found.Message[strings.LastIndex(found.Message, " ")+1:], "=")
	return key, value
}

func (s *scene) answer(local *unstructured.Unstructured, kind string) {
	s.t.Helper()
	key, value := s.question(local, kind)
	s.local.annotate(local.GetName(), key, value)
}

// putBack replaces an instance by an earlier copy.
func (s *scene) putBack(saved *unstructured.Unstructured) {
	s.t.Helper()
	eventually(s.t, func() error {
		saved.SetResourceVersion(s.local.hasStore(saved.GetName()).GetResourceVersion())
		_, err := s.local.of(s.local.stores).Update(s.t.Context(), saved, metav1.UpdateOptions{})
		return err
	})
}

func TestAnOlderCopyIsHeldUntilItIsUpdatedOrConfirmed(t *testing.T) {
	s := shared(t, "older")
	saved := s.ready("a", "text: old")
	must(t, s.local.edit("a", "text: new"))
	s.local.awaitStore("a", isReady)
	s.putBack(saved)
	s.local.awaitStore("a", needsConfirmation)
	why := s.local.why("a")
	t.Log(why)
	contains(t, why, "older copy", api.AnnotationConfirm)
	s.local.annotate("a", api.AnnotationConfirm, `"true"`)
	for edit := range 3 { // more than the copy is behind
		must(t, s.local.edit("a", fmt.Sprintf("text: edit-%d", edit)))
		s.local.awaitStore("a", needsConfirmation)
	}
	s.remote.hasStore("a", field("new", "spec", "text"))
	must(t, s.local.edit("a", "text: new"))
	s.local.awaitStore("a", isReady)

	s.putBack(saved)
	s.answer(s.local.awaitStore("a", needsConfirmation), krop.ConditionStalled)
	confirmed := s.local.awaitStore("a", isReady, field("old", "status", "echo"))

	// The confirmation is used up.
	must(t, s.local.edit("a", "text: newest"))
	s.local.awaitStore("a", isReady)
	s.putBack(confirmed)
	s.local.awaitStore("a", needsConfirmation, field("newest", "status", "echo"))
}

func TestAnOlderCopyEndsNoSafeguardEvenIfItIsDeleted(t *testing.T) {
	s := shared(t, "older-safeguards")
	for value, key := range map[string]string{"true": krop.AnnotationProtected, "Retain": krop.AnnotationDataPolicy, "Orphan": api.AnnotationDeletionPolicy} {
		name := "with-" + strings.ToLower(value)
		saved := s.ready(name, "")
		must(t, s.local.patch(s.local.stores, name, fmt.Sprintf("metadata: {annotations: {%s: %q, arrived: too}}", key, value)))
		remote := s.remote.awaitStore(name, annotation("arrived", "too"))
		s.putBack(saved)
		contains(t, s.local.awaitStore(name, needsConfirmation), "would change "+key)
		must(t, s.local.delete(s.local.stores, name))
		s.local.awaitGone(s.local.stores, name)
		s.remote.hasStore(name, alive(remote), field(remote.GetAnnotations(), "metadata", "annotations"))
	}
}

func TestReplacingAnInstanceIsNoRestore(t *testing.T) {
	s := shared(t, "replacing")
	manifest := s.ready("a", "text: one")
	manifest.SetAnnotations(nil)
	manifest.SetFinalizers(nil)
	must(t, unstructured.SetNestedField(manifest.Object, "two", "spec", "text"))
	s.putBack(manifest)
	s.local.awaitStore("a", isReady, field("two", "status", "echo"), annotation(api.AnnotationInstance, s.remote.hasStore("a").GetUID()))
}

func TestACopyOfADeletedInstanceSaysThatItsDataIsGone(t *testing.T) {
	s := shared(t, "cancelled")
	saved := s.ready("a", "")
	must(t, withoutCondition(krop.ConditionDataRecreated)(saved))
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	saved.SetResourceVersion("")
	_, err := s.local.of(s.local.stores).Create(t.Context(), saved, metav1.CreateOptions{})
	must(t, err)
	s.local.awaitStore("a", isReady, condition(krop.ConditionDataRecreated, "True/Recreated"))
}

func TestTheClusterOwnsTheSpec(t *testing.T) {
	s := shared(t, "whole-spec")
	s.ready("a", "")
	must(t, s.remote.patch(s.remote.stores, "a", "{spec: {note: added}, metadata: {annotations: {theirs: stays, "+krop.AnnotationProtected+": 'true'}}}"))
	s.remote.awaitStore("a", field(nil, "spec", "note"), annotation(krop.AnnotationProtected, "true"))
	s.answer(s.local.awaitStore("a", isReady, hasForeignFields), api.ConditionForeignFields)
	s.local.awaitStore("a", isReady, withoutCondition(api.ConditionForeignFields))
	s.remote.hasStore("a", annotation(krop.AnnotationProtected, nil), annotation("theirs", "stays"))

	// This is how an earlier release has left an instance.
	s.ready("b", "")
	must(t, s.remote.patch(s.remote.stores, "b", "{spec: {note: added}, metadata: {annotations: {"+api.AnnotationSent+": null}}}"))
	s.local.awaitEvent("b", api.ConditionForeignFields)
	must(t, s.local.edit("b", "text: two"))
	local := s.local.awaitStore("b", isReady, hasForeignFields, field("two", "status", "echo"))
	s.remote.hasStore("b", field("added", "spec", "note"))
	contains(t, s.local.why("b"), "only the workspace has spec.note", api.AnnotationConfirm)
	s.answer(local, api.ConditionForeignFields)
	s.remote.awaitStore("b", field(nil, "spec", "note"))
}

func TestAnAdoptionRemovesNothingUnconfirmed(t *testing.T) {
	must(t, offer(t.Context(), "disks", "disks"))
	t.Parallel()
	s := newScene(t, "disks", "disks")
	s.connect("--adopt")
	s.remote.addNamespace()
	must(t, s.remote.create("a", "disks: [one, two], note: shared, zone: theirs"))
	s.remote.awaitStore("a", isReady)
	disk := s.remote.has(api.ConfigMaps, "a-two")

	must(t, s.local.create("a", "note: shared"))
	contains(t, s.local.awaitStore("a", needsConfirmation), "the data of ConfigMap a-two")
	must(t, s.local.edit("a", "disks: [one, two, three]"))
	contains(t, s.local.awaitStore("a", isReady, hasForeignFields), "only the workspace has spec.zone.")
	must(t, s.local.edit("a", "note: null"))
	local := s.local.awaitStore("a", isReady, hasForeignFields)
	s.remote.hasStore("a", field(nil, "spec", "note"), field("theirs", "spec", "zone"))
	s.answer(local, api.ConditionForeignFields)
	s.remote.awaitStore("a", field(nil, "spec", "zone"))
	s.remote.has(api.ConfigMaps, "a-two", alive(disk))

	s.local.annotate("a", api.AnnotationDeletionPolicy, "Orphan")
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	must(t, s.local.create("a", ""))
	s.answer(s.local.awaitStore("a", needsConfirmation), krop.ConditionStalled)
	contains(t, s.local.awaitStore("a", condition(krop.ConditionSynced, "False/Rejected")), "this change deletes data")
	s.local.annotate("a", krop.AnnotationAllowDataLoss, "disks")
	s.remote.awaitGone(api.ConfigMaps, "a-two")
}

func TestARunFailsIfTheAgentWouldRevertIt(t *testing.T) {
	s := own(t, "noting")
	s.connect()
	s.ready("differs", "note: mine")
	s.ready("agrees", "note: rotated")
	must(t, s.remote.create("direct", ""))
	function, err := bed.StartFunction(t.Context(), testbed.FunctionOptions{Program: testbed.GoTemplating, Name: s.name})
	must(t, err)
	must(t, bed.Apply(t.Context(), testbed.Provider, function.Manifest(s.name)))
	must(t, bed.Apply(t.Context(), testbed.Provider, blueprint(s.name, "noting")))
	provider := bed.Kubectl(testbed.Provider)
	_, err = provider.Run(t.Context(), "wait", "--for=condition=Ready", "operation/"+s.name, "--timeout="+patience.String())
	must(t, err)

	output, err := provider.Run(t.Context(), "krop", "run", "operation/"+s.name)
	if err == nil {
		t.Errorf("the run has succeeded: %v", output)
	}
	contains(t, fmt.Sprint(output, err), "noting/differs", "whose agent would revert spec.note")
	s.remote.hasStore("differs", field(1, "metadata", "generation"), annotation("visited", nil))
	for _, name := range []string{"agrees", "direct"} {
		s.remote.hasStore(name, field("rotated", "spec", "note"), annotation("visited", "today"))
	}
}

func TestLongWhatAProvidersRuleAddsIsNoForeignField(t *testing.T) {
	must(t, offer(t.Context(), "zoning", "disks"))
	must(t, bed.Apply(t.Context(), testbed.Provider, blueprint("zoning", "zoning")))
	t.Parallel()
	s := newScene(t, "zoning", "zoning")
	s.connect()
	s.remote.addNamespace()
	eventually(t, func() error {
		output, err := s.remote.apply("mutated", "", "--dry-run=server", "--output=jsonpath={.spec.zone}")
		if err == nil && output.Stdout != "chosen" {
			return fmt.Errorf("the rule is not in force: the zone is %q", output.Stdout)
		}
		return err
	})
	s.ready("mutated", "")
	must(t, s.remote.edit("mutated", "note: added"))
	s.remote.awaitStore("mutated", field(nil, "spec", "note"), field("chosen", "spec", "zone"))
	s.local.awaitStore("mutated", isReady, withoutCondition(api.ConditionForeignFields))
}
