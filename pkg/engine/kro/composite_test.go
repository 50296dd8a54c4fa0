package kro

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const placed = `
kind: ResourceGraphDefinition
metadata: {name: placed}
spec:
  schema: {kind: Piped, apiVersion: v1, group: example.org, spec: {mode: string}}
  defaultTarget: host
  hosts: {namespaces: Isolated}
  pipeline:
    composite: {scope: Namespaced}
    steps: [{name: only, function: only}]
  resources:
  - {id: maps, produced: {apiVersion: v1, kind: ConfigMap}}
`

var placedIsolation = engine.Isolation{Provider: "provider1", Consumer: "consumer1"}

func compilePlaced(t *testing.T, replacements ...string) *engine.Program {
	t.Helper()
	program, errs := Compile(blueprintFromYAML(t, []byte(strings.NewReplacer(replacements...).Replace(placed))), testExport, kindsForTest(t), Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return program
}

func TestACompositeIsWhereItsChildrenAre(t *testing.T) {
	home, others := placedIsolation.Namespace("team"), engine.Isolation{Provider: "provider1", Consumer: "consumer2"}.Namespace("team")
	edits := map[string][]string{
		"claim": {"Namespaced", "LegacyCluster"}, "shared": {"Isolated", "AsWritten"}, "workspace": {"Target: host", "Target: consumer"},
		"written": {"ConfigMap", "ConfigMap, namespace: fixed"},
	}
	for _, c := range []struct{ edits, chosen, seen, child string }{
		{"", "kube-system", home, home},
		{"workspace", home, home, "team"},
		{"shared workspace", "other", "team", "team"},
		{"shared written", "other", "fixed", "fixed"},
		{"claim", "", home, home},
		{"claim", home, home, home},
		{"claim", "kube-system", home, placedIsolation.Namespace("kube-system")},
		{"claim", others, home, placedIsolation.Namespace(others)},
		{"claim written", "other", home, "fixed"},
		{"claim workspace", home, home, "team"},
		{"claim workspace", placedIsolation.Namespace("other"), home, "other"},
		{"claim shared", "other", home, "other"},
		{"claim shared", "", home, ""},
		{"claim shared", others, home, ""},
	} {
		var replacements []string
		for edit := range strings.FieldsSeq(c.edits) {
			replacements = append(replacements, edits[edit]...)
		}
		answer := answerOf(t, "a: {apiVersion: v1, kind: ConfigMap, metadata: {name: chosen, namespace: '"+c.chosen+"'}}")
		plan := planAnswered(compilePlaced(t, replacements...), pipedInstance(t, "plain"), nil, answer)
		if seen := plan.Composite.Namespace + plan.Composite.ClaimNamespace; seen != c.seen {
			t.Errorf("%+v: functions see %s", c, seen)
		}
		switch node := plan.Node("maps"); {
		case (node.Err != nil) != (c.child == ""):
			t.Errorf("%+v: the error is %v", c, node.Err)
		case node.Err == nil && (node.Children[0].Key.Namespace != c.child || node.Children[0].Key.Name != "chosen"):
			t.Errorf("%+v: the child is %v", c, node.Children[0].Key)
		}
	}
}

func takenOverInstance(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	instance := pipedInstance(t, "plain")
	if err := engine.SetComposition(instance, v1alpha1.Composition{Composite: &v1alpha1.CompositeIdentity{Name: "old", Namespace: "former"}}); err != nil {
		t.Fatal(err)
	}
	return instance
}

func TestACompositeThatWasTakenOverStaysInItsNamespace(t *testing.T) {
	answer := answerOf(t, "{kept: {apiVersion: v1, kind: ConfigMap}, new: {apiVersion: v1, kind: ConfigMap}}")
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: schema.GroupResource{Resource: "configmaps"}, Namespace: "elsewhere", Name: "old-1"}
	kept := answer.Objects["kept"].Object.DeepCopy()
	kept.SetLabels(map[string]string{v1alpha1.LabelNode: "maps"})
	kept.SetAnnotations(map[string]string{v1alpha1.AnnotationProducedKey: "kept"})
	plan := planAnswered(compilePlaced(t), takenOverInstance(t), engine.Observed{key: kept}, answer)
	children := plan.Node("maps").Children
	if len(children) != 2 || children[0].Key != key || children[1].Key.Namespace != "former" || children[1].Object.GetLabels()[v1alpha1.LabelComposite] != "old" {
		t.Errorf("the children are %+v", children)
	}
	if len(plan.HostNamespaces) > 0 {
		t.Errorf("krop would create %v", plan.HostNamespaces)
	}
}

func TestWhatIsReadIsFoundInTheCompositesNamespace(t *testing.T) {
	for target, readIn := range map[string]string{"host": "former", "consumer": "team"} {
		program := compilePlaced(t, "    steps:", "    reads: [sizes]\n    steps:",
			"  resources:", "  resources:\n  - {id: sizes, target: "+target+", externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: sizes}}}")
		instance := takenOverInstance(t)
		reference := program.Plan(instance, "consumer1", nil, nil).Node("sizes").Reference
		found := &unstructured.Unstructured{}
		found.SetNamespace(reference.Namespace)
		call := program.Plan(instance, "consumer1", nil, engine.ReadResults{reference.Key(): {Objects: []*unstructured.Unstructured{found}}}).Call
		if shown := call.Reads[configMaps][0].GetNamespace(); found.GetNamespace() != readIn || shown != call.Instance.GetNamespace() {
			t.Errorf("%s: it is read in %s, and shown in %s", target, found.GetNamespace(), shown)
		}
	}
}

func TestAnInvalidCompositeIsRejected(t *testing.T) {
	for _, c := range [][3]string{
		{"kind", "scope: Namespaced", "kind: X Shop"},
		{"scope", "Namespaced", "Global"},
		{"scope", "kind: Piped", "kind: Piped, scope: Cluster"},
		{"connectionSecretsNamespace", "scope: Namespaced", "connectionSecretsNamespace: a.b"},
		{"connectionSecretKeys[1]", "scope: Namespaced", "connectionSecretKeys: [a, a/b]"},
	} {
		_, errs := Compile(blueprintFromYAML(t, []byte(strings.Replace(placed, c[1], c[2], 1))), testExport, kindsForTest(t), Limits{})
		if len(errs) != 1 || errs[0].Field != "spec.pipeline.composite."+c[0] {
			t.Errorf("%s: %v", c[2], errs)
		}
	}
}

func TestACompositeCannotDeclareState(t *testing.T) {
	text := strings.Replace(placed, "kind: Piped,", "kind: Piped, status: {state: '${schema.spec.mode}'},", 1)
	_, errs := Compile(blueprintFromYAML(t, []byte(text)), testExport, kindsForTest(t), Limits{})
	if len(errs) != 1 || !strings.Contains(errs[0].Detail, "compositeState") {
		t.Errorf("got %v", errs)
	}
}
