package crossplane_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

const withClaims = "claimNames: {kind: App, plural: apps}"

// readApp takes fields for the specs of a definition and of its Composition.
func readApp(t *testing.T, definition, composition string, more ...*unstructured.Unstructured) *crossplane.API {
	t.Helper()
	apis, notes := crossplane.Read(append(more,
		parse[*unstructured.Unstructured](t, `{apiVersion: apiextensions.crossplane.io/v1, kind: CompositeResourceDefinition,
  spec: {group: example.org, names: {kind: XApp, plural: xapps}, versions: [{name: v1}], `+definition+`}}`),
		parse[*unstructured.Unstructured](t, `{apiVersion: apiextensions.crossplane.io/v1, kind: Composition, metadata: {name: one},
  spec: {compositeTypeRef: {apiVersion: example.org/v1, kind: XApp}, `+composition+`}}`),
	), nil)
	if len(apis) != 1 {
		t.Fatal(notes)
	}
	return apis[0]
}

// compiledOnHost wants one note for each text. It knows the managed kinds Disk and Pool, and Plain, which only has the group of one.
func compiledOnHost(t *testing.T, api *crossplane.API, wantNotes ...string) v1alpha1.ResourceGraphDefinitionSpec {
	t.Helper()
	return compiledWith(t, api, crossplane.Options{Target: v1alpha1.TargetHost}, wantNotes...)
}

func compiledWith(t *testing.T, api *crossplane.API, options crossplane.Options, wantNotes ...string) v1alpha1.ResourceGraphDefinitionSpec {
	t.Helper()
	known, err := builtin.New()
	if err != nil {
		t.Fatal(err)
	}
	define := func(crd *apiextensionsv1.CustomResourceDefinition) {
		if err := known.Add(crd); err != nil {
			t.Fatal(err)
		}
	}
	for _, names := range []string{
		"group: a.io, names: {kind: Disk, plural: disks, categories: [managed]}", "group: a.io, names: {kind: Pool, plural: pools, categories: [managed]}",
		"group: a.upbound.io, names: {kind: Plain, plural: plains}",
	} {
		define(parse[*apiextensionsv1.CustomResourceDefinition](t, `{spec: {scope: Cluster, versions: [{name: v1, served: true,
  schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}}], `+names+`}}`))
	}
	options.Kinds = known
	text, notes, err := api.Blueprint(options)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.EqualFunc(notes, wantNotes, func(note crossplane.Note, want string) bool {
		return strings.Contains(fmt.Sprintf("fatal=%t %s: %s", note.Fatal, note.Field, note.Message), want)
	}) {
		t.Errorf("want the notes %q, got %v", wantNotes, notes)
	}
	for _, standIn := range api.StandIns(options) {
		define(standIn)
	}
	blueprint := parse[*v1alpha1.ResourceGraphDefinition](t, text)
	if _, errs := kro.Compile(blueprint, v1alpha1.ExportKey{Cluster: "provider"}, known, kro.Limits{}); len(errs) > 0 {
		t.Errorf("%v:\n%s", errs, text)
	}
	return blueprint.Spec
}

func outline(spec v1alpha1.ResourceGraphDefinitionSpec) string {
	var lines []string
	for _, r := range spec.Resources {
		line := r.ID
		if p := r.Produced; p != nil {
			line += fmt.Sprintf(" %s keys%v after%v", p.Namespace, p.Keys, p.After)
		} else {
			line += fmt.Sprintf(" %s %s %s", r.ExternalRef.Metadata.Namespace, r.ExternalRef.Metadata.Name, r.ExternalRef.Metadata.Selector.Raw)
		}
		lines = append(lines, strings.Join(strings.Fields(strings.NewReplacer("keys[]", "", "after[]", "").Replace(line)), " "))
	}
	return strings.Join(lines, "; ")
}

