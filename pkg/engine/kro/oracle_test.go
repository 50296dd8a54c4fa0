package kro

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	krov1alpha1 "github.com/kubernetes-sigs/kro/api/v1alpha1"
	"github.com/kubernetes-sigs/kro/pkg/features"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	"golang.org/x/tools/txtar"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// kro's own builder is the oracle of the compiler: what one accepts, the other accepts, with the same kind, types and
// dependencies. docs/kinds/resourcegraphdefinition.md lists the differences.

func init() {
	// In krop, omit() is always there.
	if err := features.FeatureGate.Set(string(features.CELOmitFunction) + "=true"); err != nil {
		panic(err)
	}
}

// buildWithKro compiles a blueprint with kro's builder, against the kinds of consumers.
func buildWithKro(t testing.TB, blueprint *v1alpha1.ResourceGraphDefinition, schemas Schemas) (*graph.Graph, error) {
	t.Helper()
	build, err := prepareKro(t, blueprint, schemas)
	if err != nil {
		return nil, err
	}
	return build()
}

// prepareKro does what kro's controller has done before it compiles: it has a builder, and the blueprint as its own type.
func prepareKro(t testing.TB, blueprint *v1alpha1.ResourceGraphDefinition, schemas Schemas) (build func() (*graph.Graph, error), err error) {
	t.Helper()
	raw, err := json.Marshal(engine.Defaulted(blueprint.Spec))
	if err != nil {
		return nil, err
	}
	theirs := &krov1alpha1.ResourceGraphDefinition{}
	theirs.Name = blueprint.Name
	if err := json.Unmarshal(raw, &theirs.Spec); err != nil {
		return nil, err
	}
	for _, r := range theirs.Spec.Resources {
		if r.ExternalRef != nil && r.ExternalRef.Metadata.HasSelector() {
			r.ReadyWhen = nil // never holds in kro, and may read more in krop
		}
	}
	kinds := kindsOf{schemas: schemas}
	builder, err := graph.NewBuilder(nil, nil, graph.WithSchemaResolver(kinds), graph.WithRESTMapper(kinds))
	if err != nil {
		t.Fatal(err)
	}
	return func() (compiled *graph.Graph, err error) {
		defer func() {
			if cause := recover(); cause != nil {
				compiled, err = nil, fmt.Errorf("kro panics: %v", cause)
			}
		}()
		return builder.NewResourceGraphDefinition(theirs, graph.Config{
			MaxCollectionSize: budget.ForEachItems.Default, MaxCollectionDimensionSize: budget.Dimensions.Default,
		})
	}, nil
}

// kindsOf tells kro's builder about kinds.
type kindsOf struct {
	meta.RESTMapper
	schemas Schemas
}

func (k kindsOf) ResolveSchema(gvk schema.GroupVersionKind) (*spec.Schema, error) {
	kind, err := k.schemas.Resolve(v1alpha1.TargetConsumer, gvk)
	if err == nil && kind.Schema == nil {
		kind.Schema = anyObject()
	}
	return kind.Schema, err
}

func (k kindsOf) RESTMapping(gk schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	gvk := gk.WithVersion(versions[0])
	kind, err := k.schemas.Resolve(v1alpha1.TargetConsumer, gvk)
	mapping := &meta.RESTMapping{Resource: kind.GVR, GroupVersionKind: gvk, Scope: meta.RESTScopeRoot}
	if kind.Namespaced {
		mapping.Scope = meta.RESTScopeNamespace
	}
	return mapping, err
}

// compareCompilers compiles a blueprint with kro and with krop. allowed are errors that only krop has.
func compareCompilers(t *testing.T, name string, blueprint *v1alpha1.ResourceGraphDefinition, schemas Schemas, allowed func(*field.Error) bool) (accepted bool) {
	t.Helper()
	theirs, err := buildWithKro(t, blueprint, schemas)
	program, errs := Compile(blueprint, testExport, schemas, Limits{})
	switch {
	case err != nil && len(errs) == 0 && readsOwnName(program):
	case err != nil && len(errs) == 0:
		t.Errorf("%s: krop accepts what kro rejects: %v", name, err)
	case err == nil && len(errs) > 0:
		if !slices.ContainsFunc(errs, allowed) && !slices.ContainsFunc(errs, func(err *field.Error) bool { return isSelectorsReadyWhen(blueprint, err) }) {
			t.Errorf("%s: krop rejects what kro accepts: %v", name, errs.ToAggregate())
		}
	case err == nil:
		diff := cmp.Diff(describeKros(theirs), describeProgram(program))
		// Where the elements of a status list have different types, kro takes any of them.
		for try := 0; diff != "" && try < 20; try++ {
			if theirs, err = buildWithKro(t, blueprint, schemas); err != nil {
				t.Fatal(err)
			}
			diff = cmp.Diff(describeKros(theirs), describeProgram(program))
		}
		if diff != "" {
			t.Errorf("%s: -kro +krop:\n%s", name, diff)
		}
		return true
	}
	return false
}

