package compose_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/poll"
)

const (
	// twoChildren are independent. Others tell them what to say.
	twoChildren = `
spec:
  schema:
    apiVersion: v1alpha1
    kind: Database
    group: example.org
    spec: {value: string}
    status: {said: "${a.data.?say.orValue('')}"}
  resources:
  - id: a
    target: provider
    readyWhen: ["${a.data.?say.orValue('') != 'wait'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: PROVIDER}, data: {x: x}}
  - id: b
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: b, namespace: PROVIDER}, data: {x: "${schema.spec.value}"}}
`
	// unlessBothSayNo is a third child.
	unlessBothSayNo = `
  - id: c
    target: provider
    includeWhen: ["${a.data.?say.orValue('') != 'no' || b.data.?say.orValue('') != 'no' && b.data.x != 'no'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: PROVIDER}}
`
	copyOfA = `
  - id: c
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: PROVIDER}, data: {x: "${schema.spec.value + a.data.?say.orValue('')}"}}
`
)

// lateWatch is a written instance with a cache, whose watch delivers nothing until catchUp.
type lateWatch struct {
	*fixture
	catchUp func()
}

func withLateWatch(t *testing.T, blueprint string) lateWatch {
	t.Helper()
	return newFixture(t, blueprint, map[string]any{"value": "1"}).withLateWatch()
}

func (f *fixture) withLateWatch() lateWatch {
	f.Helper()
	f.composer.Cache = childcache.New(childcache.DefaultBytes)
	set, err := plane.New(plane.Config{Kcp: f.providerProxy.User(server.Admin), Consumers: planetest.Consumers(""), Cache: f.composer.Cache})
	if err != nil {
		f.Fatal(err)
	}
	f.planes.provider = set
	var watching atomic.Bool
	late, catchUp := context.WithCancel(f.Context())
	f.providerProxy.Fail(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("watch") {
			watching.Store(true)
			<-late.Done()
		}
		return false
	})
	go func() {
		_ = set.Watch(f.Context(), v1alpha1.TargetProvider, exportKey, "any", f.program.Nodes[0].GVR, func(watch.EventType, metav1.Object) {})
	}()
	l := lateWatch{f, catchUp}
	l.await(watching.Load)
	f.write()
	return l
}

func (f lateWatch) await(holds func() bool) {
	f.Helper()
	poll.Within(time.Minute).Holds(f.T, "the watch has caught up", holds)
}

// say changes a child behind the cache.
func (f lateWatch) say(node, what string) { f.patchChild(node, `{"data":{"say":"`+what+`"}}`) }

// sayAloud also lets the cache know.
func (f lateWatch) sayAloud(node, what string) {
	f.Helper()
	f.say(node, what)
	row := rows(f.T, f.store.get())[node][0]
	at, err := f.planes.For(f.Context(), row.Target, exportKey, consumer)
	if err == nil {
		_, err = at.Get(f.Context(), plane.Object{GVR: row.GVR(), Namespace: row.Namespace, Name: row.Name})
	}
	if err != nil {
		f.Fatal(err)
	}
}

// updateTo is a user's request.
func (f lateWatch) updateTo(value string) {
	f.Helper()
	request := f.request()
	request.Before, request.Admission, request.Stored = f.store.get(), true, true
	request.Instance.Object["spec"] = map[string]any{"value": value}
	checked, err := f.composer.Preflight(f.Context(), request)
	if err != nil {
		f.Fatal(err)
	}
	f.store.put(checked.Instance)
	request.Instance, request.Seen, request.Cached = f.store.get(), checked.Seen, checked.Cached
	if result, err := f.composer.Apply(f.Context(), request, f.store); err != nil || result.Err != nil {
		f.Fatalf("apply: %v, %+v", err, result)
	}
}

func (f lateWatch) expectCalls(want string, do func()) {
	f.Helper()
	f.providerProxy.Seen()
	do()
	var methods []string
	for _, call := range f.providerProxy.Seen() {
		methods = append(methods, strings.Fields(call)[0])
	}
	if got := strings.Join(methods, " "); got != want {
		f.Errorf("calls: %q, want %q", got, want)
	}
}

