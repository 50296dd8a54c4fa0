package blueprint_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// numbers are those of the blueprint's revisions that are stored.
func (s *setup) numbers(t *testing.T) []int64 {
	t.Helper()
	revisions, err := s.revisions.List(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	var numbers []int64
	for _, revision := range revisions {
		numbers = append(numbers, revision.Spec.Revision)
	}
	return numbers
}

func TestEachAcceptedChangeIsARevision(t *testing.T) {
	s := start(t)
	if created := s.create(t, sized); created.Status.Revision != 1 {
		t.Errorf("the first revision is %d", created.Status.Revision)
	}
	for range 2 {
		if err := s.ensure(t); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.edit(t, false, `"${schema.spec.size}"`, `"${schema.spec.size + '!'}"`); err != nil {
		t.Fatal(err)
	}
	if _, err := s.edit(t, false); err != nil { // back
		t.Fatal(err)
	}
	s.kinds.are(planes{news: "new", values: "string"}) // the same type, said by another schema
	if err := s.ensure(t); err != nil {
		t.Fatal(err)
	}
	if got, want := s.numbers(t), []int64{1, 2, 3, 4}; !slices.Equal(got, want) || s.get(t).Status.Revision != 4 {
		t.Errorf("revisions %v, want %v; status says %d", got, want, s.get(t).Status.Revision)
	}
}

// TestADataDirectoryWithoutRevisionsOpens has what an earlier release stored: a blueprint that is published, and an instance
// that names no revision.
func TestADataDirectoryWithoutRevisionsOpens(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	before := s.served(t).SpecHash
	instances := s.addInstance(t)
	if err := s.revisions.DeleteAll(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	s.renew()
	if err := s.ensure(t); err != nil {
		t.Fatal(err)
	}
	if got := s.served(t); got.Revision != 1 || got.SpecHash != before {
		t.Errorf("revision %d of %s is served, want the first of %s", got.Revision, got.SpecHash, before)
	}
	stored, err := instances.List(t.Context())
	if err != nil || len(stored) != 1 {
		t.Fatalf("%v, %v", stored, err)
	}
	served, _ := s.catalog.Lookup(export)
	if choice, err := served.Programs.For(t.Context(), &stored[0], false); err != nil || choice.Program != served.Program {
		t.Errorf("the instance is composed with %+v, %v", choice.Program, err)
	}
}

func TestRevisionsThatNobodyUsesAreKeptForHistory(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	for i := range 17 {
		if _, err := s.edit(t, false, `"${schema.spec.size}"`, fmt.Sprintf(`"${schema.spec.size + '%d'}"`, i)); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.numbers(t); len(got) != footprint.KeptRevisions || got[0] != 5 || got[13] != 18 {
		t.Errorf("revisions %v, want the newest and thirteen before it", got)
	}

	// Those that are about to be deleted can't be chosen any more.
	served, _ := s.catalog.Lookup(export)
	for choice, want := range map[string]bool{"7": false, "8": true, "18": true, "latest": true, "19": false} {
		instance := &unstructured.Unstructured{}
		instance.SetAnnotations(map[string]string{v1alpha1.AnnotationGraphRevision: choice})
		if problem, err := served.Programs.CheckChoice(t.Context(), instance); err != nil || (problem == "") != want {
			t.Errorf("the choice of %s: %q, %v", choice, problem, err)
		}
	}
	if gone, err := s.delete(); err != nil || !gone {
		t.Fatalf("gone %v, %v", gone, err)
	}
	if got := s.numbers(t); len(got) != 0 {
		t.Errorf("revisions %v of a blueprint that is gone", got)
	}
}

func TestAnInstanceKeepsItsRevisionUntilAClaimIsAccepted(t *testing.T) {
	s := start(t)
	s.claimed = []v1alpha1.PermissionClaim{{Resource: "configmaps", Verbs: []string{"*"}}}
	s.create(t, sized)
	instances := s.addInstance(t)
	stored, err := instances.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	old := stored[0].DeepCopy()
	_ = unstructured.SetNestedField(old.Object, int64(1), "status", "composition", "graphRevision")
	if old, err = instances.Record(t.Context(), &stored[0], old); err != nil {
		t.Fatal(err)
	}

	secrets := v1alpha1.PermissionClaim{Resource: "secrets", Verbs: []string{"*"}}
	s.holders.lacking = []v1alpha1.PermissionClaim{secrets}
	s.claimed = append(s.claimed, secrets)
	warned, err := s.edit(t, false, `"${schema.spec.size}"`, `"${schema.spec.size + '!'}"`)
	if err != nil || len(warned) != 1 {
		t.Errorf("%v; the provider is warned of %v, want of the consumers who have to accept", err, warned)
	}
	served, _ := s.catalog.Lookup(export)
	for name, test := range map[string]struct {
		lacking []v1alpha1.PermissionClaim
		want    int64
	}{"not accepted": {s.holders.lacking, 1}, "accepted": {nil, 2}} {
		s.holders.lacking = test.lacking
		choice, err := served.Programs.For(t.Context(), old, true)
		if err != nil || choice.Program.Revision != test.want || len(choice.Unaccepted) != len(test.lacking) {
			t.Errorf("%s: revision %d, %v missing, %v; want %d", name, choice.Program.Revision, choice.Unaccepted, err, test.want)
		}
	}
}

// TestTheExportClaimsWhatIsInUse drops the only resource of a kind. Its children are still to be deleted.
func TestAFieldThatTheInstancesRevisionDoesNotKnowGivesAWarning(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	instances := s.addInstance(t)
	stored, err := instances.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	old := stored[0].DeepCopy()
	_ = unstructured.SetNestedField(old.Object, int64(1), "status", "composition", "graphRevision")
	if old, err = instances.Record(t.Context(), &stored[0], old); err != nil {
		t.Fatal(err)
	}
	s.claimed = []v1alpha1.PermissionClaim{{Resource: "secrets", Verbs: []string{"*"}}}
	s.holders.lacking = s.claimed
	if _, err := s.edit(t, false, "size: string", "size: string, color: string"); err != nil {
		t.Fatal(err)
	}

	served, _ := s.catalog.Lookup(export)
	ctx := genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), "consumer1"), "default")
	for want, field := range []string{"size", "color"} { // as many warnings
		var warned warnings
		changed := old.DeepCopy()
		_ = unstructured.SetNestedField(changed.Object, "red", "spec", field)
		updated, _, err := served.Storage["widgets"].(rest.Updater).Update(warning.WithWarningRecorder(ctx, &warned), old.GetName(),
			rest.DefaultUpdatedObjectInfo(changed), nil, nil, false, &metav1.UpdateOptions{})
		if err != nil || len(warned) != want || want > 0 && !strings.Contains(warned[0], "revision 1, which does not know spec."+field) {
			t.Fatalf("%s: %v, warned of %q, want %d warnings", field, err, warned, want)
		}
		old = registry.AsObject(updated)
	}
}

func TestTheExportClaimsWhatIsInUse(t *testing.T) {
	s := start(t)
	configMaps := v1alpha1.PermissionClaim{Resource: "configmaps", Verbs: []string{"*"}}
	s.claimed = []v1alpha1.PermissionClaim{configMaps}
	s.create(t, sized)
	instances := s.addInstance(t)
	record := func(revision int64, rows ...any) {
		t.Helper()
		stored, err := instances.List(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		next := stored[0].DeepCopy()
		_ = unstructured.SetNestedField(next.Object, revision, "status", "composition", "graphRevision")
		_ = unstructured.SetNestedSlice(next.Object, rows, "status", "composition", "resources")
		if _, err := instances.Record(t.Context(), &stored[0], next); err != nil {
			t.Fatal(err)
		}
	}
	child := map[string]any{
		"id": "config", "target": "consumer", "apiVersion": "v1", "kind": "ConfigMap", "resource": "configmaps", "name": "a", "state": "Ready",
	}
	record(1, child)
	s.claimed = nil
	if _, err := s.edit(t, false, sized[len(widgets):], "\n  resources: []\n"); err != nil {
		t.Fatal(err)
	}
	claims := func() bool {
		return slices.ContainsFunc(s.publisher.claims, func(claim v1alpha1.PermissionClaim) bool { return claim.Resource == "configmaps" })
	}
	if !claims() {
		t.Error("the claim is gone while an instance has the revision that needs it")
	}
	record(2, child)
	if err := s.ensure(t); err != nil || !claims() {
		t.Errorf("the claim is gone while an inventory lists a child: %v", err)
	}
	record(2)
	if err := s.ensure(t); err != nil || claims() {
		t.Errorf("the claim stays although nothing needs it: %v", err)
	}
}

func TestABlueprintSaysWhichInstancesHaveFailed(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	instances := s.addInstance(t)
	s.addInstance(t)
	stored, err := instances.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	failed := stored[0].DeepCopy()
	_ = unstructured.SetNestedField(failed.Object, string(v1alpha1.SummaryError), "status", "state")
	if _, err := instances.Record(t.Context(), &stored[0], failed); err != nil {
		t.Fatal(err)
	}
	if err := s.ensure(t); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("1 of 2 instances have failed, for example default/%s in workspace consumer1: ", stored[0].GetName())
	if got := s.condition(t, v1alpha1.ConditionInstancesHealthy); got.Status != metav1.ConditionFalse || got.Message != want {
		t.Errorf("%+v, want %q", got, want)
	}
}

func TestNamesOfRevisionsFitIntoAName(t *testing.T) {
	long := string(slices.Repeat([]byte("a"), 253))
	if name := engine.RevisionName(long, 12); len(name) > 253 || name == engine.RevisionName(long[:252]+"b", 12) {
		t.Errorf("%q", name)
	}
}
