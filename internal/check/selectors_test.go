package check

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	everywhere = "{id: found, target: host, externalRef: {apiVersion: v1, kind: Secret, metadata: {selector: {}}}}"
	// storedKinds are those of a revision that has all the resources of these tests.
	storedKinds = `[{target: host, apiVersion: v1, kind: Secret, namespaced: true}, {target: consumer, apiVersion: v1, kind: Secret, namespaced: true},
	  {target: host, apiVersion: v1, kind: Namespace}, {target: host, apiVersion: v1, kind: Node}]`
)

func withRevisions(t *testing.T, graphs ...string) []*blueprint {
	t.Helper()
	b := &blueprint{at: location{cluster: "provider"}}
	b.Name = "finders"
	for i, graph := range graphs {
		r := &revision{}
		if err := yaml.UnmarshalStrict(fmt.Appendf(nil, "{revision: %d, kinds: %s, graph: {%s}}", i+1, storedKinds, graph), &r.Spec); err != nil {
			t.Fatal(err)
		}
		b.revisions = append(b.revisions, r)
	}
	return []*blueprint{b}
}

func TestSelectorsThatReachOthersNamespacesAreNamed(t *testing.T) {
	only := func(replacements ...string) string {
		return "resources: [" + strings.NewReplacer(replacements...).Replace(everywhere) + "]"
	}
	in := func(namespace string) string { return only("selector:", "namespace: '"+namespace+"', selector:") }
	beside := func(resource string) string {
		return "resources: [" + everywhere + ", {id: child, target: host, " + resource + "}]"
	}
	const isolated = "hosts: {namespaces: Isolated}, "
	for graph, named := range map[string]bool{
		only():                                   true,
		only("target: host, ", ""):               false,
		only("selector: {}", "name: one"):        false,
		only("Secret", "Node"):                   false,
		only("Secret", "Namespace"):              true,
		isolated + only():                        false,
		isolated + only("Secret", "Namespace"):   true,
		"hosts: {names: [eu]}, " + only():        false,
		in("monitoring"):                         false,
		in("team-${schema.spec.team}"):           false,
		in("${schema.spec.namespace}"):           true,
		in("${schema.metadata.namespace}"):       false,
		only("target: host", "target: consumer"): false,

		"defaultTarget: host, " + only("target: host, ", ""):              true,
		"schema: {scope: Cluster}, " + in("${schema.metadata.namespace}"): true,

		beside("template: {apiVersion: v1, kind: Secret, metadata: {name: a}}"):                               false,
		beside("template: {apiVersion: v1, kind: Secret, metadata: {name: a, namespace: b}}"):                 true,
		beside("template: {apiVersion: v1, kind: Node, metadata: {name: a}}"):                                 true,
		beside("produced: {apiVersion: v1, kind: Secret}"):                                                    false,
		"schema: {kind: A}, pipeline: {composite: {}}, " + beside("produced: {apiVersion: v1, kind: Secret}"): true,
	} {
		if got := wideSelectorsIn(withRevisions(t, graph), nil); (len(got) == 1) != named {
			t.Errorf("%s: got %v", graph, got)
		}
	}
}

func TestOnlyRevisionsThatAreUsedOnTheSharedHostAreNamed(t *testing.T) {
	const wide = "resources: [" + everywhere + "]"
	following := func(number int64, host string) []*instance {
		i := &instance{}
		i.Status.Composition = v1alpha1.Composition{
			GraphRevision: number, Host: host, Resources: []v1alpha1.ComposedResource{{Target: v1alpha1.TargetHost, Name: "child"}},
		}
		return []*instance{i}
	}
	for name, test := range map[string]struct {
		graphs    []string
		instances []*instance
		want      int
	}{
		"an unused revision":            {[]string{wide, "resources: []"}, following(2, ""), 0},
		"an instance lags behind":       {[]string{wide, "resources: []"}, following(1, ""), 1},
		"once for two revisions":        {[]string{wide, wide}, following(1, ""), 1},
		"on a Host":                     {[]string{"hosts: {names: [eu]}, " + wide}, following(1, "eu"), 0},
		"an instance from before Hosts": {[]string{"hosts: {names: [eu]}, " + wide}, following(1, ""), 1},
		"no revision":                   {nil, nil, 0},
	} {
		report := Report{WideSelectors: wideSelectorsIn(withRevisions(t, test.graphs...), test.instances)}
		if strings.Count(report.String(), `warning: blueprint "finders" of provider provider: the selector of "found"`) != test.want {
			t.Errorf("%s:\n%s", name, report.String())
		}
	}
}
