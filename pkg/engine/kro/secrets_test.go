package kro

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine"
)

// compileResources puts objects into the instance's namespace, unless their metadata begins with another.
func compileResources(t *testing.T, resources string) (*engine.Program, field.ErrorList) {
	t.Helper()
	return Compile(blueprintFromYAML(t, []byte(`
metadata: {name: things}
spec:
  schema: {kind: Thing, apiVersion: v1, group: example.org, spec: {text: string, tier: 'string | enum="a,b"'}}
  defaultTarget: host
  resources:
`+strings.ReplaceAll(resources, "{name: ", `{namespace: "${schema.metadata.namespace}", name: `))), testExport, kindsForTest(t), Limits{})
}

func programOfResources(t *testing.T, resources string) *engine.Program {
	t.Helper()
	program, errs := compileResources(t, resources)
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return program
}

const webInstance = `{apiVersion: example.org/v1, kind: Thing, metadata: {name: web, namespace: team, uid: u1}, spec: {}}`

func TestTemplateReadsItsFinalName(t *testing.T) {
	const resources = `
  - id: one
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {own: "${one.metadata.namespace}/${one.metadata.name}"}}
  - id: many
    forEach: [{zone: '${["a", "b"]}'}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${zone}"}, data: {own: "${each.metadata.namespace}/${each.metadata.name}"}}
`
	for _, namespaces := range []string{"AsWritten", "Isolated"} {
		program := programOfResources(t, resources+"  hosts: {namespaces: "+namespaces+"}")
		plan := program.Plan(instanceFromYAML(t, []byte(webInstance)), "consumer1", nil, nil)
		children := slices.Concat(plan.Nodes[0].Children, plan.Nodes[1].Children)
		if len(children) != 3 {
			t.Fatalf("%s: %+v", namespaces, plan.Nodes)
		}
		for _, child := range children {
			if got, _, _ := unstructured.NestedString(child.Object.Object, "data", "own"); got != child.Key.Namespace+"/"+child.Key.Name || got == "team/web" {
				t.Errorf("%s: %v reads %q", namespaces, child.Key, got)
			}
		}
	}
}

func TestInvalidUsesOfGenerateSharedAndOwnName(t *testing.T) {
	const secret = ", template: {apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {user: me}}"
	var many []string
	for i := range maxGeneratedKeys + 1 {
		many = append(many, fmt.Sprintf("k%d: {}", i))
	}
	for resource, want := range map[string]string{
		"generate: {k: {}}, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: s}}": "generate",
		"generate: {k: {}}, externalRef: {apiVersion: v1, kind: Secret, metadata: {name: s}}": "generate",
		"generate: {k: {}}, updatePolicy: RunOnce" + secret:                                   "generate",
		"generate: {" + strings.Join(many, ", ") + "}" + secret:                               "generate",
		"generate: {k: {}}, externalFields: [data]" + secret:                                  "generate.k",
		"generate: {}" + secret:                                                                               "generate",
		"generate: {user: {}}" + secret:                                                                       "generate.user",
		"generate: {a/b: {}}" + secret:                                                                        "generate[a/b]",
		"generate: {k: {length: 7}}" + secret:                                                                 "generate.k.length",
		"generate: {k: {length: 1025}}" + secret:                                                              "generate.k.length",
		"generate: {k: {renewOn: '${schema.spec.typo}'}}" + secret:                                            "generate.k.renewOn",
		"generate: {k: {renewOn: '${schema.spec.text'}}" + secret:                                             "generate.k.renewOn",
		"generate: {k: {renewOn: '${s.data.k}'}}" + secret:                                                    "generate.k.renewOn",
		"target: consumer, shared: true" + secret:                                                             "shared",
		"template: {apiVersion: v1, kind: Secret, metadata: {name: '${s.metadata.name}'}}":                    "template.metadata.name",
		"template: {apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {a: '${s.metadata.uid}'}}": "template.stringData.a",
	} {
		if _, errs := compileResources(t, "  - {id: s, "+resource+"}"); len(errs) != 1 || errs[0].Field != "spec.resources[0]."+want {
			t.Errorf("%s: got %v, want an error at %s", resource, errs, want)
		}
	}
}

