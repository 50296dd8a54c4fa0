package compose_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	applyv1 "k8s.io/client-go/applyconfigurations/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

const movedBlueprint = `
spec:
  schema:
    apiVersion: v1alpha1
    kind: Database
    group: example.org
    spec:
      names: "[]string"
    status:
      endpoint: ${string(pipeline.status.endpoint)}
      compositeState: ${string(pipeline.status.state)}
  pipeline:
    composite: {kind: XDatabase, scope: Cluster}
    steps:
    - {name: render, function: renderer}
  resources:
  - id: configs
    target: host
    produced: {apiVersion: v1, kind: ConfigMap, namespace: PROVIDER}
  - id: secrets
    target: host
    produced: {apiVersion: v1, kind: Secret, namespace: PROVIDER}
`

// move is a composite with the resources a and b, in a namespace that the blueprint doesn't use.
type move struct {
	*fixture
	fn     *function
	from   string
	record composite.Handover
}

func newMove(t *testing.T, returned ...any) *move {
	t.Helper()
	f, fn := newPipeline(t, movedBlueprint, returned...)
	m := &move{fixture: f, fn: fn, from: f.namespace("old-"), record: composite.Handover{
		Instance:  v1alpha1.InstanceKey{Export: exportKey, Cluster: consumer, Namespace: f.consumerNamespace, Name: "db"}.String(),
		Composite: v1alpha1.CompositeIdentity{Name: "db-x7", UID: "old"},
		Status:    map[string]any{"endpoint": "db:5432", "state": "running"},
		Details:   map[string][]byte{"password": []byte("drawn")},
		Objects:   map[string]composite.HandedObject{},
	}}
	for _, key := range []string{"a", "b"} {
		applied, err := f.client.CoreV1().ConfigMaps(m.from).Apply(t.Context(), applyv1.ConfigMap("old-"+key, m.from).
			WithAnnotations(map[string]string{v1alpha1.AnnotationExternalName: key}).WithData(map[string]string{"endpoint": "db:5432", "allowFrom": "anywhere"}),
			metav1.ApplyOptions{FieldManager: "apiextensions.crossplane.io/composed/0"})
		m.check(err)
		m.patch(key, `{"data":{"zone":"late"},"metadata":{"annotations":{"`+v1alpha1.AnnotationReleasedBy+`":"`+m.record.Instance+`"}}}`)
		m.record.Objects[key] = composite.HandedObject{APIVersion: "v1", Kind: "ConfigMap", Resource: "configmaps", Namespace: m.from, Name: applied.Name, UID: applied.UID}
	}
	m.hand(m.record)
	return m
}

func (m *move) hand(record composite.Handover) {
	m.Helper()
	encoded, err := record.Secret()
	m.check(err)
	var secret corev1.Secret
	m.check(runtime.DefaultUnstructuredConverter.FromUnstructured(encoded.Object, &secret))
	_, err = m.client.CoreV1().Secrets(secret.Namespace).Create(m.Context(), &secret, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		_, err = m.client.CoreV1().Secrets(secret.Namespace).Update(m.Context(), &secret, metav1.UpdateOptions{})
	}
	m.check(err)
}

func (m *move) check(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *move) patch(key, patch string) {
	m.Helper()
	_, err := m.client.CoreV1().ConfigMaps(m.from).Patch(m.Context(), "old-"+key, types.MergePatchType, []byte(patch), metav1.PatchOptions{FieldManager: "provider"})
	m.check(err)
}