func TestOwnWritesAndEventsNeedNoRead(t *testing.T) {
	f := withLateWatch(t, twoChildren)
	f.expectCalls("PATCH PATCH", func() { f.updateTo("2") })
	f.expectCalls("", func() {
		f.apply()
		f.say("a", "wait")
		f.catchUp()
		f.await(func() bool { return !engine.IsReady(f.apply().Instance) })
	})
}

func TestALateChildIsReadAfterItsConflict(t *testing.T) {
	f := withLateWatch(t, twoChildren)
	f.say("b", "new")
	f.expectCalls("PATCH GET PATCH PATCH", func() { f.updateTo("2") })
}

// With the cached b, both would say no, which they never did at one time.
func TestNothingIsPrunedForACachedChild(t *testing.T) {
	f := withLateWatch(t, twoChildren+unlessBothSayNo)
	before := f.child("c").UID
	f.sayAloud("b", "no")
	f.say("b", "yes")
	f.sayAloud("a", "no")
	if row := rows(t, f.prune().Instance)["c"][0]; f.child("c").UID != before || row.Cause != "" {
		t.Errorf("got %+v", row)
	}
}

// The first plan wants c. Only the one after the write of b would drop it.
func TestNothingIsPrunedForACachedChildAfterAWrite(t *testing.T) {
	f := withLateWatch(t, twoChildren+unlessBothSayNo)
	f.sayAloud("a", "no")
	f.say("a", "yes")
	f.updateTo("no")
	if row := rows(t, f.store.get())["c"][0]; row.State != v1alpha1.StateReady || row.Cause != "" {
		t.Errorf("got %+v", row)
	}
}

func TestNothingIsCreatedForACachedChild(t *testing.T) {
	f := withLateWatch(t, twoChildren+unlessBothSayNo)
	f.sayAloud("a", "no")
	f.sayAloud("b", "no")
	f.prune()
	f.apply()
	f.sayAloud("b", "yes")
	f.say("b", "no")
	if f.apply(); len(f.configMaps(f.providerNamespace)) != 2 {
		t.Error("c is back")
	}
}

func TestACopiedValueIsReadLive(t *testing.T) {
	f := withLateWatch(t, twoChildren+copyOfA)
	f.sayAloud("a", "old")
	f.say("a", "new")
	f.expectCalls("GET PATCH", func() { f.apply() })
	if got := f.child("c").Data["x"]; got != "1new" {
		t.Errorf("a pass has written %q", got)
	}
	f.say("a", "newer")
	if f.updateTo("2"); f.child("c").Data["x"] != "2newer" {
		t.Errorf("a request has written %v", f.child("c").Data)
	}
}

func TestNothingIsReplacedForACachedChild(t *testing.T) {
	f := withLateWatch(t, twoChildren+strings.Replace(copyOfA, "template: {", "updatePolicy: Replace\n    template: {immutable: true, ", 1))
	before := f.child("c").UID
	f.sayAloud("a", "briefly")
	f.say("a", "")
	if f.apply(); f.child("c").UID != before {
		t.Error("c was replaced")
	}
}

func TestNoUpdateIsRejectedForACachedChild(t *testing.T) {
	f := withLateWatch(t, twoChildren+strings.Replace(copyOfA, "schema.spec.value + a.data.?say.orValue('')", "string(int(a.data.?say.orValue('1')))", 1))
	f.sayAloud("a", "no number")
	f.say("a", "7")
	if f.updateTo("2"); f.child("c").Data["x"] != "7" {
		t.Errorf("got %v", f.child("c").Data)
	}
}

func TestAStatusOfAnotherReplicaDoesNotGoBack(t *testing.T) {
	f := withLateWatch(t, twoChildren)
	for name, next := range map[string]func(){"pass": func() { f.apply() }, "request": func() { f.updateTo("2") }} {
		f.say("a", name)
		if _, err := compose.New(f.set(f.providerProxy), nil).Apply(t.Context(), f.request(), f.store); err != nil {
			t.Fatal(err)
		}
		if next(); f.statusField("said") != name {
			t.Errorf("after a %s, the status says %v", name, f.statusField("said"))
		}
		f.expectCalls("", func() { f.apply() })
	}
}

