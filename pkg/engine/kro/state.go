package kro

import (
	"errors"

	"github.com/kubernetes-sigs/kro/pkg/cel/sentinels"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// stateSchema describes status.state. It is a string whoever sets it, since instances of all revisions share one schema.
func (c *compilation) stateSchema(inferred apiextensionsv1.JSONSchemaProps) apiextensionsv1.JSONSchemaProps {
	if _, isDeclared := c.status["state"]; !isDeclared {
		return describedString("One word for how the instance is: IN_PROGRESS, ACTIVE, DELETING or ERROR.")
	}
	if c.spec.Pipeline != nil && c.spec.Pipeline.Composite != nil {
		c.reject(field.Forbidden(statusPath().Child("state"), "with pipeline.composite, functions read and write it as compositeState: use that name"))
	}
	isTyped := inferred.Type != "" && inferred.XPreserveUnknownFields == nil
	if isTyped && inferred.Type != "string" {
		c.reject(field.Invalid(statusPath().Child("state"), field.OmitValueType{},
			"expected string, found "+inferred.Type+": convert it with string(), or rename the field"))
	}
	return describedString(readiness.AuthorsStateDescription)
}

// checkState is for an expression of status.state whose type the compiler doesn't know.
func (ev *evaluation) checkState(at templateField, value any) error {
	if _, isText := value.(string); at.path != "status.state" || isText || sentinels.IsOmit(value) {
		return nil
	}
	return ev.failed("", at.expression, errors.New("status.state must be a string"))
}
