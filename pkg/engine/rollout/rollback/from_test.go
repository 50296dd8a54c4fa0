package rollback_test

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
)

func TestTakenFieldsStayInTheAPIAndAreHiddenFromResources(t *testing.T) {
	now := compile(t, passingOn(t, schemaOf(t, "from: {resource: thing, spec: [o.a, o.b]}")))
	target := schemaOf(t, "from: {resource: thing, spec: [o.a]}")
	next := rollback.Schema(now.Schema, target, nil)
	if again := rollback.Schema(next, target, nil); engine.HashOf(again) != engine.HashOf(next) {
		t.Errorf("the same rollback changes %+v to %+v", next, again)
	}
	after := compile(t, passingOn(t, next))
	if errs := breaks(now, after); len(errs) > 0 {
		t.Fatal(errs)
	}
	instance := parse[*unstructured.Unstructured](t, "{apiVersion: kro.run/v1, kind: Topic, metadata: {name: a, namespace: b}, spec: {o: {a: p, b: q}}}")
	evaluation, err := after.Graph.Start(instance)
	if err != nil {
		t.Fatal(err)
	}
	children, err := evaluation.Desired("thing")
	if err != nil {
		t.Fatal(err)
	}
	if got, _, _ := unstructured.NestedMap(children[0].Object, "spec", "o"); fmt.Sprint(got) != "map[a:p]" {
		t.Errorf("the child gets %v", got)
	}
}

func TestTakenStatusStaysDeclared(t *testing.T) {
	next := rollback.Schema(schemaOf(t, "from: {resource: thing, status: [a, 'l[*].b', conditions]}"), schemaOf(t, "from: {resource: thing, status: [a]}"), nil)
	if got := fmt.Sprint(next.Kept.Status); got != "[{[l b]}]" {
		t.Errorf("kept: %s", got)
	}
}

func TestTheSameChoiceKeepsTheChecksumOfThePresentKind(t *testing.T) {
	current := schemaOf(t, "from: {resource: thing, spec: [o], except: [spec.o.b], checksum: new}")
	if next := rollback.Schema(current, schemaOf(t, "from: {resource: thing, spec: [o], checksum: old}"), nil); engine.HashOf(next) != engine.HashOf(current) {
		t.Errorf("got %+v", next)
	}
}