func TestAParentGetsNoStatusFromCachedChildren(t *testing.T) {
	f := withLateWatch(t, twoChildren)
	nested := f.store.get()
	nested.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "parent"})
	f.store.put(nested)
	f.apply()
	f.expectCalls("", func() { f.apply() })
	f.sayAloud("a", "old")
	f.say("a", "new")
	if f.apply(); f.statusField("said") != "new" {
		t.Errorf("the status says %v", f.statusField("said"))
	}
}

// Its watch reports it as deleted.
func TestAChildWithoutItsLabelIsNotAbsent(t *testing.T) {
	f := withLateWatch(t, twoChildren)
	f.catchUp()
	before := f.child("a").UID
	f.patchChild("a", `{"metadata":{"labels":{"`+v1alpha1.LabelBlueprint+`":null}}}`)
	f.await(func() bool { f.apply(); return f.child("a").Labels[v1alpha1.LabelBlueprint] != "" })
	if row := rows(t, f.store.get())["a"][0]; row.UID != before {
		t.Errorf("got %+v", row)
	}
}

func TestFunctionsCopyNoCachedValue(t *testing.T) {
	pipeline, fn := newPipeline(t, produced, "data-a")
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		if source := call.Children["data-a"]; source != nil {
			said, _, _ := unstructured.NestedString(source.Object, "data", "say")
			answer.Objects["b"] = desiredMap("b", map[string]any{"x": said})
		}
	})
	f := pipeline.withLateWatch()
	f.expectCalls("", func() { f.apply() })
	f.sayAloud("volumes", "old")
	f.say("volumes", "new")
	if f.apply(); f.child("configs").Data["x"] != "new" {
		t.Errorf("got %v", f.child("configs").Data)
	}
}

// The first plan of the new revision wants the engine. Only the one after the write of the toggle drops it.
func TestALateSignOfDataKeepsAChildThatAWriteDrops(t *testing.T) {
	blueprint := only(`
  - id: toggle
    target: provider
    template: {apiVersion: all.label.example.org/v1, kind: Engine, metadata: {name: toggle, namespace: PROVIDER}, disks: [{label: with}]}
  - id: engine
    target: provider
    includeWhen: ["${toggle.disks[0].label == 'with'}"]
    template: {apiVersion: all.label.example.org/v1, kind: Engine, metadata: {name: engine, namespace: PROVIDER}}
`)
	f, _ := newOperated(t, "all", "label", "")
	f.program, f.store.instance.Object["spec"] = f.compile(blueprint), map[string]any{}
	f.program.Revision = 1
	f.withLateWatch()
	f.patchChild("engine", `{"metadata":{"finalizers":["example.org/volumes"]}}`)
	f.program = f.compile(strings.Replace(blueprint, "label: with", "label: without", 1))
	f.program.Revision = 2
	f.settle()
	_, live := f.live("engine")
	if row := rows(t, f.store.get())["engine"][0]; row.State != v1alpha1.StateOrphaned || live.GetDeletionTimestamp() != nil {
		t.Errorf("got %+v, deleted at %v", row, live.GetDeletionTimestamp())
	}
}

// Another replica has grown the store, and this one's cache is as old as the backup.
func TestCachedChildrenHideNoRestore(t *testing.T) {
	for name, restore := range map[string]func(f lateWatch, backup *unstructured.Unstructured){
		"at a new version": func(f lateWatch, backup *unstructured.Unstructured) {
			f.store.put(backup)
			f.settle()
		},
		"at its old version, with an update": func(f lateWatch, backup *unstructured.Unstructured) {
			f.store.instance = backup
			f.userWrites(map[string]any{"size": "2"})
		},
		"at its old version, with the late event": func(f lateWatch, backup *unstructured.Unstructured) {
			f.store.instance = backup
			f.settle()
			f.catchUp()
			f.await(func() bool { f.settle(); return f.holdToken() != "" })
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"}).withLateWatch()
			backup, other := f.store.get(), *f.fixture
			other.composer = compose.New(f.set(f.providerProxy), nil)
			grow(&other)
			before := f.providerVersions()
			if restore(f, backup); f.holdToken() == "" || f.providerVersions() != before {
				t.Errorf("the hold is %q, and the children went from %s to %s", f.holdToken(), before, f.providerVersions())
			}
		})
	}
}
