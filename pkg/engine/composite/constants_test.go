package composite

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

func TestConstantsOfAFunctionAreToldFromTheConsumersNames(t *testing.T) {
	manifest := func(namespace, name, config string) string {
		return "apiVersion: kubernetes.crossplane.io/v1alpha2, kind: Object, metadata: {name: own}, spec: {providerConfigRef: {name: " + config +
			"}, forProvider: {manifest: {kind: ConfigMap, metadata: {namespace: " + namespace + ", name: '" + name + "'}}}}"
	}
	hosts := func(a, b string) string {
		return "apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {rules: [{host: '" + a + "'}, {host: '" + b + "'}]}"
	}
	patch := func(to string) string {
		return `{apiVersion: pt.fn.crossplane.io/v1beta1, resources: [{name: a, patches: [{fromFieldPath: spec.id, toFieldPath: "` + to + `"}]}]}`
	}
	for name, c := range map[string]struct{ spec, input, object, want string }{
		"a constant in code":         {spec: "id: blue", object: manifest("system", "settings", "local"), want: "settings"},
		"a constant that is a value": {spec: "id: blue", input: `template: "metadata:\n  name: blue\n"`, object: manifest("system", "blue", "local"), want: "blue"},
		"a value":                    {spec: "id: blue", object: manifest("system", "blue-settings", "local")},
		"the instance's name":        {object: manifest("system", "main", "local")},
		"a value that is read":       {object: manifest("system", "green", "local")},
		"a setting":                  {object: manifest("system", "logs-123456", "local"), want: "logs-123456"},
		"a key of a map":             {spec: "topics: {orders: {size: 3}}", object: manifest("system", "orders", "local")},
		"a field's name":             {spec: "db: {settings: 3}", input: "template: .spec.db.settings", object: manifest("system", "settings", "local"), want: "settings"},
		"items of a text":            {spec: "urls: 'https://a.org,b.org'", object: hosts("a.org", "b.org")},
		"a value of a Secret":        {object: manifest("system", "purple", "local")},
		"the default config":         {spec: "id: default", object: manifest("system", "settings", "default"), want: "settings"},
		"a later constant host": {
			spec: "id: api", input: `template: "rules:\n- host: {{ .id }}\n- host: api.org\n"`, object: hosts("api.net", "api.org"), want: "api.org",
		},
		"a hash":                   {object: manifest("system", "x-16477688", "local")},
		"a patch":                  {spec: "id: blue", input: patch("spec.forProvider.manifest.metadata.name"), object: manifest("system", "sky", "local")},
		"a patch of an item":       {spec: "id: blue", input: patch("spec.rules[0].host"), object: hosts("sky.org", "sky.org")},
		"the instance's namespace": {object: manifest("team", "settings", "local")},
		"a chosen provider config": {spec: "id: blue", object: manifest("system", "settings", "blue")},
		"the object's own name":    {object: manifest("system", "", "local")},
		"one of a list":            {spec: "id: blue", object: hosts("Apps.org", "blue.org"), want: "apps.org"},
		"a chosen wildcard":        {spec: "id: '*'", object: hosts("*", "*")},
	} {
		input, err := yaml.YAMLToJSON([]byte(c.input))
		if err != nil {
			t.Fatal(err)
		}
		source := sourceOf(t, "", "metadata: {name: main, namespace: team}, spec: {"+c.spec+"}")
		authored := Authored{Inputs: [][]byte{input}, Settings: []*unstructured.Unstructured{written(t, "data: {logs: logs-123456}")}}
		constants := NewConstants(source, authored, []*unstructured.Unstructured{written(t, "data: {color: green}"), written(t, "{kind: Secret, data: {color: cHVycGxl}}")})
		object := written(t, "{"+c.object+"}")
		if got := strings.Join(constants.In("a", object, knownkinds.Rules(object.GroupVersionKind())[0]), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
