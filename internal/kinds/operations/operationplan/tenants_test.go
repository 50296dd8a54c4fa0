package operationplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func namespaceOf(provider, consumer logicalcluster.Name) string {
	return engine.Isolation{Provider: provider, Consumer: consumer}.Namespace("a")
}

// outcome describes the write for one object, or its error.
func outcome(t *testing.T, r *Run, returned string) string {
	t.Helper()
	planned, err := plan(t, r, returned)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %s/%s.", planned[0].Write.Action, planned[0].Object.GetNamespace(), planned[0].Object.GetName())
}

func TestARunReadsNothingOfOtherTenantsOnAHost(t *testing.T) {
	r := newRun(t, forAll, "")
	read := parse[v1alpha1.OperationRead](t, "CM, target: host")
	for metadata, want := range map[string]int{
		"namespace: shared": 1,
		"namespace: " + namespaceOf("provider", "alpha"):         1,
		"namespace: " + namespaceOf("provider", "beta"):          0,
		"namespace: " + namespaceOf("other", "alpha"):            0,
		"labels: {" + v1alpha1.LabelProviderCluster + ": other}": 0,
	} {
		r.Source = objects{parse[unstructured.Unstructured](t, "CM, metadata: {"+metadata+"}")}
		if found, err := r.Read(t.Context(), *read); err != nil || len(found) != want {
			t.Errorf("%s: got %d objects and %v, want %d", metadata, len(found), err, want)
		}
	}
}

func TestARunReadsOnlyTheChildThatItsInstanceHasCreated(t *testing.T) {
	r := newRun(t, forAll, "")
	for uid, want := range map[types.UID]int{"its": 1, "an earlier one": 0, "": 0} {
		r.Composition.Resources = []v1alpha1.ComposedResource{
			{ID: "site", Target: v1alpha1.TargetProvider, APIVersion: "v1", Resource: "configmaps", Namespace: "a", Name: "site", UID: uid},
		}
		if found, err := r.Read(t.Context(), *parse[v1alpha1.OperationRead](t, "CM, child: site")); err != nil || len(found) != want {
			t.Errorf("with the UID %q: got %d objects and %v, want %d", uid, len(found), err, want)
		}
	}
}

func TestARunWritesOnlyToItsOwnPlaces(t *testing.T) {
	own, foreign := namespaceOf("provider", "alpha"), namespaceOf("provider", "beta")
	const namespace, database, onHost = "apiVersion: v1, kind: Namespace", "apiVersion: v1, kind: Database", "target: host, exactNames: true"
	for _, c := range []struct{ kind, write, metadata, want string }{
		{"CM", onHost, "name: b, namespace: " + foreign, "Create " + own + "/b."},
		{"CM", onHost + ", namespace: " + foreign, "name: b", "belongs to another consumer"},
		{namespace, onHost, "name: " + own, "Create"},
		{namespace, onHost, "name: " + foreign, "belongs to another consumer"},
		{"CM", "target: provider", "name: b", "Create a/b-"},
		{database, "target: consumer", "name: db", "Patch a/db."},
		{database, "target: consumer", "name: other", "only write its own instance"},
		{database, "target: consumer", "name: db, namespace: b", "only write its own instance"},
	} {
		r := newRun(t, forAll+"writes: [{"+c.kind+", "+c.write+"}]", "")
		r.Program.Isolates = true
		if got := outcome(t, r, c.kind+", metadata: {"+c.metadata+"}"); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// Admission has checked the author's rights only for the kinds in spec.writes.
func TestARunWritesNoKindThatItHasNotDeclared(t *testing.T) {
	if got := outcome(t, newRun(t, "writes: [{CM, namespace: a}]", ""), "apiVersion: v1, kind: Secret"); !strings.Contains(got, "has no entry") {
		t.Error(got)
	}
}

func TestARunForAnUnplacedInstanceDoesNotUseTheAdministratorsHost(t *testing.T) {
	r := newRun(t, forAll+"writes: [{CM, target: host}]", "")
	r.Program.Hosts = []string{"eu"}
	if got := outcome(t, r, "CM"); !strings.Contains(got, "on no host yet") {
		t.Error(got)
	}
}

func TestAFunctionCannotMarkAnObjectAsAnotherTenants(t *testing.T) {
	marks := fmt.Sprintf("{mine: kept, %s: other, %s: other, %s: other, %sa: other}",
		v1alpha1.LabelProviderCluster, v1alpha1.LabelConsumerCluster, v1alpha1.AnnotationCluster, v1alpha1.LabelPrefixClaims)
	planned, err := plan(t, newRun(t, forAll+"writes: [{CM, target: host}]", ""), "CM, metadata: {labels: "+marks+", annotations: "+marks+"}")
	if err != nil {
		t.Fatal(err)
	}
	object := planned[0].Object
	want := map[string]string{
		"mine": "kept", v1alpha1.LabelProviderCluster: "provider", v1alpha1.LabelConsumerCluster: "alpha", v1alpha1.LabelOperation: "op", v1alpha1.LabelRun: "run",
	}
	if !maps.Equal(object.GetLabels(), want) || slices.Contains(slices.Collect(maps.Values(object.GetAnnotations())), "other") {
		t.Errorf("got %v and %v", object.GetLabels(), object.GetAnnotations())
	}
}

func TestARunReadsTheChildOfARenamedResource(t *testing.T) {
	for _, ids := range [][2]string{{"site", "page"}, {"page", "site"}} {
		r := newRun(t, forAll, "")
		r.Program.FirstIDs = map[string]string{"page": "site"}
		r.Composition.Resources = []v1alpha1.ComposedResource{
			{ID: ids[0], Target: v1alpha1.TargetProvider, APIVersion: "v1", Resource: "configmaps", Namespace: "a", Name: "site", UID: "its"},
		}
		if found, err := r.Read(t.Context(), *parse[v1alpha1.OperationRead](t, "CM, child: "+ids[1])); err != nil || len(found) != 1 {
			t.Errorf("the row has %q, the Operation %q: got %v, %v", ids[0], ids[1], found, err)
		}
	}
}
