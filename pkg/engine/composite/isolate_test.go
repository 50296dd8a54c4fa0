package composite

import (
	"cmp"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

type shownNamespaces struct{}

func (shownNamespaces) Namespace(ofConsumer string) string { return "shown-" + ofConsumer }
func (shownNamespaces) Has(onHost string) bool             { return strings.HasPrefix(onHost, "shown-") }

func TestIsolateChangesOnlyWhatTheConsumerHasChosen(t *testing.T) {
	const own = ", " + v1alpha1.LabelConsumerCluster + ": consumer"
	selects := func(labels string) string { return "netSelector: {matchLabels: {" + labels + "}}" }
	reads := func(namespace, name string) string {
		return "keySecretRef: {namespace: " + namespace + ", name: " + name + "}"
	}
	const patch = `{apiVersion: pt.fn.crossplane.io/v1beta1, resources: [{name: a, patches: [{fromFieldPath: spec.id, toFieldPath: spec.forProvider.netSelector.matchLabels.id}]}]}`
	// Without want, the fields stay.
	for name, c := range map[string]struct{ spec, input, fields, live, want string }{
		"a value":                   {spec: "id: a", fields: selects("id: a"), want: selects("id: a" + own)},
		"a formatted value":         {spec: "id: Blue_1", fields: selects("id: netblue-1"), want: selects("id: netblue-1" + own)},
		"a number":                  {spec: "id: 7", fields: selects("id: net-7"), want: selects("id: net-7" + own)},
		"the claim's name":          {fields: selects("id: main"), want: selects("id: main" + own)},
		"a hash by a patch":         {spec: "id: blue", input: patch, fields: selects("id: f00"), want: selects("id: f00" + own)},
		"a patch that is skipped":   {input: patch, fields: selects("id: shared")},
		"no labels":                 {fields: "netSelector: {matchLabels: null}", want: selects(own[1:])},
		"another's label":           {spec: "id: other", fields: selects(v1alpha1.LabelConsumerCluster + ": other"), want: selects(own[1:])},
		"a constant in code":        {spec: "id: a", fields: selects("id: shared")},
		"a constant in YAML":        {spec: "tier: shared", input: `template: "netSelector:\n  matchLabels:\n    id: shared\n"`, fields: selects("id: shared")},
		"a constant in KCL":         {spec: "tier: shared", input: `source: 'netSelector = {matchLabels = {id = "shared"}}'`, fields: selects("id: shared")},
		"a setting":                 {spec: "replicas: 1", fields: selects("id: zone-1")},
		"an unrelated edit":         {spec: "tier: shared", fields: selects("id: shared"), live: selects("id: shared")},
		"a payload":                 {spec: "id: a", fields: "manifest: {" + selects("id: a") + ", " + reads("a", "a") + "}"},
		"a named Secret":            {spec: reads("apps", "key"), fields: reads("apps", "key"), want: reads("shown-apps", "key")},
		"only a Secret's name":      {spec: "id: key", fields: "set: [{" + reads("vault", "key") + "}]", want: "set: [{" + reads("shown-team", "key") + "}]"},
		"a constant Secret":         {spec: "user: admin", input: reads("vault", "admin"), fields: reads("vault", "admin")},
		"a unique Secret":           {fields: reads("vault", "main-oqfzex2llz55toll-key")},
		"a Secret beside the claim": {spec: "id: key", fields: reads("shown-team", "key")},
		"another field's constant": {
			spec: reads("vault", "admin"), input: `template: "keySecretRef: {{ toJson $ref }}\nrootSecretRef: {namespace: vault, name: admin}"`,
			fields: reads("vault", "admin"), want: reads("shown-vault", "admin"),
		},
	} {
		managed := func(fields string) *unstructured.Unstructured { return written(t, "spec: {forProvider: {"+fields+"}}") }
		input, err := yaml.YAMLToJSON([]byte(c.input))
		if err != nil {
			t.Fatal(err)
		}
		source := sourceOf(t, v1alpha1.CompositeLegacyCluster, "metadata: {name: main, namespace: team}, spec: {"+c.spec+"}")
		authored := Authored{Inputs: [][]byte{nil, input}, Settings: []*unstructured.Unstructured{written(t, "data: {net: zone-1}")}}
		live := managed(c.live)
		for range 2 { // the second pass sees what the first has written
			child := Composed{Key: "a", Object: managed(c.fields), Live: live}
			NewIsolator(source, shownNamespaces{}, authored, nil).Isolate(child)
			if live = child.Object; !reflect.DeepEqual(live, managed(cmp.Or(c.want, c.fields))) {
				t.Errorf("%s: got %v", name, live.Object)
			}
		}
	}
}

func TestIsolateLeavesSecretsThatAreSharedOrInAPayload(t *testing.T) {
	source := sourceOf(t, v1alpha1.CompositeLegacyCluster, "metadata: {name: main, namespace: team}, spec: {namespace: apps}")
	const detail = "connectionDetails: [{kind: Secret, namespace: apps, name: key}]"
	for spec, c := range map[string]struct{ shared, moves bool }{
		"forProvider: {namespace: apps}, " + detail:                 {},
		"forProvider: {namespace: other}, " + detail:                {moves: true},
		"forProvider: {keySecretRef: {namespace: apps, name: key}}": {shared: true},
		ConnectionField + ": {namespace: apps, name: key}":          {shared: true, moves: true},
	} {
		object := written(t, "spec: {"+spec+"}")
		child := Composed{Key: "a", Object: object.DeepCopy(), Shared: c.shared}
		NewIsolator(source, shownNamespaces{}, Authored{}, nil).Isolate(child)
		if reflect.DeepEqual(child.Object, object) == c.moves {
			t.Errorf("%s: got %v", spec, child.Object.Object)
		}
	}
}
