package blueprint_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// withBolt is a Widget that has an instance of bolts.
const withBolt = widgets + `
  resources:
  - id: bolt
    template: {apiVersion: example.org/v1, kind: Bolt, metadata: {name: a}, spec: {size: "${schema.spec.size}"}}
`

var (
	bolts      = strings.NewReplacer("widgets", "bolts", "Widget", "Bolt").Replace(widgets)
	boltExport = v1alpha1.ExportKey{Cluster: provider, Name: "bolts.example.org"}
)

func patient(text string) string {
	return strings.Replace(text, "{name: widgets}", "{name: widgets, annotations: {"+v1alpha1.AnnotationWaitForOthers+`: "true"}}`, 1)
}

func (s *setup) wantReason(t *testing.T, condition, want string) {
	t.Helper()
	if got := s.condition(t, condition); got.Reason != want {
		t.Fatalf("%+v, want the reason %s", got, want)
	}
}

func TestASiblingsKindIsFoundBeforeThisReplicaServesIt(t *testing.T) {
	s := start(t)
	s.create(t, bolts)
	s.catalog.Remove(boltExport)
	s.create(t, withBolt)
	if _, err := s.reconciler.Reconcile(t.Context(), v1alpha1.InstanceKey{Cluster: provider, Name: "bolts"}); err != nil {
		t.Fatal(err)
	}
	s.mustRestart(t)
	if err := s.ensure(t); err != nil {
		t.Fatal(err)
	}
	if program := s.served(t); program.Revision != 1 || program.Nodes[0].Origin != boltExport {
		t.Errorf("revision %d has a child of %v, want the first with one of %v", program.Revision, program.Nodes[0].Origin, boltExport)
	}
}

func TestABlueprintKeepsItsRevisionWhileASiblingIsGone(t *testing.T) {
	s := start(t)
	s.create(t, bolts)
	s.create(t, withBolt)
	var warned warnings
	if _, _, err := s.main.Delete(warning.WithWarningRecorder(s.ctx, &warned), "bolts", nil, &metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if len(warned) != 1 || !strings.Contains(warned[0], `"widgets"`) {
		t.Errorf("the warnings are %q, want one that names the user", warned)
	}
	if err := s.ensure(t); !apierrors.IsInvalid(err) || s.served(t).Revision != 1 {
		t.Fatalf("%v, want Invalid and the first revision", err)
	}
	s.wantReason(t, v1alpha1.ConditionReady, v1alpha1.ReasonCompileFailed)
	s.create(t, strings.Replace(bolts, "size: string", "size: string, pitch: integer", 1))
	if err := s.ensure(t); err != nil || s.served(t).Revision != 2 {
		t.Fatalf("%v, want a revision with the new schema", err)
	}
}

func TestASiblingDoesNotStandInForABoundKind(t *testing.T) {
	s := start(t)
	s.create(t, bolts)
	s.origins = func(_ context.Context, program *engine.Program) (map[v1alpha1.NodeID]v1alpha1.ExportKey, error) {
		origins := map[v1alpha1.NodeID]v1alpha1.ExportKey{}
		for _, node := range program.Nodes {
			origins[node.ID] = v1alpha1.ExportKey{Cluster: "elsewhere", Name: "bolts"}
		}
		return origins, nil
	}
	if _, err := s.tryCreate(t, withBolt); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "APIBinding") {
		t.Errorf("%v, want that the binding lacks the kind", err)
	}
}

func TestSiblingsCannotContainEachOther(t *testing.T) {
	s := start(t)
	s.create(t, widgets)
	s.create(t, strings.NewReplacer("widgets", "bolts", "Widget", "Bolt", "Bolt", "Widget").Replace(withBolt))
	if err := s.apply(t, withBolt); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "contain itself") {
		t.Errorf("%v, want the cycle", err)
	}
}

func TestWrongUsesOfSiblingsAreRejected(t *testing.T) {
	s := start(t)
	s.create(t, bolts)
	edited := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(withBolt) }
	for name, test := range map[string]struct{ text, want string }{
		"a mistyped kind":        {edited("Bolt", "Blot"), v1alpha1.WaitForOthersHint},
		"another version":        {edited("org/v1", "org/v2"), `"bolts" does not serve this version`},
		"a mistyped field":       {patient(edited(`{size: "`, `{sise: "`)), "sise"},
		"a built-in group":       {patient(edited("example.org/v1", "v1")), "no kind Bolt"},
		"its own kind":           {patient(edited("Bolt", "Widget")), "no kind Widget"},
		"the provider's plane":   {patient(edited("id: bolt", "id: bolt\n    target: provider")), "krop bind bolts.example.org"},
		"a kind and other error": {patient(edited("Bolt", "Nut", "spec.size", "spec.sise")), "sise"},
	} {
		if _, err := s.tryCreate(t, test.text); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want Invalid with %q", name, err, test.want)
		}
	}
	s.create(t, patient(withBolt))
	if err := s.apply(t, patient(edited("Bolt", "Nut"))); !apierrors.IsInvalid(err) {
		t.Errorf("%v, want that an edit of a published blueprint does not wait", err)
	}
}

func TestANewBlueprintWaitsForAKindAcrossARestart(t *testing.T) {
	s := start(t)
	s.create(t, patient(strings.Replace(withBolt, "Bolt", "Blot", 1)))
	if err := s.apply(t, patient(withBolt)); err != nil {
		t.Fatal(err)
	}
	version := s.stored(t).GetResourceVersion()
	s.renew()
	if err := s.ensure(t); !apierrors.IsInvalid(err) || s.publisher.published > 0 || s.stored(t).GetResourceVersion() != version {
		t.Fatalf("%v, want that it waits, and that nothing is written", err)
	}
	s.wantReason(t, v1alpha1.ConditionReconciling, v1alpha1.ReasonWaitingForKind)
	s.create(t, bolts)
	if err := s.ensure(t); err != nil {
		t.Fatal(err)
	}
	s.wantReason(t, v1alpha1.ConditionReady, v1alpha1.ReasonComplete)
	if !slices.Contains(s.get(t).Finalizers, v1alpha1.Finalizer) {
		t.Error("it is published without a finalizer")
	}
}

func TestWaitingSkipsNoCheck(t *testing.T) {
	s := start(t)
	s.limits = budget.Limits{budget.Blueprints: 2}
	s.renew()
	s.rights.of = map[string]*rights{"author": {deny: func(v1alpha1.Target, plane.Right) bool { return true }}}
	s.ctx = registry.WithAuthor(s.ctx, &user.DefaultInfo{Name: "author"})
	const read = "  - {id: config, target: provider, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: b}}}"
	if _, err := s.tryCreate(t, patient(withBolt+read)); !apierrors.IsForbidden(err) {
		t.Fatalf("%v, want that the author lacks a right", err)
	}

	s.create(t, patient(strings.Replace(withBolt, `{size: "`, `{sise: "`, 1)))
	s.create(t, bolts)
	if _, err := s.tryCreate(t, strings.NewReplacer("bolts", "nuts", "Bolt", "Nut").Replace(bolts)); !apierrors.IsInvalid(err) {
		t.Errorf("%v, want that the waiting blueprint counts for the limit", err)
	}
	if err := s.ensure(t); !apierrors.IsInvalid(err) {
		t.Fatalf("%v, want the mistyped field", err)
	}
	s.wantReason(t, v1alpha1.ConditionStalled, v1alpha1.ReasonCompileFailed)
	if gone, err := s.delete(); !gone || err != nil || s.publisher.unpublished > 0 {
		t.Errorf("gone: %t, %v; want it deleted, and no export with it", gone, err)
	}
}
