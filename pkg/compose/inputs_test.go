package compose_test

import (
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// editions are a chain of children behind a, each with a constant.
const editions = `
  - id: c
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: PROVIDER}, data: {edition: c1, x: "${a.data.?say.orValue('')}"}}
  - id: d
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: d, namespace: PROVIDER}, data: {edition: d1, x: "${c.metadata.name}"}}
`

// rollOut moves the instance to a new revision, as a pass does.
func (f lateWatch) rollOut(blueprint string) {
	f.Helper()
	revision := max(f.program.Revision, 1) + 1
	f.program = f.compile(blueprint)
	f.program.Revision = revision
	request := f.request()
	checked, err := f.composer.Preflight(f.Context(), request)
	f.succeeds(err)
	request.Seen, request.Cached = checked.Seen, checked.Cached
	result, err := f.composer.Apply(f.Context(), request, f.store)
	f.succeeds(err)
	f.succeeds(result.Err)
}

// rest repeats passes until one makes no call.
func (f lateWatch) rest() {
	f.Helper()
	f.await(func() bool {
		f.providerProxy.Seen()
		f.apply()
		return len(f.providerProxy.Seen()) == 0
	})
}

func TestAConstantIsRolledOutWithTwoCallsAnywhereInTheGraph(t *testing.T) {
	blueprint := twoChildren + editions
	f := withLateWatch(t, blueprint)
	for _, constant := range []string{"x: x", "c1", "d1"} {
		blueprint = strings.Replace(blueprint, constant, constant+"new", 1)
		f.expectCalls("PATCH PATCH", func() { f.rollOut(blueprint) })
	}
}

// The cached a and c agree with each other, and both are late.
func TestAConflictDoesNotTurnACopiedValueBack(t *testing.T) {
	f := withLateWatch(t, twoChildren+editions)
	f.say("a", "new")
	f.patchChild("c", `{"data":{"x":"new"}}`)
	f.program = f.compile(twoChildren + strings.Replace(editions, "c1", "c2", 1))
	f.apply()
	if got := f.child("c").Data; got["x"] != "new" || got["edition"] != "c2" {
		t.Errorf("got %v", got)
	}
}

func TestADependentThatAWriteChangesGetsLiveInputs(t *testing.T) {
	f := withLateWatch(t, twoChildren+strings.Replace(copyOfA, "schema.spec.value", "b.data.x", 1))
	f.say("a", "new")
	f.updateTo("2")
	if got := f.child("c").Data["x"]; got != "2new" {
		t.Errorf("got %q", got)
	}
}

func TestACachedReferenceIsConfirmedBeforeItChangesAChild(t *testing.T) {
	blueprint := twoChildren + `
  - id: settings
    target: provider
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: PROVIDER}}
` + strings.Replace(editions, "${a.", "${settings.", 1)
	f := withLateWatch(t, blueprint)
	objects := f.client.CoreV1().ConfigMaps(f.providerNamespace)
	settings, err := objects.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "settings"}, Data: map[string]string{"say": "old"}}, metav1.CreateOptions{})
	f.succeeds(err)
	say := func(what string) {
		settings.Data = map[string]string{"say": what}
		settings, err = objects.Update(t.Context(), settings, metav1.UpdateOptions{})
		f.succeeds(err)
	}
	f.providerProxy.Fail(silentWatches)
	go func() {
		_ = f.planes.provider.WatchAll(t.Context(), v1alpha1.TargetProvider, exportKey, f.program.Nodes[0].GVR, func(watch.EventType, metav1.Object) {})
	}()
	f.rest()
	f.expectCalls("PATCH PATCH", func() { f.rollOut(strings.Replace(blueprint, "c1", "c2", 1)) })

	say("new")
	f.rollOut(strings.Replace(blueprint, "${settings.", "copy-${settings.", 1))
	before := f.child("c")
	if before.Data["x"] != "copy-new" {
		t.Errorf("got %v", before.Data)
	}
	say("keep")
	f.rollOut(strings.Replace(blueprint, "- id: c\n", "- id: c\n    includeWhen: [\"${settings.data.say == 'keep'}\"]\n", 1))
	f.prune()
	if f.child("c").UID != before.UID {
		t.Error("c was pruned")
	}
	say("requested")
	f.updateTo("2")
	if row := rows(t, f.store.get())["c"][0]; row.State == v1alpha1.StateReady {
		t.Errorf("a request has used the cached settings: %+v", row)
	}
}

// silentWatches begin, and deliver nothing.
func silentWatches(w http.ResponseWriter, r *http.Request) bool {
	if !r.URL.Query().Has("watch") {
		return false
	}
	w.Header().Set("Content-Type", "application/json")
	_ = http.NewResponseController(w).Flush()
	<-r.Context().Done()
	return true
}
