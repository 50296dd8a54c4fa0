package compose_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// managedComposite has cluster-scoped managed resources on the host, of which the one with the key "data" outlives its instance.
const managedComposite = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string}}
  defaultTarget: host
  hosts: {namespaces: Isolated}
  pipeline:
    composite: {scope: %s}
    steps: [{name: render, function: renderer}]
  resources:
  - {id: kept, deletionPolicy: Orphan, produced: {apiVersion: %[2]s/v1, kind: Vault, keys: [data]}}
  - {id: others, produced: {apiVersion: %[2]s/v1, kind: Vault}}
`

// newManagedComposite has a function that answers a Vault with these fields for each key. COMPOSITE stands for the composite's name.
func newManagedComposite(t *testing.T, scope string, fields map[string]string) (v vaults) {
	t.Helper()
	v.fixture, _, _ = newIssuer(t, issuing)
	v.group = v.providerNamespace + ".example.org"
	v.objects = v.install(v.group, "Cluster", "v1")
	v.program = v.compile(fmt.Sprintf(managedComposite, scope, v.group))
	v.composer.Functions = &function{answer: func(call *engine.Call) (*engine.Answer, error) {
		answer := &engine.Answer{Objects: map[string]engine.DesiredObject{}}
		for key, text := range fields {
			object := &unstructured.Unstructured{}
			text = strings.ReplaceAll(text, "COMPOSITE", call.Instance.GetName())
			if err := yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s/v1, kind: Vault, %s}", v.group, text), object); err != nil {
				return nil, err
			}
			answer.Objects[key] = engine.DesiredObject{Object: object, Ready: engine.VerdictReady}
		}
		return answer, nil
	}}
	return v
}

// vaultOf reads the only Vault of a node.
func (v vaults) vaultOf(node string) *unstructured.Unstructured {
	v.Helper()
	object, err := v.objects.Get(v.Context(), rows(v.T, v.store.get())[node][0].Name, metav1.GetOptions{})
	v.succeeds(err)
	return object
}

func TestACompositeThatIsAppliedAgainTakesBackAndSelectsItsManagedResource(t *testing.T) {
	v := newManagedComposite(t, "LegacyCluster", map[string]string{
		"data":  "metadata: {name: COMPOSITE}, spec: {forProvider: {region: north}}",
		"grant": "spec: {forProvider: {vaultSelector: {matchControllerRef: true}}}",
	})
	next := v.store.get()
	v.write()
	before := v.vaultOf("kept")
	v.patch(before.GetName(), `{"metadata": {"annotations": {"crossplane.io/external-name": "assigned"}}}`)
	if !v.teardown() {
		t.Fatal("the instance is not torn down")
	}

	next.SetUID("successor-" + next.GetUID())
	v.store.put(next)
	v.write()
	after := v.vaultOf("kept")
	if after.GetName() != before.GetName() || after.GetUID() != before.GetUID() || after.GetAnnotations()[v1alpha1.AnnotationExternalName] != "assigned" {
		t.Errorf("it had %v, and has %v", before, after)
	}
	selector, _, _ := unstructured.NestedStringMap(v.vaultOf("others").Object, "spec", "forProvider", "vaultSelector", "matchLabels")
	if len(selector) == 0 || !labels.SelectorFromSet(selector).Matches(labels.Set(after.GetLabels())) {
		t.Errorf("its sibling selects %v, and it has %v", selector, after.GetLabels())
	}
	if !engine.IsReady(v.store.get()) {
		t.Errorf("status is %v", v.store.get().Object["status"])
	}
}

func TestAReferenceThatIsResolvedInAListCausesNoWrite(t *testing.T) {
	v := newManagedComposite(t, "Namespaced", map[string]string{"fence": "spec: {forProvider: {gates: [{width: 1, pathSelector: {matchControllerRef: true}}]}}"})
	gate := func() map[string]any {
		gates, _, _ := unstructured.NestedSlice(v.vaultOf("others").Object, "spec", "forProvider", "gates")
		return gates[0].(map[string]any)
	}
	set := func(field, value string) {
		patch := fmt.Appendf(nil, `[{"op": "add", "path": "/spec/forProvider/gates/0/%s", "value": %s}]`, field, value)
		_, err := v.objects.Patch(t.Context(), v.vaultOf("others").GetName(), types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: "provider"})
		v.succeeds(err)
	}
	written := v.recordHostWrites()
	v.write()
	set("path", `"resolved"`)
	v.relabel()
	writes := written()
	if len(writes) != 2 || !strings.HasSuffix(writes[0], "/namespaces") || !strings.Contains(writes[1], "/vaults") {
		t.Errorf("got %q, want only the creation of the isolated namespace and of the child", writes)
	}
	if got := gate(); got["path"] != "resolved" {
		t.Errorf("the reference is lost: %v", got)
	}

	set("width", "2")
	v.succeeds(v.reconcile().Err)
	if got := gate(); got["width"] != int64(1) {
		t.Errorf("the drift is left: %v", got)
	}
}

func TestAnUpdateThatGetsTheSameAnswerWritesNoChild(t *testing.T) {
	f, fn := newPipeline(t, movedBlueprint, "sheet", "vault")
	fn.edit(func(_ *engine.Call, answer *engine.Answer) {
		answer.Objects["sheet"] = desiredMap("", map[string]any{"text": "kept"})
		answer.Objects["vault"].Object.Object = map[string]any{"apiVersion": "v1", "kind": "Secret", "type": "Opaque"}
	})
	written := f.recordHostWrites()
	f.write()
	before, calls := written(), fn.calls
	f.relabel()
	if fn.calls == calls {
		t.Error("the function was not called")
	}
	if now := written(); len(before) < 2 || len(now) != len(before) {
		t.Errorf("the writes were %q, and then %q", before, now)
	}
}

// relabel is a user's update of a label, and the pass that follows.
func (f *fixture) relabel() {
	f.Helper()
	request := f.request()
	request.Before, request.Stored, request.Admission = f.store.get(), true, true
	request.Instance.SetLabels(map[string]string{"touched": "yes"})
	admitted, err := f.composer.Preflight(f.Context(), request)
	f.succeeds(err)
	f.store.put(admitted.Instance)
	request.Instance, request.Seen = f.store.get(), admitted.Seen
	applied, err := f.composer.Apply(f.Context(), request, f.store)
	f.succeeds(err)
	f.succeeds(applied.Err)
	f.succeeds(f.reconcile().Err)
}

// recordHostWrites returns a function that lists method and path of the writes so far, including those that changed nothing, but no dry runs.
func (f *fixture) recordHostWrites() func() []string {
	var mutex sync.Mutex
	var writes []string
	f.providerProxy.Fail(func(_ http.ResponseWriter, request *http.Request) bool {
		mutex.Lock()
		defer mutex.Unlock()
		if request.Method != http.MethodGet && !request.URL.Query().Has("dryRun") {
			writes = append(writes, request.Method+" "+request.URL.Path)
		}
		return false
	})
	return func() []string {
		mutex.Lock()
		defer mutex.Unlock()
		return slices.Clone(writes)
	}
}
