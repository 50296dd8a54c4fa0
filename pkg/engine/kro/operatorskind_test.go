package kro

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	storeSpec = `
type: object
properties:
  size: {type: integer}
  login: {type: object, properties: {secret: {type: object, required: [name], properties: {name: {type: string}}}, user: {type: string}}}
  sources: {type: array, items: {type: object, properties: {name: {type: string}, namespace: {type: string}}}}
  keyRef: {type: object, properties: {id: {type: string}, namespace: {type: string}}}
  tls: {type: object, properties: {secretName: {type: string}, secretNamespace: {type: string}}}
  metric: {type: object, properties: {namespace: {type: string}}}
  tags: {type: object, additionalProperties: {type: string}}
`
	storeOffering = `
metadata: {name: stores}
spec:
  schema:
    apiVersion: v1
    kind: Store
    from:
      resource: main
      spec: [size, login.user, login.secret.name, "sources[*].name", "sources[*].namespace", keyRef.id, keyRef.namespace, tls.secretName, tls.secretNamespace,
        metric.namespace, tags.name, tags.namespace]
      namespaces: Isolated
  hosts: {namespaces: Isolated}
  resources:
  - id: main
    target: host
    optional: [copy]
    template:
      apiVersion: db.example.org/v1
      kind: store
      metadata: {name: "${schema.metadata.name}"}
      spec: {login: {secret: {name: "${copy.?metadata.name}"}}}
  - id: own
    includeWhen: ["${schema.spec.?login.secret.name.hasValue()}"]
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.login.secret.name}"}, optional: true}
  - id: copy
    target: host
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-login"}, data: "${own.?data}"}
`
	namesLogin = "login: {secret: {name: mine}}"
)

// compileStore takes pairs of a text and its replacement, for the blueprint and the kind.
func compileStore(t *testing.T, edits ...string) (*engine.Program, error) {
	t.Helper()
	edit := strings.NewReplacer(edits...).Replace
	var fields spec.Schema
	if err := yaml.Unmarshal([]byte(edit(storeSpec)), &fields); err != nil {
		t.Fatal(err)
	}
	object, version, kinds := anyObject(), schema.GroupVersion{Group: "db.example.org", Version: "v1"}, maps.Clone(kindsForTest(t))
	object.Extensions, object.Properties["spec"] = nil, fields
	kinds[version.WithKind("store")] = Kind{GVR: version.WithResource("stores"), Namespaced: true, Schema: object}
	program, errs := Compile(blueprintFromYAML(t, []byte(edit(storeOffering))), testExport, kinds, Limits{})
	return program, errs.ToAggregate()
}

// store is an instance whose children are written as they are planned.
type store struct {
	*testing.T
	program  *engine.Program
	observed engine.Observed
	rows     []v1alpha1.ComposedResource
	// source is what reading the consumer's object gives.
	source engine.ReadResult
	status string
}

func newStore(t *testing.T, edits ...string) *store {
	t.Helper()
	program, err := compileStore(t, edits...)
	if err != nil {
		t.Fatal(err)
	}
	return &store{T: t, program: program, observed: engine.Observed{}, status: "{}"}
}

func (s *store) apply(fields string) (plan *engine.Plan) {
	instance := instanceFromYAML(s.T, fmt.Appendf(nil,
		"{apiVersion: kro.run/v1, kind: Store, metadata: {name: shop, namespace: team, uid: c}, spec: {%s}, status: %s}", fields, s.status))
	read := engine.ReadResults{}
	for range 4 {
		plan = s.program.Plan(instance, "consumer1", s.observed, read)
		for _, node := range plan.Nodes {
			if node.Reference != nil {
				read[node.Reference.Key()] = s.source
			}
			for _, child := range node.Children {
				s.observed[child.Key] = child.Object
			}
		}
	}
	s.rows = engine.Rows(plan, s.rows)
	return plan
}

func (s *store) provide(password string) {
	s.source = engine.ReadResult{Objects: []*unstructured.Unstructured{{Object: map[string]any{"data": map[string]any{"password": password}}}}}
}

func (s *store) expectSpec(plan *engine.Plan, want string) {
	s.Helper()
	main := plan.Node("main")
	if len(main.Children) != 1 {
		s.Fatalf("main is not planned: %v, %v", main.Waiting, main.Err)
	}
	want = strings.NewReplacer("(team)", s.isolated("team"), "(other)", s.isolated("other")).Replace(want)
	if got := main.Children[0].Object.Object["spec"]; engine.HashOf(got) != engine.HashOf(instanceFromYAML(s.T, brokerOrder(want)).Object["spec"]) {
		s.Errorf("got %v, want %s", got, want)
	}
}

