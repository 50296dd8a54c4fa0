package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/engine"
)

func parse(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	if text == "" {
		return nil
	}
	object := &unstructured.Unstructured{}
	encoded, err := yaml.YAMLToJSON([]byte(text))
	if err == nil {
		err = object.UnmarshalJSON(encoded)
	}
	if err != nil {
		t.Fatal(err)
	}
	return object
}

func TestDiffNamesFieldsAsPeopleDo(t *testing.T) {
	const identity = "apiVersion: v1\nkind: Thing\nmetadata: {name: a}\n"
	const blueprint = "apiVersion: krop.opendefense.cloud/v1alpha1\nkind: ResourceGraphDefinition\nmetadata: {name: a}\nspec:\n  resources: "
	for name, test := range map[string]struct {
		before, after string
		want          []string
	}{
		"same": {before: identity, after: identity},
		"new object": {
			after: identity + "data: {b: x, a: 1, none: {}}",
			want:  []string{"data.a: -> 1", `data.b: -> "x"`},
		},
		"server fields and status": {
			before: "apiVersion: v1\nkind: Thing\nmetadata: {name: a, resourceVersion: '1', uid: x, annotations: {kcp.io/cluster: c}}\nstatus: {a: 1}",
			after:  "apiVersion: v1\nkind: Thing\nmetadata: {name: a, resourceVersion: '2', generation: 3, managedFields: [{}]}\nstatus: {a: 2}",
		},
		"keys with dots": {
			before: "apiVersion: v1\nkind: Thing\nmetadata: {name: a, labels: {a.b/c: old}}",
			after:  "apiVersion: v1\nkind: Thing\nmetadata: {name: a, labels: {a.b/c: new}}",
			want:   []string{`metadata.labels["a.b/c"]: "old" -> "new"`},
		},
		"lists by name": {
			before: identity + "spec: {c: [{name: x, v: 1}, {name: b, v: 1}]}",
			after:  identity + "spec: {c: [{name: z, v: 1}, {name: x, v: 2}]}",
			want:   []string{`spec.c[b].name: "b" ->`, "spec.c[b].v: 1 ->", "spec.c[x].v: 1 -> 2", `spec.c[z].name: -> "z"`, "spec.c[z].v: -> 1"},
		},
		"lists by place": {
			before: identity + "spec: {c: [{v: 1}]}", after: identity + "spec: {c: [{v: 2}, {v: 3}]}",
			want: []string{"spec.c[0].v: 1 -> 2", "spec.c[1].v: -> 3"},
		},
		"an inserted resource": {
			before: blueprint + "[{id: a, v: 1}, {id: b, v: 2}]", after: blueprint + "[{id: c}, {id: a, v: 1}, {id: b, v: 3}]",
			want: []string{"spec.resources[b].v: 2 -> 3", `spec.resources[c].id: -> "c"`},
		},
		"a removed and a renamed resource": {
			before: blueprint + "[{id: a}, {id: b, v: 2}]", after: blueprint + "[{id: c, previousId: b, v: 2}]",
			want: []string{`spec.resources[a].id: "a" ->`, `spec.resources[c].id: "b" -> "c"`, `spec.resources[c].previousId: -> "b"`},
		},
		"reordered resources": {
			before: blueprint + "[{id: a, v: 1}, {id: b, v: 2}]", after: blueprint + "[{id: b, v: 2}, {id: a, v: 1}]",
			want: []string{`spec.resources[*].id: ["a","b"] -> ["b","a"]`},
		},
		"resources that keep their places": {
			before: blueprint + "[{id: a, v: 1}]", after: blueprint + "[{id: a, v: 2}, {id: b}]",
			want: []string{"spec.resources[0].v: 1 -> 2", `spec.resources[1].id: -> "b"`},
		},
		"ids of another kind": {
			before: identity + "spec: {resources: [{id: a}]}", after: identity + "spec: {resources: [{id: b}, {id: a}]}",
			want: []string{`spec.resources[0].id: "a" -> "b"`, `spec.resources[1].id: -> "a"`},
		},
		"lists of values": {
			before: identity + "spec: {c: [a]}", after: identity + "spec: {c: [b, a]}",
			want: []string{`spec.c: ["a"] -> ["b","a"]`},
		},
		"another type": {
			before: identity + "spec: {c: [a]}", after: identity + "spec: {c: {a: 1}}",
			want: []string{`spec.c: ["a"] -> {"a":1}`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, change := range engine.Diff(parse(t, test.before), parse(t, test.after)) {
				got = append(got, strings.Join(strings.Fields(fmt.Sprintf("%s: %s -> %s", change.Path, []byte(change.Old), []byte(change.New))), " "))
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestDiffHidesValuesOfSecretsAndShortensLongOnes(t *testing.T) {
	const secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: a, annotations: {kubectl.kubernetes.io/last-applied-configuration: '%[1]s'}}\n"
	changes := engine.Diff(parse(t, fmt.Sprintf(secret+"data: {a: %[1]s}", "b2xk")), parse(t, fmt.Sprintf(secret+"stringData: {a: %[1]s, b: %[1]s}", "acorn")))
	if len(changes) != 2 {
		t.Errorf("got %d changes, want 2", len(changes))
	}
	for _, change := range changes {
		if text := string(change.Old) + string(change.New); strings.Contains(text, "b2xk") || strings.Contains(text, "acorn") || !strings.Contains(text, "hidden") {
			t.Errorf("%s shows %s", change.Path, text)
		}
	}
	long := parse(t, "apiVersion: v1\nkind: Thing\nmetadata: {name: a}\ndata: {a: "+strings.Repeat("x", 1<<20)+"}")
	if changes := engine.Diff(nil, long); len(changes) != 1 || len(changes[0].New) > 2048 {
		t.Errorf("a long value is not shortened: %d changes", len(changes))
	}
}
