package compose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
)

const withSelector = `
spec:
  schema:
    {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {pods: "map[string]string", selector: "map[string]string", gate: string}}
  resources:
  - {id: service, template: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: "${schema.spec.selector}", ports: [{port: 80}]}}}
  - id: gate
    readyWhen: ["${gate.data.is == 'open'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: gate}, data: {is: "${schema.spec.gate}"}}
  - id: web
    after: [gate]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template: {metadata: {labels: "${schema.spec.pods}"}, spec: {containers: [{name: web, image: web}]}}
`

func labelled(pods, selector, gate string) map[string]any {
	asMap := func(text string) map[string]any {
		all := map[string]any{}
		for label := range strings.SplitSeq(text, ",") {
			key, value, _ := strings.Cut(label, "=")
			all[key] = value
		}
		return all
	}
	return map[string]any{"pods": asMap(pods), "selector": asMap(selector), "gate": gate}
}

func newSelecting(t *testing.T) *fixture {
	t.Helper()
	t.Parallel()
	f := newFixture(t, withSelector, labelled("app=web,version=1", "app=web,version=1", "open"))
	f.write()
	f.finishRollout(1)
	return f
}

func (f *fixture) expectSelector(want string) {
	f.Helper()
	_, service := f.live("service")
	if got, _, _ := unstructured.NestedStringMap(service.Object, "spec", "selector"); labels.Set(got).String() != want {
		f.Errorf("the selector is %v, want %s", got, want)
	}
}

func TestAServiceKeepsItsSelectorUntilTheNewPodsCanTakeOver(t *testing.T) {
	for name, c := range map[string]struct{ pods, selector, atFirst, besideOld string }{
		"a new label":          {"app=web,team=a,version=1", "app=web,team=a,version=1", "app=web,version=1", "app=web,version=1"},
		"a new value":          {"app=web,version=2", "app=web,version=2", "app=web,version=1", "app=web,version=2"},
		"a label goes":         {"app=web", "app=web", "app=web", "app=web"},
		"other Pods":           {"app=web,version=2", "app=green,version=2", "app=green,version=2", "app=green,version=2"},
		"an operator's label":  {"app=web,version=2", "app=web,role=primary", "app=web,role=primary", "app=web,role=primary"},
		"Pods of any workload": {"app=web,version=2", "version=2", "version=2", "version=2"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSelecting(t)
			f.succeeds(f.update(labelled(c.pods, c.selector, "open")))
			f.expectSelector(c.atFirst)
			for available, want := range []string{c.atFirst, c.besideOld} { // of the new Pods, beside an old one
				f.patchChild("web", fmt.Sprintf(`{"status":{"observedGeneration":2,"replicas":2,"readyReplicas":%[1]d,"availableReplicas":%[1]d}}`, 1+available), "status")
				f.reconcile()
				f.expectSelector(want)
				f.expectOnlyReads()
			}
			f.finishRollout(1)
			f.expectSelector(c.selector)
			f.expectOnlyReads()
		})
	}
}

func TestAServiceKeepsItsSelectorWhileItsWorkloadWaits(t *testing.T) {
	f := newSelecting(t)
	f.succeeds(f.update(map[string]any{"gate": "shut"}))
	f.succeeds(f.update(labelled("app=web,version=2", "app=web,version=2", "shut")))
	f.expectSelector("app=web,version=1")
	f.succeeds(f.update(map[string]any{"gate": "open"}))
	f.finishRollout(1)
	f.expectSelector("app=web,version=2")
}

func TestAServiceKeepsItsSelectorForTheSlowestOfItsWorkloads(t *testing.T) {
	t.Parallel()
	_, web, _ := strings.Cut(withSelector, "  - id: web\n")
	slow := "  - id: slow\n" + strings.Replace(web, "metadata: {name: web}", "metadata: {name: slow}", 1)
	f := newFixture(t, withSelector+slow, labelled("app=web,version=1", "app=web,version=1", "open"))
	f.write()
	f.succeeds(f.update(labelled("app=web,version=2", "app=web,version=2", "open")))
	const halfDone = `{"status":{"observedGeneration":2,"replicas":2,"updatedReplicas":1,"readyReplicas":2,"availableReplicas":2}}`
	f.patchChild("web", halfDone, "status")
	for range 20 { // the workloads are in a map
		f.reconcile()
		f.expectSelector("app=web,version=1")
	}
	f.patchChild("slow", halfDone, "status")
	f.reconcile()
	f.expectSelector("app=web,version=2")
}

func TestThePlanShowsTheWholeSelector(t *testing.T) {
	f := newSelecting(t)
	f.change(labelled("app=web,team=a,version=1", "app=web,team=a,version=1", "open"))
	if _, planned := f.changes(); !slices.Contains(planned, "service Update web") {
		t.Errorf("the plan is %v", planned)
	}
}