func (s *store) isolated(namespace string) string {
	return engine.Isolation{Provider: s.program.Export.Cluster, Consumer: "consumer1"}.Namespace(namespace)
}

func (s *store) expectReady(plan *engine.Plan, want bool) {
	s.Helper()
	if health := engine.Summarize(plan, s.rows, nil); (health.Summary == v1alpha1.SummaryActive) != want {
		s.Errorf("the instance is %+v", health)
	}
}

func TestACopyStaysWhileItsOptionalSourceIsAbsent(t *testing.T) {
	s := newStore(t)
	const referred = "login: {secret: {name: shop-login}}"
	plan := s.apply(namesLogin)
	s.expectSpec(plan, referred)
	s.expectReady(plan, true)
	if len(s.observed) != 1 {
		t.Errorf("a copy of nothing was written: %v", s.observed)
	}

	s.provide("one")
	s.expectSpec(s.apply(namesLogin), referred)
	s.source = engine.ReadResult{}
	plan = s.apply(namesLogin + ", size: 2")
	s.expectSpec(plan, referred+", size: 2")
	s.expectReady(plan, true)
	if stale := engine.Stale(plan, s.rows); len(stale) > 0 || len(s.observed) != 2 {
		t.Errorf("of %d children, these would go: %v", len(s.observed), stale)
	}

	plan = s.apply("size: 2")
	s.expectSpec(plan, "size: 2")
	if stale := engine.Stale(plan, s.rows); len(stale) != 1 || stale[0].ID != "copy" {
		t.Errorf("without the reference, these go: %v", stale)
	}
}

func TestOnlyAnOptionalObjectThatWasReadIsAbsent(t *testing.T) {
	failing, required := newStore(t), newStore(t, ", optional: true", "")
	failing.source.Failure = "the server is down"
	for _, s := range []*store{failing, required} {
		s.expectReady(s.apply(namesLogin), false)
		if len(s.observed) > 0 {
			t.Errorf("it has written %v", s.observed)
		}
	}
	if _, err := compileStore(t, `{name: "${schema.spec.login.secret.name}"}`, "{selector: {}}"); !strings.Contains(fmt.Sprint(err), "externalRef.optional") {
		t.Errorf("with a selector: %v", err)
	}
}

func TestAnEmptyObjectIsOnlyPassedOnIfTheConsumerHasWrittenIt(t *testing.T) {
	for _, fields := range []string{"", "login: {}", "login: {user: a}"} {
		s := newStore(t)
		s.expectSpec(s.apply(fields), fields)
	}
}

func TestANamespaceInAReferenceIsTheConsumersOwn(t *testing.T) {
	others := engine.Isolation{Provider: testExport.Cluster, Consumer: "consumer2"}.Namespace("team")
	const unrelated = "metric: {namespace: AWS/EC2}, tags: {name: a, namespace: b}"
	for written, want := range map[string]string{
		"sources: [{name: a, namespace: team}, {namespace: other}, {name: b}]": "sources: [{name: a, namespace: (team)}, {namespace: (other)}, {name: b}]",
		"keyRef: {namespace: other}, tls: {secretNamespace: team}":             "keyRef: {namespace: (other)}, tls: {secretNamespace: (team)}",
		"keyRef: {namespace: " + others + "}":                                  "keyRef: {namespace: " + newStore(t).isolated(others) + "}",
		unrelated:                                                              unrelated,
	} {
		s := newStore(t)
		s.expectSpec(s.apply(written), want)
	}
	if failure := newStore(t).apply("keyRef: {namespace: a/b}").Node("main").Err; failure == nil || fmt.Sprint(failure.Fields) != "[spec.keyRef.namespace]" {
		t.Errorf("a text that is no namespace: %+v", failure)
	}
	fixed := newStore(t, " keyRef.namespace,", "", "spec: {login:", "spec: {keyRef: {namespace: platform}, login:")
	fixed.expectSpec(fixed.apply(""), "keyRef: {namespace: platform}")
}

