package blueprint_test

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// databases has data that waits for its server.
const databases = widgets + `
  resources:
  - id: server
    readyWhen: ["${server.data.up == 'yes'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.size}"}, data: {image: good}}
  - id: db
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${server.metadata.name}-db"}, data: {of: "${server.data.image}"}}
`

// addDatabases stores instances whose data exists, and returns the last one.
func (s *setup) addDatabases(t *testing.T, count int, composition v1alpha1.Composition) (stored *unstructured.Unstructured) {
	t.Helper()
	served, _ := s.catalog.Lookup(export)
	composition.Resources = []v1alpha1.ComposedResource{{
		ID: "db", Target: v1alpha1.TargetConsumer, APIVersion: "v1", Kind: "ConfigMap", Resource: "configmaps",
		Namespace: "default", Name: "s-db", UID: "1", State: v1alpha1.StatePending,
	}}
	for i := range count {
		widget := object(t, "{apiVersion: example.org/v1, kind: Widget, metadata: {namespace: default}, spec: {size: s}}")
		widget.SetName(fmt.Sprintf("widget-%d-%d", composition.GraphRevision, i))
		widget.SetAnnotations(map[string]string{v1alpha1.AnnotationCluster: "consumer1"})
		if err := served.Records.Create(t.Context(), widget); err != nil {
			t.Fatal(err)
		}
		created, err := served.Records.Get(t.Context(), v1alpha1.InstanceKey{Export: export, Cluster: "consumer1", Namespace: "default", Name: widget.GetName()})
		if err != nil {
			t.Fatal(err)
		}
		next := created.DeepCopy()
		if err := engine.SetComposition(next, composition); err != nil {
			t.Fatal(err)
		}
		stored, err = served.Records.Record(t.Context(), created, next)
		if err != nil {
			t.Fatal(err)
		}
	}
	return stored
}

func (s *setup) mustApply(t *testing.T, text string) {
	t.Helper()
	if err := s.apply(t, text); err != nil {
		t.Fatal(err)
	}
}

func TestARollbackAmongAThousandInstancesPlansNone(t *testing.T) {
	s := start(t)
	s.create(t, databases)
	s.mustApply(t, strings.NewReplacer("good", "bad", "size: string", "size: string, added: string").Replace(databases))
	s.addDatabases(t, 750, v1alpha1.Composition{GraphRevision: 1})
	s.addDatabases(t, 250, v1alpha1.Composition{GraphRevision: 2})
	s.mustApply(t, strings.Replace(databases, "kind: Widget,", "kind: Widget, kept: {fields: [{spec: {added: string}}]},", 1))
	if plans, status := s.previews.asked.Load(), s.get(t).Status; plans != 0 || status.Revision != 3 {
		t.Errorf("%d plans and revision %d, want none and revision 3", plans, status.Revision)
	}
}

func TestEachInstanceIsJudgedByItsOwnRevision(t *testing.T) {
	for name, atRisk := range map[string]v1alpha1.Composition{
		"an earlier revision":   {GraphRevision: 1},
		"an unknown revision":   {GraphRevision: 9},
		"between two revisions": {GraphRevision: 1, PendingRevision: 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			s.create(t, strings.Replace(databases, "-db", "-data", 1))
			s.mustApply(t, databases)
			s.addDatabases(t, 1, atRisk)
			s.addDatabases(t, 2, v1alpha1.Composition{GraphRevision: 2})
			err := s.apply(t, strings.Replace(databases, "good", "better", 1))
			if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "the data of 1 instance") {
				t.Errorf("got %v, want a loss in one instance", err)
			}
		})
	}
}

func TestDataThatWaitsIsKeptIfItsNameStays(t *testing.T) {
	for name, test := range map[string]struct {
		id, name string
		isLost   bool
	}{
		"the same name":      {id: "db", name: "${schema.spec.size}"},
		"a renamed resource": {id: "store\n    previousId: db", name: "${schema.spec.size}"},
		"another name":       {id: "db", name: "other", isLost: true},
		"an unknown name":    {id: "db", name: "${server.data.image}", isLost: true},
	} {
		t.Run(name, func(t *testing.T) {
			edited := strings.NewReplacer("id: db", "id: "+test.id, "${server.metadata.name}", test.name).Replace(databases)
			s, other := start(t), start(t)
			other.create(t, edited)
			s.create(t, databases)
			waiting := s.addDatabases(t, 1, v1alpha1.Composition{GraphRevision: 1})
			s.previews.plan = *other.served(t).Plan(waiting, "consumer1", nil, nil)
			err := s.apply(t, edited)
			if (err != nil) != test.isLost || s.previews.asked.Load() == 0 {
				t.Errorf("got %v after %d plans", err, s.previews.asked.Load())
			}
		})
	}
}