func templated(text string) string {
	return fmt.Sprintf(`pipeline: [{step: a, functionRef: {name: a}, input: {apiVersion: gotemplating.fn.crossplane.io/v1beta1, kind: GoTemplate,
  inline: {template: %q}}}, {step: b, functionRef: {name: function-auto-ready}}]`, "{{ $xr := .observed.composite.resource }}\n"+text)
}

func templateOf(apiVersion, kind, key, more string) string {
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata:\n  annotations:\n    {{ setResourceNameAnnotation %s }}\n%s\n", apiVersion, kind, key, more)
}

func listed(resources ...string) string { return "resources: [" + strings.Join(resources, ",") + "]" }

func managed(name, kind, patches string) string {
	return fmt.Sprintf(`{name: %s, base: {apiVersion: a.io/v1, kind: %s, metadata: {labels: {role: %[1]s}}}, patches: [%[3]s]}`, name, kind, patches)
}

func usage(name, by, of string) string {
	return fmt.Sprintf(`{name: %s, base: {apiVersion: protection.crossplane.io/v1beta1, kind: ClusterUsage, spec: {by: %s, of: %s}}}`, name, by, of)
}

func sibling(kind, role string) string {
	return fmt.Sprintf(`{apiVersion: a.io/v1, kind: %s, resourceSelector: {matchControllerRef: true, matchLabels: {role: %s}}}`, kind, role)
}

