package ui

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// overview has an instance's own values. Exported pages are made to be shared, and have none.
type overview struct {
	Spec string `json:"spec,omitempty"`
	// Status has the provider's fields. The rest of the page shows krop's.
	Status string `json:"status,omitempty"`
}

func overviewOf(instance *unstructured.Unstructured) (_ *overview, err error) {
	spec, _, _ := unstructured.NestedMap(instance.Object, "spec")
	status, _, _ := unstructured.NestedMap(instance.Object, "status")
	for _, field := range []string{"composition", "conditions", "blockedBy", "observedGeneration"} {
		delete(status, field)
	}
	if !readiness.HasAuthorsState(instance) {
		delete(status, "state")
	}
	out := &overview{}
	if out.Spec, err = yamlOf(spec); err != nil {
		return nil, err
	}
	out.Status, err = yamlOf(status)
	return out, err
}
