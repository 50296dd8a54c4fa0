package compose

import (
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

func TestAMoveGeneratesNoNewPasswordWhileThePreviousHostCannotBeRead(t *testing.T) {
	row := v1alpha1.ComposedResource{Target: v1alpha1.TargetHost, APIVersion: "v1", Resource: "secrets", Name: "login", UID: "old", HoldsData: v1alpha1.DataHeld}
	w := &writer{scope: &scope{
		composer: New(new(plane.Set), nil),
		request:  Request{Program: &engine.Program{}, Instance: &unstructured.Unstructured{}},
		move:     &v1alpha1.Move{From: "missing", Resources: []v1alpha1.ComposedResource{row}},
	}}
	node := &engine.NodePlan{Node: &engine.Node{Generated: []engine.GeneratedKey{{}}}}
	if got := w.withMovedValues(t.Context(), attempt{node: node, child: engine.Child{Key: row.Key()}}); !errors.Is(got.err, plane.ErrNotReachable) {
		t.Errorf("got %v, want %v", got.err, plane.ErrNotReachable)
	}
}