// readsOwnName says whether a template uses this addition of krop's.
func readsOwnName(program *engine.Program) bool {
	for _, n := range program.Graph.(*compiledGraph).nodes {
		if slices.ContainsFunc(n.template.fields, func(f templateField) bool { return f.readsOwnName }) {
			return true
		}
	}
	return false
}

// isSelectorsReadyWhen says whether the error is about a readyWhen that kro doesn't get to see.
func isSelectorsReadyWhen(blueprint *v1alpha1.ResourceGraphDefinition, err *field.Error) bool {
	i := resourceIndex(err.Field)
	return i >= 0 && strings.Contains(err.Field, readyWhenRole) && (&resource{Resource: blueprint.Spec.Resources[i]}).selects()
}

// described is what both compilers make of a blueprint.
type described struct {
	Names  apiextensionsv1.CustomResourceDefinitionNames
	Scope  apiextensionsv1.ResourceScope
	Schema map[string]apiextensionsv1.JSONSchemaProps
	Nodes  []string
}

func describeCRD(crd *apiextensionsv1.CustomResourceDefinition) described {
	properties := crd.DeepCopy().Spec.Versions[0].Schema.OpenAPIV3Schema.Properties
	for _, name := range append(OwnStatusFields(), "observedGeneration") {
		delete(properties["status"].Properties, name)
	}
	return described{Names: crd.Spec.Names, Scope: crd.Spec.Scope, Schema: properties}
}

func describeKros(compiled *graph.Graph) described {
	out := describeCRD(repaired(compiled.CRD))
	for _, id := range compiled.TopologicalOrder {
		node := compiled.Nodes[id]
		perItem := 0
		for _, variable := range node.Variables {
			if variable.Kind.IsIteration() {
				perItem++
			}
		}
		out.Nodes = append(out.Nodes, fmt.Sprintf("%s: %s, namespaced %t, reads %v, %d expressions, %d for each item",
			id, node.Meta.GVR, node.Meta.Namespaced, slices.Sorted(slices.Values(node.Meta.Dependencies)), len(node.Variables), perItem))
	}
	return out
}

func describeProgram(program *engine.Program) described {
	out := describeCRD(program.CRD)
	for _, node := range program.Nodes {
		compiled := program.Graph.(*compiledGraph).nodes[node.ID]
		perItem := 0
		for _, field := range compiled.template.fields {
			if field.perItem {
				perItem++
			}
		}
		out.Nodes = append(out.Nodes, fmt.Sprintf("%s: %s, namespaced %t, reads %v, %d expressions, %d for each item",
			node.ID, node.GVR, node.Namespaced, node.DependsOn, len(compiled.template.fields), perItem))
	}
	return out
}

// anyKind serves every kind, without a schema.
type anyKind struct{}

func (anyKind) Resolve(_ v1alpha1.Target, gvk schema.GroupVersionKind) (Kind, error) {
	clusterScoped := gvk.Kind == "ClusterRole" || gvk.Kind == "ClusterRoleBinding" || gvk.Kind == "Namespace"
	return Kind{GVR: gvk.GroupVersion().WithResource(strings.ToLower(gvk.Kind) + "s"), Namespaced: !clusterScoped}, nil
}

// TestCompilesKrosExamples compares both compilers on every example that kro comes with.
func TestCompilesKrosExamples(t *testing.T) {
	accepted := 0
	for path, blueprint := range kroExamples(t) {
		// One shows status.synced in a column, which the kind doesn't have.
		isColumn := func(err *field.Error) bool {
			return strings.Contains(path, "dogsvscats") && err.Field == "spec.schema.additionalPrinterColumns[1].jsonPath"
		}
		if compareCompilers(t, path, blueprint, anyKind{}, isColumn) {
			accepted++
		}
	}
	if accepted < 30 {
		t.Errorf("only %d examples were compared", accepted)
	}
}

