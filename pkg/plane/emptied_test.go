package plane_test

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/test/poll"
)

func TestTheLastFieldOfAnObjectCanBeDropped(t *testing.T) {
	set, _, ns := workspaces(t)
	p, widgets := planeFor(t, set, v1alpha1.TargetConsumer), schema.GroupVersionResource{Group: "emptied.example.org", Version: "v1", Resource: "widgets"}
	createWidgetKind(t, widgets.Group)
	widget := func(spec map[string]any) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": widgets.GroupVersion().String(), "kind": "Widget", "metadata": map[string]any{"name": "a", "namespace": ns}, "spec": spec,
		}}
	}
	var live *unstructured.Unstructured
	poll.Within(time.Minute).Succeeds(t, func() (err error) {
		live, err = p.Create(t.Context(), widgets, widget(map[string]any{"a": map[string]any{"value": int64(1)}}), write)
		return err
	})
	for _, spec := range []map[string]any{{"a": map[string]any{}}, {"size": int64(1)}, {}} {
		for _, options := range []plane.WriteOptions{{FieldManager: manager, DryRun: true}, write} {
			answer, err := p.Apply(t.Context(), widgets, widget(spec), live, options)
			if err != nil || fmt.Sprint(answer.Object["spec"]) != fmt.Sprint(spec) {
				t.Fatalf("%v, %+v: got %v, %v", spec, options, answer, err)
			}
			if !options.DryRun {
				live = answer
			}
		}
	}
}
