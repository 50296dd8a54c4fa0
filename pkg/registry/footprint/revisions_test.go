package footprint

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// edited implements Blueprint.
type edited struct {
	program   *engine.Program
	revisions history
}

func (e edited) Program() *engine.Program { return e.program }

func (e edited) Rollbacks(context.Context, *v1alpha1.ResourceGraphDefinition) ([]v1alpha1.GraphRevisionSpec, error) {
	return e.revisions, nil
}

func blueprintOf(t *testing.T, spec string) (*unstructured.Unstructured, v1alpha1.ResourceGraphDefinitionSpec) {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := object.UnmarshalJSON([]byte(`{"apiVersion":"krop.opendefense.cloud/v1alpha1","kind":"ResourceGraphDefinition","spec":{` + spec + `}}`)); err != nil {
		t.Fatal(err)
	}
	decoded, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
	if err != nil {
		t.Fatal(err)
	}
	return object, decoded.Spec
}

// edition is a spec that takes about 100 KB for each of size.
func edition(number, size int) string {
	return fmt.Sprintf(`"resources":[{"id":"a","template":{"data":{"a":"%d%s"}}}]`, number, strings.Repeat("x", size*80_000))
}

// fullWorkspace has one blueprint, and no room.
type fullWorkspace struct {
	t         *testing.T
	ledger    ledger
	limit     int64
	stored    *unstructured.Unstructured
	revisions history
	writes    int64
}

func fullWorkspaceWith(t *testing.T, limit int64, specs ...string) *fullWorkspace {
	w := &fullWorkspace{t: t, limit: limit}
	w.ledger.replace(nil, 0)
	for _, spec := range specs {
		w.store(blueprintOf(t, spec))
	}
	return w
}

func (w *fullWorkspace) store(object *unstructured.Unstructured, spec v1alpha1.ResourceGraphDefinitionSpec) {
	w.writes++
	w.stored = object
	w.revisions = append(w.revisions[max(0, len(w.revisions)+1-KeptRevisions):], v1alpha1.GraphRevisionSpec{Graph: spec})
	key := etcd.ObjectKey{Cluster: "provider", Resource: revisions, Name: fmt.Sprint(w.writes % KeptRevisions)}
	w.ledger.observe(key, measured{bytes: sizeOfText(spec)}, w.writes)
}

func (w *fullWorkspace) accepts(spec string) bool {
	object, decoded := blueprintOf(w.t, spec)
	edit, err := changeOf(WithBlueprint(w.t.Context(), edited{revisions: w.revisions}), object, w.stored, Programs{})
	if err != nil {
		w.t.Fatal(err)
	}
	const payer = logicalcluster.Name("provider")
	g := &grant{key: etcd.ObjectKey{Cluster: payer, Resource: blueprints}, payer: payer, bytes: 1}
	if !w.ledger.excuse(g, edit, w.limit) {
		return false
	}
	w.ledger.settle(g, w.writes+1)
	w.store(object, decoded)
	return true
}

// edits counts the accepted ones of some edits that have one size.
func (w *fullWorkspace) edits(tries, size int) (accepted int) {
	for i := range tries {
		if w.accepts(edition(10+i, size)) {
			accepted++
		}
	}
	return accepted
}

func TestEditsOfTheSameSizeDoNotPileUpInAFullWorkspace(t *testing.T) {
	const tries, small, large = 16, 200_000, 4_000_000
	one, all := []string{edition(0, 1)}, slices.Repeat([]string{edition(0, 1)}, KeptRevisions)
	mostlySmall := append(slices.Repeat([]string{edition(0, 0)}, KeptRevisions-1), one...)
	for name, c := range map[string]struct {
		limit      int64
		stored     []string
		size, want int
	}{
		"revisions take half of the budget":   {small, one, 1, spareEdits},
		"three more fit into that half":       {4*small + small/4, one, 1, 3 + spareEdits},
		"they take little of it":              {large, one, 1, tries},
		"each takes the place of another":     {small, all, 1, tries},
		"each takes the place of a small one": {small, mostlySmall, 1, spareEdits},
		"small ones replace small ones":       {small, mostlySmall, 0, tries},
	} {
		if got := fullWorkspaceWith(t, c.limit, c.stored...).edits(tries, c.size); got != c.want {
			t.Errorf("%s: %d edits are accepted, want %d", name, got, c.want)
		}
	}
}

func TestTheLastSpareRevisionIsForARollbackOrADataPolicy(t *testing.T) {
	for name, last := range map[string]string{
		"a rollback": edition(0, 1), "a data policy": edition(10+spareEdits-1, 1) + `,"dataPolicy":{"default":"Retain"}`,
	} {
		w := fullWorkspaceWith(t, 200_000, edition(0, 1))
		w.edits(spareEdits+1, 1)
		if !w.accepts(last) {
			t.Errorf("%s is refused after the spare edits", name)
		}
		if w.accepts(edition(10, 1)) {
			t.Errorf("%s is followed by ever more rollbacks", name)
		}
	}
}

func TestOnlyNewSchemasNeedRoom(t *testing.T) {
	const mega = 1 << 20
	kind := func(name, hash string) engine.UsedKind {
		return engine.UsedKind{GVK: schema.GroupVersionKind{Version: "v2", Kind: name}, Hash: hash, SchemaBytes: mega}
	}
	program := func(blueprint string, api int64, kinds ...engine.UsedKind) *engine.Program {
		return &engine.Program{Blueprint: blueprint, SchemaBytes: api, Kinds: kinds}
	}
	importing := func(fields, checksum string) string {
		return `"schema":{"from":{"resource":"a","spec":["` + fields + `"],"checksum":"` + checksum + `"}}`
	}
	old, graph := blueprintOf(t, importing("a", "1"))
	stored := history{{Graph: graph, Kinds: []v1alpha1.RevisionKind{{APIVersion: "v1", Kind: "Cluster"}}}}
	served := Programs{Current: []*engine.Program{program("own", mega, kind("Cluster", "c1")), program("other", mega, kind("Pooler", "p"))}}
	for name, c := range map[string]struct {
		spec      string
		next      *engine.Program
		revisions history
		passes    bool
	}{
		"a repair after an operator's upgrade": {importing("a", "2"), program("own", 2*mega, kind("Cluster", "c2")), stored, true},
		"a repair of one that does not load":   {importing("b", "2"), program("broken", mega, kind("Cluster", "c2")), stored, true},
		"a kind that the workspace uses":       {importing("b", "1"), program("own", mega, kind("Pooler", "p")), stored, true},
		"a further kind":                       {importing("b", "1"), program("own", mega, kind("Backup", "b")), stored, false},
		"further imported fields":              {importing("*", "2"), program("own", 2*mega, kind("Cluster", "c1")), stored, false},
		"the end of a first pause":             {importing("a", "1"), program("paused", mega), nil, false},
	} {
		object, _ := blueprintOf(t, c.spec)
		edit, err := changeOf(WithBlueprint(t.Context(), edited{c.next, c.revisions}), object, old, served)
		if err != nil || new(ledger).excuse(&grant{}, edit, mega) != c.passes {
			t.Errorf("%s: %+v, %v", name, edit, err)
		}
	}
}