func kroExamples(t *testing.T) map[string]*v1alpha1.ResourceGraphDefinition {
	t.Helper()
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/kubernetes-sigs/kro").Output()
	if err != nil {
		t.Fatalf("kro's sources are not here: %v", err)
	}
	examples := make(map[string]*v1alpha1.ResourceGraphDefinition)
	root := filepath.Join(strings.TrimSpace(string(dir)), "examples")
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(path) != ".yaml" {
			return err
		}
		raw, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, document := range strings.Split(string(raw), "\n---") {
			blueprint := &v1alpha1.ResourceGraphDefinition{}
			if yaml.Unmarshal([]byte(document), blueprint) == nil && blueprint.Kind == "ResourceGraphDefinition" && blueprint.Spec.Schema != nil {
				examples[strings.TrimPrefix(path, root)+"/"+blueprint.Name] = blueprint
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return examples
}

// goldenBlueprints are those of the golden tests, by file.
func goldenBlueprints(t *testing.T, pattern string) map[string][]byte {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no golden files: %v", err)
	}
	out := make(map[string][]byte, len(paths))
	for _, path := range paths {
		archive, err := txtar.ParseFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range archive.Files {
			if file.Name == "blueprint" {
				out[path] = file.Data
			}
		}
	}
	return out
}

// TestCompilesGoldenBlueprints compares both compilers on the blueprints of the golden tests.
func TestCompilesGoldenBlueprints(t *testing.T) {
	never := func(*field.Error) bool { return false }
	for path, raw := range goldenBlueprints(t, "testdata/plan/*.txt") {
		if !compareCompilers(t, path, blueprintFromYAML(t, raw), kindsForTest(t), never) {
			t.Errorf("%s isn't accepted", path)
		}
	}
}

var (
	anExpression = regexp.MustCompile(`\$\{[^{}]*\}`)
	// expressions take the place of others. Some fit anywhere, some nowhere.
	expressions = []string{
		"1", "'x'", "1.5", "true", "null", "[1]", "['x']", "{'a': 'b'}", "{'a': 1}", "dyn(1)", "optional.of('x')", "omit()", "each", "runtime", "schema",
		"schema.spec", "schema.metadata.name", "schema.metadata.labels", "schema.status", "schema.nope", "nope", "nope(1)", "'x' + 1", "1 +", "string(1)",
		"schema.spec.name", "schema.spec.size", "schema.metadata", "{'x': schema.metadata}", "[schema.spec]", "dyn([1])", "dyn('a')", "optional.none()",
		"schema.spec.?nope", "omit() + 'x'", "true ? omit() : 'x'", "true ? 1 : omit()", "[{'name': 'x'}]", "[{'name': 1}]", "{'name': ['x']}", "config",
		"config.data", "config.metadata", "server", "server.spec", "server.status", "server.metadata.name", "[server]", "servers", "servers[0]",
		"servers.map(s, s.spec)", "size(servers)", "lists.range(3)", "lists.range(3).map(i, string(i))", "each.metadata.name", "i",
		"runtime.newCondition({type: 'A', status: 'True'})", "b'x'", "duration('1h')", "quantity('1')", "type(1)", "1u", "has(schema.spec.name)",
		"schema.metadata.?namespace", "size(schema.metadata.name) > 1", "[schema.metadata.name].map(n, n)", "bytes('x')",
		"timestamp('2020-01-01T00:00:00Z')",
	}
)

// TestCompilesChangedBlueprints compares both compilers on golden blueprints in which an expression has been replaced by
// another one, of the same blueprint or of a list.
func TestCompilesChangedBlueprints(t *testing.T) {
	const rounds = 25
	random := rand.New(rand.NewPCG(1, 2))
	textOmitted := func(err *field.Error) bool {
		return strings.HasPrefix(err.Detail, "resource") && strings.Contains(err.Detail, "omit() removes")
	}
	accepted := 0
	for path, raw := range goldenBlueprints(t, "testdata/plan/*.txt") {
		found := anExpression.FindAllStringIndex(string(raw), -1)
		if len(found) == 0 {
			continue
		}
		for range rounds {
			replaced, with := found[random.IntN(len(found))], "${"+expressions[random.IntN(len(expressions))]+"}"
			if other := found[random.IntN(len(found))]; random.IntN(2) == 0 {
				with = string(raw[other[0]:other[1]])
			}
			changed := string(raw[:replaced[0]]) + with + string(raw[replaced[1]:])
			blueprint := &v1alpha1.ResourceGraphDefinition{}
			if yaml.Unmarshal([]byte(changed), blueprint) != nil {
				continue // quotes in quotes
			}
			if compareCompilers(t, fmt.Sprintf("%s, %s instead of %s", path, with, raw[replaced[0]:replaced[1]]), blueprint, kindsForTest(t), textOmitted) {
				accepted++
			}
		}
	}
	if accepted < 50 {
		t.Errorf("only %d were accepted", accepted)
	}
}
