package compose_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// housed has data in a namespace of its own. spec.size says which of the two it wants.
const housed = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - id: house
    includeWhen: ["${schema.spec.size.contains('house')}"]
    template: {apiVersion: v1, kind: Namespace, metadata: {name: CONSUMER-house}}
  - id: data
    holdsData: true
    deletionPolicy: POLICY
    includeWhen: ["${schema.spec.size.contains('data')}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: data, namespace: CONSUMER-house}}
`

func TestTheNamespaceAroundAChildThatStaysStaysToo(t *testing.T) {
	for name, c := range map[string]struct {
		policy, wanted string
		deleted        bool
	}{
		"an orphan":              {"Delete", "neither", false},
		"a child that is wanted": {"Delete", "data", false},
		"data that was retained before the instance is deleted": {"Retain", "house", true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, strings.Replace(housed, "POLICY", c.policy, 1), map[string]any{"size": "house,data"})
			f.write()
			f.change(map[string]any{"size": c.wanted}) // past Preflight, so that no user has asked for it
			f.settle()
			f.settle()
			if c.deleted && !f.teardown() {
				t.Error("teardown waits")
			}
			house, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace+"-house", metav1.GetOptions{})
			if err != nil || house.DeletionTimestamp != nil || len(f.configMaps(house.Name)) != 1 {
				t.Errorf("the namespace or its data is deleted: %v, %v", house, err)
			}
		})
	}
}