func TestWhatACompositionBecomes(t *testing.T) {
	disk, pool := managed("a", "Disk", ""), managed("p", "Pool", "")
	uses := usage("u", sibling("Disk", "a"), sibling("Pool", "p"))
	patched := func(from, to string) string {
		return listed(managed("a", "Disk", fmt.Sprintf("{fromFieldPath: %q, toFieldPath: %q}", from, to)))
	}
	templatedDisk := func(more string) string { return templated(templateOf("a.io/v1", "Disk", `"a"`, more)) }
	for name, c := range map[string]struct{ composition, resources, note string }{
		"a Usage": {listed(disk, pool, uses), "disks after[pools]; pools", ""},
		"Usages back to the first kind": {
			listed(disk, managed("b", "Disk", ""), managed("c", "Disk", ""), pool, uses, usage("v", sibling("Pool", "p"), sibling("Disk", "b"))),
			"aDisks keys[a] after[pools]; bDisks keys[b]; disks; pools after[bDisks]", "",
		},
		"Usages in a cycle": {listed(disk, pool, uses, usage("v", sibling("Pool", "p"), sibling("Disk", "a"))), "disks after[pools]; pools", "would wait for each other"},
		"a Usage against the flow of values": {listed(
			managed("a", "Disk", "{type: ToCompositeFieldPath, fromFieldPath: status.id, toFieldPath: status.disk.id}"),
			managed("p", "Pool", "{fromFieldPath: status.disk, toFieldPath: spec.disk}"), uses,
		), "disks; pools", "would wait for each other"},
		"a Usage of a stranger": {listed(disk, managed("q", "Pool", ""), uses), "disks; pools", "spec.resources[2]: the ClusterUsage \"u\" is left out"},
		"a Usage that protects": {listed(disk, usage("u", "null", sibling("Disk", "a"))), "disks", "deletionPolicy"},

		"literal and computed namespaces": {templated(
			templateOf("v1", "ConfigMap", `"fixed"`, "  namespace: audit") + templateOf("v1", "ConfigMap", `(printf "log-%d" 1)`, "  namespace: logs") +
				templateOf("v1", "ConfigMap", `"log-own"`, "  namespace: team-{{ $xr.metadata.name }}"),
		), "logOwnConfigMaps keys[log-own]; auditConfigMaps audit keys[fixed]; logsConfigMaps logs keys[log-*]; configMaps", ""},
		"a placeholder for a namespace": {listed(`{base: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: patched}},
  patches: [{fromFieldPath: spec.claimRef.namespace, toFieldPath: metadata.namespace}]}`), "configMaps", ""},
		"a namespace that it creates": {
			templated(templateOf("v1", "Namespace", `"a"`, "  name: team") + templateOf("v1", "ConfigMap", `"b"`, "  namespace: team")), "namespaces; configMaps", "",
		},
		"kinds in branches, and in a text": {
			templated("apiVersion: a.io/v1\n{{ if .a }}\nkind: Disk\n{{ else }}\nkind: Pool\n{{ end }}\ntext: |\n  ---\n  apiVersion: v1\n  kind: Pod"), "disks; pools", "",
		},
		"a computed kind":      {templated("apiVersion: v1\nkind: {{ .kind }}"), "connection keys[krop-connection-secret]", "fatal=true spec.pipeline[0]"},
		"a computed document":  {templatedDisk("---\n{{ toYaml .object }}"), "connection keys[krop-connection-secret]; disks", "fatal=false spec.pipeline[0]"},
		"only a status":        {templated("apiVersion: example.org/v1\nkind: XApp\nstatus: {a: b}"), "", "no step produces an object"},
		"an unknown patch set": {listed(managed("a", "Disk", "{type: PatchSet, patchSetName: b}")), "disks", "fatal=true spec.resources[0].patches[0]"},
		"a patch of the spec":  {listed(managed("a", "Disk", "{type: ToCompositeFieldPath, fromFieldPath: spec.a}")), "disks", "can't write spec.a"},

		"an environment": {listed(disk) + `, environment: {environmentConfigs: [{ref: {name: site}}]}`, "disks; siteEnvironmentConfig site", "keep them there"},
		"an environment by labels": {
			listed(disk) + `, environment: {environmentConfigs: [{type: Selector, selector: {matchLabels: [{type: Value, key: a, value: b}, {key: c, valueFromFieldPath: spec.c}]}}]}`,
			`disks; existingEnvironmentConfigs {"matchLabels":{"a":"b"}}`, "keep them there",
		},
		"an optional environment": {
			listed(disk) + `, environment: {policy: {resolution: Optional}, environmentConfigs: [{ref: {name: site}}]}`, "disks; existingEnvironmentConfigs {}", "reads every",
		},
		"extra resources": {`pipeline: [{step: a, functionRef: {name: a}, input: {apiVersion: extra-resources.fn.crossplane.io/v1beta1, kind: Input,
  spec: {extraResources: [{apiVersion: v1, kind: ConfigMap, namespace: ops, ref: {name: sizes}}]}}}]`, "sizesConfigMap ops sizes", "no step produces"},
		"details that nothing on the host reads": {
			"writeConnectionSecretsToNamespace: vault, " + listed(`{base: {apiVersion: a.io/v1, kind: Disk}, connectionDetails: [{fromConnectionSecretKey: a}]}`),
			"connection keys[krop-connection-secret]; disks", "",
		},
		"details that a child refers to": {
			"writeConnectionSecretsToNamespace: vault, " + listed(`{base: {apiVersion: a.io/v1, kind: Disk}, connectionDetails: [{fromConnectionSecretKey: a}],
  patches: [{fromFieldPath: metadata.uid, toFieldPath: spec.credentials.secretRef.name}]}`),
			"details vault keys[krop-details]; connection keys[krop-connection-secret]; disks", "",
		},
		"a Secret that the claim names, and an internal one": {templated(
			templateOf("v1", "Secret", `"login"`, "  name: {{ $xr.spec.writeConnectionSecretToRef.name }}") +
				templateOf("v1", "Secret", `"admin"`, "data: {a: {{ .observed.resources.db.connectionDetails.a }} }"),
		), "connection keys[krop-connection-secret login]; secrets", ""},

		"a name from the composite's":    {patched("metadata.name", "metadata.name"), "disks", ""},
		"a name from the claim's":        {patched("metadata.labels[crossplane.io/claim-name]", "metadata.name"), "disks", `the name of Disk "a" is chosen by consumers`},
		"a constant name":                {templatedDisk("  name: main"), "disks", `the name of Disk "a" is constant`},
		"a name that the spec overrides": {templatedDisk("  name: {{ $xr.spec.name | default $xr.metadata.name }}"), "disks", "chosen by consumers"},
		"a name with a unique part":      {templatedDisk("  name: {{ $xr.spec.name }}-{{ $xr.metadata.uid }}"), "disks", ""},
		"an external name":               {patched("spec.id", "metadata.annotations[crossplane.io/external-name]"), "disks", "the external name"},
		"all annotations":                {patched("metadata.annotations", "metadata.annotations"), "disks", "the external name"},
		"an observed external name":      {templatedDisk("    crossplane.io/external-name: a\nspec:\n  managementPolicies:\n  - Observe"), "disks", ""},
		"a selector":                     {patched("spec.id", "spec.forProvider.poolSelector.matchLabels[a.io/id]"), "disks", "a selector's label"},
		"a selector of siblings":         {templatedDisk("spec:\n  forProvider:\n    poolSelector: {matchControllerRef: true, matchLabels: {a: b}}"), "disks", ""},
		"a written Secret":               {templatedDisk("spec:\n  writeConnectionSecretToRef: {namespace: a, name: b}"), "disks", "connection Secret"},
		"any Secret":                     {patched("spec.password", "spec.forProvider.passwordSecretRef"), "disks", "any Secret on the host"},
		"a Secret beside the claim": {
			templatedDisk("spec:\n  keySecretRef:\n    name: {{ $xr.spec.key }}\n    namespace: {{ $xr.spec.claimRef.namespace }}"), "disks", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			spec := compiledOnHost(t, readApp(t, withClaims, c.composition), slices.Collect(strings.Lines(c.note))...)
			if got := outline(spec); got != c.resources {
				t.Errorf("want %s\n got %s", c.resources, got)
			}
			if steps := asJSON(t, spec.Pipeline.Steps); strings.Contains(steps, "ClusterUsage") {
				t.Errorf("a Usage is left in %s", steps)
			}
		})
	}
}