func TestARunningChildKeepsANamespaceUntilItsReferenceChanges(t *testing.T) {
	const shared = "{name: a, namespace: other}"
	s := newStore(t, "      namespaces: Isolated\n", "")
	if warnings := fmt.Sprint(s.program.AllWarnings()); !strings.Contains(warnings, "spec.sources[*].namespace") || !strings.Contains(warnings, "from.namespaces: Isolated") {
		t.Errorf("the warnings are %s", warnings)
	}
	s.expectSpec(s.apply("sources: ["+shared+"]"), "sources: ["+shared+"]")

	s.program = newStore(t).program
	if warnings := fmt.Sprint(s.program.AllWarnings()); strings.Contains(warnings, "consumers choose the namespace") {
		t.Errorf("the warnings are %s", warnings)
	}
	s.expectSpec(s.apply("size: 2, sources: [{name: b, namespace: other}, "+shared+"]"), "size: 2, sources: [{name: b, namespace: (other)}, "+shared+"]")
	s.expectSpec(s.apply("sources: [{name: admin, namespace: other}]"), "sources: [{name: admin, namespace: (other)}]")
	s.expectSpec(s.apply("sources: ["+shared+"]"), "sources: [{name: a, namespace: (other)}]")
}

func TestAMovedInstanceKeepsItsNamesAndItsNamespace(t *testing.T) {
	for children, copied := range map[string]string{"main: old, copy: mine": "mine", "main: old": "old-login"} {
		s := newStore(t)
		s.status = "{composition: {composite: {name: old, namespace: before, children: {" + children + "}}}}"
		s.provide("one")
		plan := s.apply(namesLogin + ", sources: [{name: a, namespace: team}, {name: a, namespace: other}]")
		s.expectSpec(plan, "login: {secret: {name: "+copied+"}}, sources: [{name: a, namespace: before}, {name: a, namespace: (other)}]")
		var got []string
		for _, row := range s.rows {
			got = append(got, row.Namespace+"/"+row.Name)
		}
		if want := "[before/" + copied + " before/old]"; fmt.Sprint(got) != want || plan.Node("own").Reference.Namespace != "team" {
			t.Errorf("got %v, want %s; it reads in %s", got, want, plan.Node("own").Reference.Namespace)
		}
	}
}

// withBanners gives the kind more fields, which consumers can set.
func withBanners(count int, schemaOf func(int) string, more ...string) []string {
	var declared, chosen string
	for i := range count {
		declared, chosen = declared+fmt.Sprintf("  banner%d: %s\n", i, schemaOf(i)), chosen+fmt.Sprintf("banner%d, ", i)
	}
	for _, name := range more {
		declared, chosen = declared+"  "+name+": {type: string}\n", chosen+name+", "
	}
	return []string{"  size:", declared + "  size:", "[size, ", "[" + chosen + "size, "}
}

func TestARepeatedPatternCountsLessThanDifferentOnes(t *testing.T) {
	const pattern = "{type: string, pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?([.][a-z]([-a-z0-9]*[a-z0-9])?)*%d$'}"
	if _, err := compileStore(t, withBanners(400, func(int) string { return fmt.Sprintf(pattern, 0) })...); err != nil {
		t.Errorf("one pattern: %v", err)
	}
	if _, err := compileStore(t, withBanners(400, func(i int) string { return fmt.Sprintf(pattern, i) })...); !strings.Contains(fmt.Sprint(err), "simpler patterns") {
		t.Errorf("400 patterns: %v", err)
	}
}

func TestTheWarningOfSharedNamesBeginsWithTheLikelyOnesAndCountsTheRest(t *testing.T) {
	warnings := fmt.Sprint(newStore(t, withBanners(20, func(int) string { return "{type: string}" }, "hostname")...).program.AllWarnings())
	if !strings.Contains(warnings, "value in spec.hostname, ") || !strings.Contains(warnings, " more, ") || strings.Contains(warnings, "unique: [spec") {
		t.Errorf("the warnings are %s", warnings)
	}
}

func TestACopyStaysUntilTheOperatorsObjectNoLongerNamesIt(t *testing.T) {
	s := newStore(t)
	s.provide("a")
	s.apply(namesLogin)
	unset := instanceFromYAML(t, []byte("{apiVersion: kro.run/v1, kind: Store, metadata: {name: shop, namespace: team, uid: c}, spec: {size: 1}}"))
	if stale := engine.Stale(s.program.Plan(unset, "consumer1", s.observed, nil), s.rows); len(stale) > 0 {
		t.Errorf("before the update: %+v", stale)
	}
	if stale := engine.Stale(s.apply("size: 1"), s.rows); len(stale) != 1 {
		t.Errorf("after the update: %+v", stale)
	}
}
