package definition

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// The status of an instance until the agent's first pass. Helm and Flux take an object without a status for ready.
const (
	unobserved = `{"observedGeneration":-1}`
	// reconciling is for APIs whose status.observedGeneration is not krop's. A default can't have the present time.
	reconciling = `{"conditions":[{"type":"Reconciling","status":"True","reason":"Syncing",` +
		`"message":"the agent has not synced the instance yet","lastTransitionTime":"1970-01-01T00:00:00Z"}]}`
)

func defaultStatus(root *apiextensionsv1.JSONSchemaProps) {
	status, initial := root.Properties["status"], reconciling
	if status.Properties[krop.FieldObservedGeneration].Description == engine.ObservedGenerationSchema().Description {
		initial = unobserved
	}
	status.Default = &apiextensionsv1.JSON{Raw: []byte(initial)}
	root.Properties["status"] = status
}