func TestAnImmutableSecretCannotBeRenewed(t *testing.T) {
	for value, want := range map[string]bool{"{renewOn: a}": true, "{}": false} {
		_, errs := compileResources(t, "  - {id: s, generate: {k: "+value+"}, template: {apiVersion: v1, kind: Secret, metadata: {name: s}, immutable: true}}")
		if got := slices.ContainsFunc(errs, func(err *field.Error) bool { return err.Field == "spec.resources[0].generate.k.renewOn" }); got != want {
			t.Errorf("%s: got %v", value, errs)
		}
	}
}

func TestGeneratedSecretHoldsDataAndFollowsWhatRenewOnReads(t *testing.T) {
	program := programOfResources(t, `
  - {id: a, generate: {k: {renewOn: "${schema.metadata.labels.round}${b.metadata.name}"}}, template: {apiVersion: v1, kind: Secret, metadata: {name: a}}}
  - {id: b, generate: {k: {}}, holdsData: false, template: {apiVersion: v1, kind: Secret, metadata: {name: b}}}`)
	if b, a := &program.Nodes[0], &program.Nodes[1]; a.ID != "a" || !engine.HoldsData(a) || engine.HoldsData(b) {
		t.Errorf("got %+v", program.Nodes)
	}
	before, after := instanceFromYAML(t, []byte(webInstance)), instanceFromYAML(t, []byte(webInstance))
	if after.SetLabels(map[string]string{"round": "2"}); !program.ChangesPlan(before, after) {
		t.Error("a label that renewOn reads changes no plan")
	}
}

func TestSeededStringWarnsInTheValuesOfASecret(t *testing.T) {
	program := programOfResources(t, strings.ReplaceAll(`
  - {id: a, template: {apiVersion: v1, kind: Secret, metadata: {namespace: ns, name: "${SEEDED}"}, stringData: {url: "db://${SEEDED}"}}}
  - {id: b, template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: ns, name: b}, data: {id: "${SEEDED}"}}}`, "SEEDED", "random.seededString(8, schema.metadata.uid)"))
	if got := program.Warnings; len(got) != 1 || got[0].Field != "spec.resources[0].template.stringData.url" {
		t.Errorf("got %v", got)
	}
}

func TestReferencesThatConsumersChooseWarn(t *testing.T) {
	for _, test := range []struct {
		metadata, more string
		warns, guarded bool
	}{
		{`namespace: ns, name: "${schema.metadata.name}-tls"`, "", true, true},
		{`namespace: ns, name: "${cert.data.plain}"`, "", true, true},
		{`namespace: ns, name: "${schema.spec.?text.orValue(cert.metadata.name)}"`, "", true, true},
		{`namespace: ns, name: "${schema.spec.text != '' ? schema.spec.text : cert.metadata.name}-tls"`, "", true, true},
		{`name: tls`, "", true, true},
		{`selector: {matchLabels: {app: "${schema.spec.text}"}}`, "", true, false},
		{`namespace: ns, name: "${cert.data.ofOperator}"`, "", false, true},
		{`namespace: ns, name: "${cert.data.hashed}"`, "", false, false},
		{`namespace: "${cert.metadata.namespace}", name: "${cert.metadata.name}-${schema.spec.text}"`, "", false, false},
		{`name: "${schema.metadata.uid}"`, "", false, false},
		{`name: "${schema.metadata.annotations['krop.opendefense.cloud/consumer-cluster']}-${schema.spec.text}"`, "", false, false},
		{`namespace: ns, name: tls`, "", false, false},
		{`namespace: ns, name: "${schema.spec.tier}"`, "", false, false},
		{`namespace: ns, name: "${schema.spec.text == '' ? 'a' : 'b'}"`, "", false, false},
		{`name: "${schema.spec.text}"`, "    shared: true", false, false},
		{`name: "${schema.spec.text}"`, "    target: consumer", false, false},
		{`name: "${schema.spec.text}"`, "  hosts: {namespaces: Isolated}", false, false},
		{`namespace: ns, name: "${schema.spec.text}"`, "  hosts: {namespaces: Isolated}", true, true},
	} {
		program := programOfResources(t, `
  - id: cert
    shared: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {plain: "${schema.metadata.name}", hashed: "${cert.metadata.name}-tls"}}
  - id: issued
    externalRef: {apiVersion: v1, kind: Secret, metadata: {`+test.metadata+"}}\n"+test.more)
		if warns := len(program.Warnings) > 0; warns != test.warns || program.Nodes[1].Guarded != test.guarded {
			t.Errorf("%+v: got warnings %v, guarded %t", test, program.Warnings, program.Nodes[1].Guarded)
		}
	}
}
