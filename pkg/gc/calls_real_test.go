package gc_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/gc"
)

func TestALabelOnAnInstanceReadsNoChild(t *testing.T) {
	i := newWideInstance(t, 10)
	w := i.world
	isOfServer := func(call string) bool { return strings.Contains(call, "/servers/") }
	eventually(t, "the cache is warm", func() bool { w.proxy.Seen(); i.annotate(); return !slices.ContainsFunc(w.proxy.Seen(), isOfServer) })

	labelled := w.get("db")
	labelled.SetLabels(map[string]string{"team": "a"})
	passes := i.passes.Load()
	if _, _, err := w.storage().Update(w.ctx, "db", rest.DefaultUpdatedObjectInfo(labelled), nil, nil, false, &metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it has had a pass", func() bool { return i.passes.Load() > passes })
	i.annotate() // that pass has ended by then
	if calls := slices.DeleteFunc(w.proxy.Seen(), func(call string) bool { return !isOfServer(call) }); len(calls) > 0 {
		t.Errorf("got the calls %q, want none", calls)
	}
}

// noteNode is a ConfigMap with these fields.
func noteNode(id, fields string) string {
	return fmt.Sprintf(`
  - id: %[1]s
    holdsData: false
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-%[1]s"}, %[2]s}
`, id, fields)
}

// rollOut gives a ready instance another revision, and returns the writes until it has got or rejected that.
func rollOut(t *testing.T, from, to string, fail func(http.ResponseWriter, *http.Request) bool) (w *world, writes []string) {
	t.Helper()
	w = newWorld(t)
	w.publish(w.compile(serverNode + from))
	controller, stop := w.controller(gc.InstanceConfig{})
	w.create("db", plainSpec())
	w.become("db", "there")
	eventually(t, "it is ready", func() bool { return endpointOf(w.get("db")) == "there" && engine.IsReady(w.get("db")) })

	var mutex sync.Mutex
	w.proxy.Fail(func(answer http.ResponseWriter, r *http.Request) bool {
		mutex.Lock()
		defer mutex.Unlock()
		if r.Method != http.MethodPatch {
			return false
		}
		writes = append(writes, map[bool]string{true: "dry run", false: "write"}[r.URL.Query().Has("dryRun")])
		return fail != nil && fail(answer, r)
	})
	w.publish(w.compile(serverNode + to))
	controller.Serve(export, w.served.Programs, w.served.Records)
	eventually(t, "it has tried the revision", func() bool {
		now := must(engine.CompositionOf(w.get("db")))(t)
		return now.GraphRevision == 2 || now.Rejected != nil
	})
	stop()
	mutex.Lock()
	defer mutex.Unlock()
	return w, slices.Clone(writes)
}

func TestOnlyALoneUpdateOfARevisionHasNoDryRun(t *testing.T) {
	const before, after = "data: {text: before}", "data: {text: after}"
	reader := noteNode("b", `data: {of: "${a.metadata.name}"}`)
	asData := strings.NewReplacer("holdsData: false", "holdsData: true").Replace
	for name, c := range map[string]struct {
		from, to string
		want     []string
	}{
		"one update":         {noteNode("a", before) + noteNode("b", before), noteNode("a", after) + noteNode("b", before), []string{"write"}},
		"two updates":        {noteNode("a", before) + noteNode("b", before), noteNode("a", after) + noteNode("b", after), []string{"dry run", "dry run", "write", "write"}},
		"a child is read":    {noteNode("a", before) + reader, noteNode("a", after) + reader, []string{"dry run", "write"}},
		"a child is dropped": {noteNode("a", before) + noteNode("b", before), noteNode("a", after), []string{"dry run", "write"}},
		"data":               {asData(noteNode("a", before)), asData(noteNode("a", after)), []string{"dry run", "write"}},
	} {
		t.Run(name, func(t *testing.T) {
			w, writes := rollOut(t, c.from, c.to, nil)
			if !slices.Equal(writes, c.want) {
				t.Errorf("got %q, want %q", writes, c.want)
			}
			w.hasNote(2, "after")
		})
	}
}

func (w *world) hasNote(revision int64, text string) v1alpha1.Composition {
	w.t.Helper()
	now := must(engine.CompositionOf(w.get("db")))(w.t)
	note, _ := w.child("db", "a")
	if got, _, _ := unstructured.NestedString(note.Object, "data", "text"); got != text || now.GraphRevision != revision || now.PendingRevision != 0 {
		w.t.Errorf("it has %q and the revision %d, with %d pending; want %q and %d", got, now.GraphRevision, now.PendingRevision, text, revision)
	}
	return now
}

func TestALoneUpdateThatFailsKeepsTheRevision(t *testing.T) {
	t.Run("a refusal", func(t *testing.T) {
		w, _ := rollOut(t, noteNode("a", "immutable: true, data: {text: before}"), noteNode("a", "immutable: true, data: {text: after}"), nil)
		rejected := w.hasNote(1, "before").Rejected
		if rejected.Revision != 2 || rejected.Temporary || rejected.Local || !strings.Contains(rejected.Message, "immutable") || !engine.IsReady(w.get("db")) {
			t.Errorf("it has rejected %+v, and Ready is %s", rejected, condition(w.get("db"), v1alpha1.ConditionReady))
		}
	})
	t.Run("an outage", func(t *testing.T) {
		w, _ := rollOut(t, noteNode("a", "data: {text: before}"), noteNode("a", "data: {text: after}"), func(answer http.ResponseWriter, _ *http.Request) bool {
			answer.WriteHeader(http.StatusInternalServerError)
			return true
		})
		if rejected := w.hasNote(1, "before").Rejected; !rejected.Temporary {
			t.Errorf("it has rejected %+v", rejected)
		}
	})
}

// BenchmarkOrder compares 100 children that each read the one before with 100 independent ones. No dry run shows a UID, so that chain also
// stores its inventory for each level. Read the CPU profile or the allocations: the time includes that of the API server.
func BenchmarkOrder(b *testing.B) {
	for name, text := range map[string]string{"independent": "${schema.metadata.name + '%d'}", "names": "${n%d.metadata.name}", "uids": "${n%d.metadata.uid}"} {
		b.Run(name, func(b *testing.B) {
			resources := serverNode + noteNode("n0", "data: {}")
			for i := range 99 {
				resources += noteNode(fmt.Sprint("n", i+1), fmt.Sprintf(`data: {text: "`+text+`"}`, i))
			}
			w := newWorld(b)
			w.publish(w.compile(resources))
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				w.create(fmt.Sprint("db", i), plainSpec())
			}
		})
	}
}
