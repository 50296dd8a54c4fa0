package blueprint_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// functions are the names of the provider's Functions.
type functions []string

func (f *functions) Exists(_ context.Context, key v1alpha1.FunctionKey) (bool, error) {
	return key.Cluster == provider && slices.Contains(*f, key.Name), nil
}

func (f *functions) Names(context.Context, logicalcluster.Name) ([]string, error) { return *f, nil }

const piped = widgets + `
  pipeline:
    steps: [{name: first, function: one}, {name: second, function: two}]
  resources:
  - {id: config, holdsData: true, produced: {apiVersion: v1, kind: ConfigMap}}
`

func TestOnlyANewRevisionNeedsItsFunctions(t *testing.T) {
	s := start(t)
	s.functions = functions{"one"}
	_, err := s.tryCreate(t, piped)
	if found := causes(err); !apierrors.IsInvalid(err) || len(found) != 1 || found[0].Field != "spec.pipeline.steps[1].function" ||
		!strings.HasSuffix(found[0].Message, "it has one") {
		t.Fatalf("a blueprint with a missing Function: %v", err)
	}
	s.functions = functions{"one", "two"}
	s.create(t, piped)

	s.functions = nil
	s.renew()
	err = s.ensure(t)
	if served, ok := s.catalog.Lookup(export); err != nil || !ok || served.TeardownOnly {
		t.Errorf("it is not served after a restart: %v", err)
	}
}

// startWithProducedData has an instance whose produced child holds data.
func startWithProducedData(t *testing.T) *setup {
	t.Helper()
	s := start(t)
	s.functions = functions{"one", "two", "three"}
	s.create(t, piped)
	s.addProducedData(t)
	return s
}

func (s *setup) addProducedData(t *testing.T) {
	t.Helper()
	instances := s.addInstance(t)
	stored, err := instances.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i := range stored {
		next := stored[i].DeepCopy()
		_ = unstructured.SetNestedMap(next.Object, map[string]any{"graphRevision": int64(1), "resources": []any{map[string]any{
			"id": "config", "key": "a", "target": "consumer", "apiVersion": "v1", "kind": "ConfigMap", "resource": "configmaps", "name": "a", "uid": "1", "state": "Ready",
		}}}, "status", "composition")
		if _, err := instances.Record(t.Context(), &stored[i], next); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnOutageIsNotTakenForALossOfData(t *testing.T) {
	t.Parallel()
	down := &engine.UnavailableError{Message: "no connection"}
	for name, fail := range map[string]func(*previews){
		"down": func(p *previews) { p.plan.PipelineError = &engine.ExpressionError{Message: down.Error(), Cause: down} },
		"slow": func(p *previews) { p.hangs = 1 },
		"only in time for one instance": func(p *previews) {
			kept := v1alpha1.ObjectKey{Target: v1alpha1.TargetConsumer, GroupResource: schema.GroupResource{Resource: "configmaps"}, Name: "a"}
			p.hangs, p.plan.Nodes = 2, []engine.NodePlan{{Node: &engine.Node{ID: "config", Target: kept.Target}, Children: []engine.Child{{Key: kept}}}}
		},
	} {
		for request, isPlan := range map[string]bool{"plan": true, "apply": false} {
			t.Run(name+"/"+request, func(t *testing.T) {
				t.Parallel()
				s := startWithProducedData(t)
				s.addProducedData(t)
				fail(&s.previews)
				var dryRun []string
				if isPlan {
					s.ctx, dryRun = registry.AskingForChanges(s.ctx), []string{metav1.DryRunAll}
				}
				err := s.apply(t, strings.Replace(piped, "function: two", "function: three", 1), dryRun...)
				mayBeTooMany := s.previews.hangs > 1
				if !apierrors.IsServiceUnavailable(err) || !strings.Contains(err.Error(), "try again") || strings.Contains(err.Error(), "annotation") != mayBeTooMany {
					t.Fatalf("the edit: %v", err)
				}
				if !mayBeTooMany {
					return
				}
				for _, part := range []string{"1 of 2 instances", `add "config" to the blueprint's annotation ` + v1alpha1.AnnotationAllowDataLoss, "lets krop delete"} {
					if !strings.Contains(err.Error(), part) {
						t.Errorf("%q lacks %q", err, part)
					}
				}
			})
		}
	}
}

func TestAnEditWhosePipelineAnswersNothingSaysWhyItsDataIsAtRisk(t *testing.T) {
	s := startWithProducedData(t)
	s.previews.plan.PipelineError = &engine.ExpressionError{Message: engine.ErrEmptyAnswer.Error(), Cause: engine.ErrEmptyAnswer}
	_, err := s.edit(t, false, sized, strings.Replace(piped, "function: two", "function: three", 1))
	if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "may delete the data") || !strings.Contains(err.Error(), engine.ErrEmptyAnswer.Error()) {
		t.Errorf("the edit: %v", err)
	}
}

func TestABlueprintSaysThatItsInstancesWaitForAFunction(t *testing.T) {
	s := start(t)
	s.functions = functions{"one", "two"}
	s.create(t, piped)
	instances := s.addInstance(t)
	stored, err := instances.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	next := stored[0].DeepCopy()
	_ = unstructured.SetNestedMap(next.Object, map[string]any{"state": "ERROR", "composition": map[string]any{"graphRevision": int64(1), "resources": []any{
		map[string]any{"id": "config", "target": "consumer", "state": "Failed", "reason": v1alpha1.ReasonFunctionUnavailable},
	}}}, "status")
	if _, err := instances.Record(t.Context(), &stored[0], next); err != nil {
		t.Fatal(err)
	}
	if err := s.reconciler.RollOut(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	if got := s.condition(t, v1alpha1.ConditionInstancesHealthy); got.Reason != v1alpha1.ReasonFunctionUnavailable {
		t.Errorf("got %+v", got)
	}
}