func (m *move) patchRecord(patch string) {
	m.Helper()
	_, err := m.client.CoreV1().Secrets(composite.HandoverNamespace).
		Patch(m.Context(), composite.HandoverName(m.record.Instance), types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	m.check(err)
}

func (m *move) old(key string) *corev1.ConfigMap {
	m.Helper()
	live, err := m.client.CoreV1().ConfigMaps(m.from).Get(m.Context(), "old-"+key, metav1.GetOptions{})
	m.check(err)
	return live
}

func (m *move) tryCreate() (*compose.Result, error) {
	request := m.request()
	request.Admission = true
	return m.composer.Preflight(m.Context(), request)
}

// create leaves the children to a pass that knows nothing of the request, as after a crash.
func (m *move) create() (warnings []string) {
	m.Helper()
	result, err := m.tryCreate()
	m.check(err)
	m.store.put(result.Instance)
	m.check(m.reconcile().Err)
	return result.Warnings
}

func (m *move) forgetInstance() {
	instance := m.store.get()
	delete(instance.Object, "status")
	instance.SetUID(instanceUID(m.from))
	m.store.put(instance)
}

func (m *move) deleteInstance() {
	m.Helper()
	if done, _, err := m.composer.Teardown(m.Context(), m.request(), m.store); !done || err != nil {
		m.Fatalf("teardown: done %v, error %v", done, err)
	}
}

func (m *move) expectTaken(keys ...string) {
	m.Helper()
	m.expectChildren(0)
	for key, handed := range m.record.Objects {
		live, want := m.old(key), slices.Contains(keys, key)
		isTaken, waits := live.Labels[v1alpha1.LabelInstanceUID] == string(m.store.get().GetUID()), live.Annotations[v1alpha1.AnnotationReleasedBy] != ""
		if live.UID != handed.UID || live.Annotations[v1alpha1.AnnotationExternalName] != key || isTaken != want || waits == want {
			m.Errorf("%s has UID %s, %v and %v; want %s, taken: %v", key, live.UID, live.Labels, live.Annotations, handed.UID, want)
		}
	}
}

func TestHandoverShowsTheCompositeFromTheFirstCall(t *testing.T) {
	m := newMove(t, "a", "b")
	m.fn.edit(func(call *engine.Call, answer *engine.Answer) {
		endpoint, _, _ := unstructured.NestedString(call.Instance.Object, "status", "endpoint")
		if a := call.Children["a"]; a == nil || a.GetUID() == "" || endpoint == "" || call.Instance.GetName() != "db-x7" || call.Instance.GetUID() != "old" {
			t.Errorf("the function gets %v with %v", call.Instance, a)
		}
		if state, _, _ := unstructured.NestedString(call.Instance.Object, "status", "state"); state != "running" || string(call.Details["password"]) != "drawn" {
			t.Errorf("the function gets the state %q and the details %q", state, call.Details)
		}
		answer.Objects["a"], answer.Status["state"] = desiredMap("", map[string]any{"endpoint": endpoint}), "running"
	})
	m.create()
	m.expectTaken("a", "b")
	taken, writes := m.old("a"), m.store.writes
	if want := map[string]string{"endpoint": "db:5432", "zone": "late"}; !maps.Equal(taken.Data, want) {
		t.Errorf("got %v, want %v", taken.Data, want)
	}
	if m.reconcile(); m.old("a").ResourceVersion != taken.ResourceVersion || m.store.writes != writes {
		t.Error("an idle pass has written")
	}
}

func TestHandoverReplacesAnOutdatedStatusBeforeAnyWrite(t *testing.T) {
	m := newMove(t, "a", "b")
	m.fn.edit(func(call *engine.Call, answer *engine.Answer) {
		if endpoint, _, _ := unstructured.NestedString(call.Instance.Object, "status", "endpoint"); m.fn.calls > 1 && endpoint != "newer" {
			t.Errorf("call %d has the endpoint %q", m.fn.calls, endpoint)
		}
		answer.Status["endpoint"] = "newer"
	})
	m.create()
	m.expectTaken("a", "b")
}

func TestHandoverServesALostInstanceAgain(t *testing.T) {
	m := newMove(t, "a", "b")
	m.create()
	m.forgetInstance()
	m.create()
	m.expectTaken("a", "b")
}

func TestHandoverIsSpentWhenItsObjectsAreDeleted(t *testing.T) {
	m := newMove(t, "a", "b")
	m.create()
	m.deleteInstance()
	m.forgetInstance()
	m.create()
	m.expectChildren(2)
	if composition, err := engine.CompositionOf(m.store.get()); err != nil || composition.Composite != nil {
		t.Errorf("the new instance is %v, error %v", composition.Composite, err)
	}
}

func TestHandoverTakesNoOtherObjectOfTheSameName(t *testing.T) {
	for name, c := range map[string]struct {
		composite string
		isTaken   bool
	}{"of another composite": {"db-y8", false}, "from a backup of the host": {"db-x7", true}} {
		t.Run(name, func(t *testing.T) {
			m := newMove(t, "a", "b")
			handed := m.record.Objects["b"]
			handed.UID = "earlier"
			m.record.Objects["b"] = handed
			m.hand(m.record)
			m.patch("b", `{"metadata":{"labels":{"`+v1alpha1.LabelComposite+`":"`+c.composite+`"}}}`)
			before := m.old("b").ResourceVersion
			m.create()
			if after := m.old("b"); (after.ResourceVersion != before) != c.isTaken {
				t.Errorf("want it taken: %t, got %v", c.isTaken, after)
			}
		})
	}
}

func TestHandoverKeepsWhatThePipelineDoesNotReturn(t *testing.T) {
	m := newMove(t, "a")
	if warnings := m.create(); len(warnings) != 1 || !strings.HasSuffix(warnings[0], ": b") {
		t.Errorf("warnings: %q", warnings)
	}
	m.expectTaken("a")
	m.deleteInstance()
	if left := m.configMaps(m.from); !slices.Equal(left, []string{"old-b"}) {
		t.Errorf("left: %v", left)
	}
}

func TestHandoverGivesWhatThePipelineReturnsLater(t *testing.T) {
	m := newMove(t, "a")
	m.create()
	m.check(m.update(names("a", "b")))
	m.expectTaken("a", "b")
}

func TestHandoverKeepsNamesWithoutItsRecord(t *testing.T) {
	m := newMove(t, "a", "b")
	m.create()
	m.check(m.client.CoreV1().Secrets(composite.HandoverNamespace).Delete(t.Context(), composite.HandoverName(m.record.Instance), metav1.DeleteOptions{}))
	m.check(m.client.CoreV1().ConfigMaps(m.from).Delete(t.Context(), "old-a", metav1.DeleteOptions{}))
	m.check(m.reconcile().Err)
	if got := m.configMaps(m.from); !slices.Equal(got, []string{"old-a", "old-b"}) {
		t.Errorf("got %v", got)
	}
}

// A ConfigMap in the workspace stands for the nested instance.
func TestHandoverChangesNothingWhileANestedCompositeFails(t *testing.T) {
	m := newMove(t, "a", "b", "inner")
	m.program = m.compile(strings.Replace(movedBlueprint, "resources:", "resources:\n  - {id: inner, produced: {apiVersion: v1, kind: ConfigMap, keys: [inner]}}", 1))
	inner := composite.HandedObject{APIVersion: "v1", Kind: "ConfigMap", Resource: "configmaps", Namespace: m.from, Name: "inner", UID: "inner", Export: "inner"}
	m.record.Objects["inner"] = inner
	m.hand(m.record)
	m.hand(composite.Handover{
		Instance:  inner.NestedKey(v1alpha1.InstanceKey{Export: exportKey, Cluster: consumer, Namespace: m.consumerNamespace}).String(),
		Composite: v1alpha1.CompositeIdentity{Name: inner.Name, UID: inner.UID},
	})
	admitted, err := m.tryCreate()
	m.check(err)
	m.store.put(admitted.Instance)

	m.put(m.consumerNamespace, inner.Name, nil, nil)
	before := m.old("a").ResourceVersion
	if m.reconcile(); m.old("a").ResourceVersion != before {
		t.Errorf("a is written without the nested composite: %v", m.old("a"))
	}
	m.check(m.client.CoreV1().ConfigMaps(m.consumerNamespace).Delete(t.Context(), inner.Name, metav1.DeleteOptions{}))
	m.check(m.reconcile().Err)
	if m.old("a").Labels[v1alpha1.LabelInstanceUID] == "" {
		t.Error("a is not taken after the nested composite")
	}
}

func (m *move) answerExternalName(name string) {
	m.fn.edit(func(_ *engine.Call, answer *engine.Answer) {
		v1alpha1.Annotate(answer.Objects["a"].Object, v1alpha1.AnnotationExternalName, name)
	})
}

func TestHandoverKeepsTheExternalNameAfterwards(t *testing.T) {
	m := newMove(t, "a", "b")
	m.answerExternalName("a")
	m.create()
	m.answerExternalName("other")
	m.reconcile()
	m.expectBlocked(v1alpha1.SummaryError, "external name would change")
	m.fn.answer = byNames
	m.check(m.reconcile().Err)
	m.expectTaken("a", "b")
}

func TestHandoverNeedsItsLabel(t *testing.T) {
	m := newMove(t, "a", "b")
	m.patchRecord(`{"metadata":{"labels":null}}`)
	m.create()
	m.expectChildren(2)
}

func TestHandoverRefusesWhatCouldMakeDuplicates(t *testing.T) {
	metadata := func(fields string) func(*move) {
		return func(m *move) { m.patch("b", `{"metadata":{`+fields+`}}`) }
	}
	annotation := func(key, value string) func(*move) { return metadata(`"annotations":{"` + key + `":` + value + `}`) }
	for name, test := range map[string]struct {
		change func(*move)
		is     func(error) bool
		want   string
	}{
		"not released":        {annotation(v1alpha1.AnnotationReleasedBy, "null"), apierrors.IsServiceUnavailable, "not released all"},
		"released to another": {annotation(v1alpha1.AnnotationReleasedBy, `"other"`), apierrors.IsServiceUnavailable, "not released all"},
		"still owned": {
			metadata(`"ownerReferences":[{"apiVersion":"example.org/v1","kind":"XDatabase","name":"db-x7","uid":"old"}]`), apierrors.IsServiceUnavailable, "not released all",
		},
		"retained":       {annotation(v1alpha1.AnnotationRetained, `"true"`), apierrors.IsConflict, "retained"},
		"damaged record": {func(m *move) { m.patchRecord(`{"data":null}`) }, apierrors.IsServiceUnavailable, "can't find out"},
		"external name":  {func(m *move) { m.answerExternalName("other") }, apierrors.IsInvalid, `from "a" to "other"`},
		"another key":    {func(m *move) { m.change(names("a", "c")) }, apierrors.IsInvalid, `resource "b" of the same kind`},
		"another kind": {func(m *move) {
			m.fn.edit(func(_ *engine.Call, answer *engine.Answer) { answer.Objects["a"].Object.SetKind("Secret") })
		}, apierrors.IsInvalid, "would be created as secrets"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMove(t, "a", "b")
			test.change(m)
			if _, err := m.tryCreate(); !test.is(err) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}
