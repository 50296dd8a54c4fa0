package blueprint_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// previews answers as for instances whose only child would be changed. From the answer numbered hangs on, it doesn't answer in time.
type previews struct {
	asked atomic.Int32
	hangs int32
	last  atomic.Pointer[unstructured.Unstructured] // instance that was planned
	plan  engine.Plan
	after *unstructured.Unstructured // the instance of each result
}

func (p *previews) Preflight(ctx context.Context, request compose.Request) (*compose.Result, error) {
	p.last.Store(request.Instance)
	if number := p.asked.Add(1); p.hangs > 0 && number >= p.hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	plan := p.plan // a plan belongs to one caller, and instances are previewed side by side
	if failure := plan.PipelineError; failure != nil {
		return &compose.Result{Plan: &plan}, failure
	}
	change := v1alpha1.ChildChange{ID: "a", Target: v1alpha1.TargetHost, Kind: "ConfigMap", Action: v1alpha1.ActionUpdate}
	return &compose.Result{Instance: p.after, Plan: &plan, Changes: &v1alpha1.Changes{Children: []v1alpha1.ChildChange{change}}}, nil
}

// addField adds a field to the schema of the stored blueprint.
func (s *setup) addField(ctx context.Context, t *testing.T, options *metav1.UpdateOptions) (*unstructured.Unstructured, warnings) {
	t.Helper()
	edited, heard := s.stored(t).DeepCopy(), warnings{}
	_ = unstructured.SetNestedField(edited.Object, "integer", "spec", "schema", "spec", "count")
	answer, _, err := s.main.Update(warning.WithWarningRecorder(ctx, &heard), "widgets", rest.DefaultUpdatedObjectInfo(edited), nil, nil, false, options)
	if err != nil {
		t.Fatal(err)
	}
	return registry.AsObject(answer), heard
}

func TestADryRunFindsInstancesThatWouldShareAnObject(t *testing.T) {
	s := start(t)
	s.create(t, widgets)
	s.addInstance(t)
	s.addInstance(t)
	s.previews.plan.Nodes = []engine.NodePlan{{
		Node:     &engine.Node{ID: "a", Target: v1alpha1.TargetHost, Naming: v1alpha1.Naming{Exact: true}},
		Children: []engine.Child{{Key: v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, Namespace: "default", Name: "shared"}}},
	}}
	_, heard := s.addField(s.ctx, t, &metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
	if text := strings.Join(heard, "\n"); !strings.Contains(text, "1 instance can't get the new revision") || !strings.Contains(text, "shared is also a child of default/widget-") {
		t.Errorf("warnings: %q", heard)
	}
}

func TestOnlyDryRunsPlanInstancesWithoutData(t *testing.T) {
	s := start(t)
	s.create(t, widgets)
	s.addInstance(t)
	s.addInstance(t)
	dryRun := &metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}}
	if _, heard := s.addField(s.ctx, t, dryRun); !slices.Equal(heard, warnings{
		"this change affects 2 of 2 instances in 1 workspace", "objects on the host plane: 2 to change",
	}) {
		t.Errorf("warnings: %q", heard)
	}
	answer, heard := s.addField(registry.AskingForChanges(s.ctx), t, dryRun)
	if changes, found, _ := unstructured.NestedMap(answer.Object, "status", "changes"); !found || changes["affected"] != int64(2) || len(heard) > 0 {
		t.Errorf("changes: %v, warnings: %q", changes, heard)
	}
	asked := s.previews.asked.Load()
	answer, _ = s.addField(s.ctx, t, &metav1.UpdateOptions{})
	if now := s.previews.asked.Load(); now != asked {
		t.Errorf("a write has planned %d instances that can't lose data", now-asked)
	}
	if _, found, _ := unstructured.NestedMap(answer.Object, "status", "changes"); found {
		t.Error("changes are stored")
	}
	if _, _, err := s.main.Update(registry.AskingForChanges(s.ctx), "widgets", rest.DefaultUpdatedObjectInfo(answer), nil, nil, false, &metav1.UpdateOptions{}); !apierrors.IsBadRequest(err) {
		t.Errorf("a write that asks for changes: %v, want BadRequest", err)
	}
}