func TestATemplateStillRunsWithoutItsUsage(t *testing.T) {
	const side = "    apiVersion: a.io/v1\n    kind: %s\n    resourceRef:\n      name: {{ $xr.metadata.name }}-%s\n"
	spec := compiledOnHost(t, readApp(t, withClaims, templated(
		templateOf("a.io/v1", "Disk", `"a"`, "  name: {{ $xr.metadata.name }}-a")+"{{- range 2 }}\n"+
			templateOf("apiextensions.crossplane.io/v1alpha1", "Usage", `"u"`, "spec:\n{{- if true }}\n  reason: {{ \"}}\" }}\n{{- end }}\n"+
				fmt.Sprintf("  by:\n"+side+"  of:\n"+side, "Disk", "a", "Disk", "b")+"{{- end }}\n{{- $later := $xr.metadata.name }}")+
			templateOf("a.io/v1", "Disk", `"b"`, "  name: {{ $later }}-b"),
	)))
	if got, want := outline(spec), "bDisks keys[b]; disks after[bDisks]"; got != want {
		t.Errorf("want %s, got %s", want, got)
	}
	text := parse[struct{ Inline struct{ Template string } }](t, string(spec.Pipeline.Steps[0].Input.Raw)).Inline.Template
	parsed, err := template.New("").Funcs(template.FuncMap{"setResourceNameAnnotation": func(key string) string { return "key: " + key }}).Parse(text)
	var out strings.Builder
	if err == nil {
		err = parsed.Execute(&out, parse[map[string]any](t, "observed: {composite: {resource: {metadata: {name: x}}}}"))
	}
	var names []string
	for document := range strings.SplitSeq(out.String(), "\n---\n") {
		if object := parse[*unstructured.Unstructured](t, document); object != nil {
			names = append(names, object.GetName())
		}
	}
	if err != nil || !slices.Equal(names, []string{"x-a", "x-b"}) {
		t.Errorf("got %v, %v from:\n%s", names, err, text)
	}
}

