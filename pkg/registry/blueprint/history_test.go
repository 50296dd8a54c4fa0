package blueprint_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
)

func (s *setup) mustEdit(t *testing.T, replace ...string) {
	t.Helper()
	if _, err := s.edit(t, false, replace...); err != nil {
		t.Fatal(err)
	}
}

func (s *setup) mustRestart(t *testing.T) {
	t.Helper()
	s.renew()
	if err := s.ensure(t); err != nil {
		t.Fatal(err)
	}
}

func TestRevisionsCarryOnWhatAllowDataLossNamed(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	want := func(when string, allowed map[string]int64) {
		t.Helper()
		if got := s.served(t).AllowDataLoss; !maps.Equal(got, allowed) {
			t.Errorf("%s: %v, want %v", when, got, allowed)
		}
	}
	s.mustEdit(t, "id: config", "id: second", "{name: widgets}", `{name: widgets, annotations: {`+v1alpha1.AnnotationAllowDataLoss+`: "unknown, config"}}`)
	want("when it is named", map[string]int64{"config": 2})
	s.mustEdit(t, "id: config", "id: third")
	want("in the next revision", map[string]int64{"config": 2})
	s.mustRestart(t)
	want("after a restart", map[string]int64{"config": 2})
	for i := range 15 {
		s.mustEdit(t, "id: config", fmt.Sprintf("id: later%d", i))
	}
	want("when no revision has the resource", nil)
}

func TestTheFirstIDOutlastsARestart(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.mustEdit(t, "id: config", "id: second\n    previousId: config")
	s.mustEdit(t, "id: config", "id: second")
	s.mustRestart(t)
	if got := s.served(t).FirstIDs.Of("second"); got != "config" {
		t.Errorf("names are made from %q", got)
	}
}

func TestLowerLimitsOnlyRejectNewGraphs(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.limits = budget.Limits{budget.ExpressionBytes: 1, budget.BlueprintBytes: 1}
	s.mustRestart(t)
	s.kinds.are(planes{news: "new", values: "string"})
	if err := s.ensure(t); err != nil || s.served(t).Revision != 2 {
		t.Errorf("a changed kind makes no revision: %v", err)
	}
	s.mustEdit(t, "{name: widgets}", "{name: widgets, labels: {a: b}}")
	if _, err := s.edit(t, false, "id: config", "id: other"); !apierrors.IsRequestEntityTooLargeError(err) {
		t.Errorf("another graph: %v, want 413", err)
	}
}

// withStatus stores a new instance with a composition.
func (s *setup) withStatus(t *testing.T, composition map[string]any) {
	t.Helper()
	instances := s.addInstance(t)
	stored, err := instances.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	next := stored[0].DeepCopy()
	next.Object["status"] = map[string]any{"composition": composition}
	if _, err := instances.Record(t.Context(), &stored[0], next); err != nil {
		t.Fatal(err)
	}
}

func TestAnEditOfAPausedBlueprintIsComparedWithWhatIsServed(t *testing.T) {
	s := start(t)
	const holding, paused = "id: config\n    holdsData: true", `{name: widgets, annotations: {` + v1alpha1.AnnotationPaused + `: "true"}}`
	s.create(t, strings.Replace(sized, "id: config", holding, 1))
	s.mustEdit(t, "id: config", holding, "{name: a}", "{name: b}", "{name: widgets}", paused)
	s.withStatus(t, map[string]any{"graphRevision": int64(1), "resources": []any{map[string]any{
		"id": "config", "target": "consumer", "apiVersion": "v1", "kind": "ConfigMap", "resource": "configmaps", "name": "a", "uid": "1", "state": "Ready",
	}}})
	if _, err := s.edit(t, false, "id: config", holding, "{name: a}", "{name: b}"); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "deletes the data") {
		t.Errorf("the end of the pause: %v, want 422", err)
	}
}

func TestUsersAreFoundIfTheirBlueprintDoesNotLoad(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.withStatus(t, map[string]any{"graphRevision": int64(1), "references": []any{map[string]any{
		"id": "read", "target": "consumer", "apiVersion": "example.org/v1", "kind": "Widget", "resource": "widgets", "namespace": "default", "name": "used", "state": "Ready",
	}}})
	compiled, err := s.main.Compiler.Compile(t.Context(), provider, s.get(t))
	if err != nil {
		t.Fatal(err)
	}
	compiled.Program.SpecHash = "another"
	_, err = s.revisions.Add(t.Context(), key, typed(t, object(t, strings.Replace(sized, "schema.spec.size", "gone()", 1))).Spec, compiled, nil)
	s.renew()
	if err := errors.Join(err, s.reconciler.Load(t.Context(), key)); err != nil || !s.catalog.Loading(export) {
		t.Fatalf("%v, or the revision compiles", err)
	}
	s.catalog.MarkSynced()
	usersIn := func(cluster string) []protection.User {
		used := &unstructured.Unstructured{}
		used.SetNamespace("default")
		used.SetName("used")
		v1alpha1.Annotate(used, v1alpha1.AnnotationCluster, cluster)
		users, err := protection.StoredUsers(t.Context(), s.catalog.Instances(), export, used)
		if err != nil {
			t.Fatal(err)
		}
		return users
	}
	if own, other := usersIn("consumer1"), usersIn("consumer2"); len(own) != 1 || len(other) != 0 {
		t.Errorf("users are %v, and in another workspace %v", own, other)
	}
}