func TestInstancesArePlannedInTheVersionThatTheyWouldHave(t *testing.T) {
	s := start(t)
	s.create(t, widgetsV1alpha1)
	s.addWidget(t, "v1alpha1", map[string]any{"size": int64(3)})
	if err := s.apply(t, widgetsV1beta1, metav1.DryRunAll); err != nil {
		t.Fatal(err)
	}
	planned := s.previews.last.Load()
	if width, _, _ := unstructured.NestedInt64(planned.Object, "spec", "size", "width"); width != 3 || planned.GetAPIVersion() != "example.org/v1beta1" {
		t.Errorf("planned %v", planned.Object)
	}
}

// TestADryRunEndsWhenItsTimeIsUp takes as long as krop looks at instances.
func TestADryRunEndsWhenItsTimeIsUp(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.create(t, widgets)
	for range 3 {
		s.addInstance(t)
	}
	s.previews.hangs = 2
	_, heard := s.addField(s.ctx, t, &metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
	if len(heard) == 0 || !strings.HasPrefix(heard[0], "this change affects 1 of 3 instances in 1 workspace; krop had time to look at 1 ") {
		t.Errorf("warnings: %q", heard)
	}
}

func TestLimitsMakeNoRevision(t *testing.T) {
	s := start(t)
	s.create(t, widgets)
	limited := s.stored(t).DeepCopy()
	_ = unstructured.SetNestedField(limited.Object, int64(3), "spec", "limits", "instances")
	if _, _, err := s.main.Update(s.ctx, "widgets", rest.DefaultUpdatedObjectInfo(limited), nil, nil, false, &metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	if limits := s.catalog.Settings(export).Limits; limits == nil || *limits.Instances != 3 {
		t.Errorf("limits: %+v", limits)
	}
	if err := s.ensure(t); err != nil || s.get(t).Status.Revision != 1 {
		t.Errorf("revision %d, %v", s.get(t).Status.Revision, err)
	}
}

// TestARepairingEditDoesNotDeleteDataEither is of a blueprint that krop can't compile after a restart.
func TestARepairingEditDoesNotDeleteDataEither(t *testing.T) {
	s := start(t)
	holding := strings.Replace(sized, "- id: config", "- id: config\n    holdsData: true", 1)
	s.create(t, holding)
	instances := s.addInstance(t)
	stored, err := instances.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	next := stored[0].DeepCopy()
	_ = unstructured.SetNestedSlice(next.Object, []any{map[string]any{
		"id": "config", "target": "consumer", "apiVersion": "v1", "kind": "ConfigMap", "resource": "configmaps", "name": "a", "uid": "1", "state": "Ready",
	}}, "status", "composition", "resources")
	if _, err := instances.Record(t.Context(), &stored[0], next); err != nil {
		t.Fatal(err)
	}
	if err := s.revisions.DeleteAll(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	s.kinds.are(planes{gone: true})
	s.renew()
	if err := s.ensure(t); !apierrors.IsInvalid(err) {
		t.Fatalf("the blueprint compiles: %v", err)
	}
	if _, err := s.edit(t, false, sized[len(widgets):], "\n  resources: []\n"); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "deletes the data of 1 instance") {
		t.Errorf("an edit that deletes data: %v", err)
	}
}

func TestADryRunNamesStatusFieldsThatWouldGo(t *testing.T) {
	s := start(t)
	s.create(t, strings.Replace(widgets, "{size: string}", `{size: string}, status: {endpoint: "${schema.spec.size}", port: "${size(schema.spec.size)}"}`, 1))
	instances := s.addInstance(t)
	stored, err := instances.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	next := stored[0].DeepCopy()
	next.Object["status"] = map[string]any{"state": "IN_PROGRESS", "blockedBy": "a", "endpoint": "db:5432", "port": int64(5432)}
	if _, err := instances.Record(t.Context(), &stored[0], next); err != nil {
		t.Fatal(err)
	}
	s.previews.after = &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"state": "ACTIVE", "port": int64(1)}}}
	_, heard := s.addField(s.ctx, t, &metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
	if last := heard[len(heard)-1]; !strings.HasPrefix(last, "fields of status") || !strings.HasSuffix(last, ": endpoint") {
		t.Errorf("warnings: %q", heard)
	}
}