func TestAClaimIsServedAndItsCompositeOnlyIfWanted(t *testing.T) {
	api := readApp(t, withClaims+", connectionSecretKeys: [a]", "writeConnectionSecretsToNamespace: vault, "+listed(managed("a", "Disk", "")))
	if apis := crossplane.WithComposites([]*crossplane.API{api}, func(schema.GroupKind) bool { return false }); len(apis) != 1 {
		t.Errorf("got %d APIs", len(apis))
	}
	var got []string
	for _, each := range crossplane.WithComposites([]*crossplane.API{api}, func(kind schema.GroupKind) bool { return kind.Kind == "XApp" }) {
		spec := compiledOnHost(t, each)
		got = append(got, fmt.Sprintf("%s %s %v", spec.Schema.Kind, spec.Schema.Scope, *spec.Pipeline.Composite))
	}
	if diff := cmp.Diff([]string{"App Namespaced {XApp LegacyCluster vault [a] false}", "XApp Cluster { LegacyCluster vault [a] false}"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestManagedKindsAreToldByTheirCategory(t *testing.T) {
	spec := compiledOnHost(t, readApp(t, withClaims, listed(
		managed("a", "Disk", ""), "{base: {apiVersion: a.upbound.io/v1, kind: Plain}}", "{base: {apiVersion: a.upbound.io/v1, kind: Unknown}}",
	)))
	for i, want := range []bool{true, false, true} {
		if r := spec.Resources[i]; (r.HoldsData != nil) != want || len(r.ReadyWhen) > 0 {
			t.Errorf("%s has holdsData %v and readyWhen %v", r.ID, r.HoldsData, r.ReadyWhen)
		}
	}
}

func TestAutoReadyIsToldByItsPackage(t *testing.T) {
	function := parse[*unstructured.Unstructured](t, `{apiVersion: pkg.crossplane.io/v1, kind: Function, metadata: {name: last},
  spec: {package: "registry.example.org/function-auto-ready:v1"}}`)
	composition := strings.Replace(templated(templateOf("a.io/v1", "Disk", `"a"`, "")), "function-auto-ready", "last", 1)
	if steps := compiledOnHost(t, readApp(t, withClaims, composition, function)).Pipeline.Steps; steps[1].Function != v1alpha1.FunctionAutoReady {
		t.Errorf("the last step calls %s", steps[1].Function)
	}
}

func TestNamesAreMadeValid(t *testing.T) {
	long := strings.Repeat("a", 70)
	composition := strings.NewReplacer("step: a", "step: "+long+"1", "step: b", "step: "+long+"2").Replace(templated(templateOf("a.io/v1", "Disk", `"a"`, "")))
	if spec := compiledOnHost(t, readApp(t, "claimNames: {kind: myApp, plural: myapps}", composition), "write MyApp"); spec.Schema.Kind != "MyApp" {
		t.Errorf("the kind is %s", spec.Schema.Kind)
	}
}

func TestAnExampleTellsLiteralFromComputedNamespaces(t *testing.T) {
	api := readApp(t, withClaims, "pipeline: [{step: a, functionRef: {name: own}}]")
	example := parse[*unstructured.Unstructured](t, "{kind: App, metadata: {name: shop}, spec: {team: red}}")
	for _, namespace := range []string{"audit", "team-red", "krop-default--abc"} {
		api.Returned(example, namespace, parse[*unstructured.Unstructured](t, "{apiVersion: v1, kind: ConfigMap, metadata: {namespace: "+namespace+"}}"))
	}
	api.Ran()
	const want = "connection keys[krop-connection-secret]; auditConfigMaps audit keys[audit]; configMaps"
	if got := outline(compiledOnHost(t, api, "only shows the branches")); got != want {
		t.Errorf("want %s, got %s", want, got)
	}
}
