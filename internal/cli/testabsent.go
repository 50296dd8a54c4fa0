package cli

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/internal/cli/testcase"
)

// checkAbsent rejects each null in expect that would hold whatever the blueprint does.
func (c *caseRun) checkAbsent() error {
	if c.Expect == nil {
		return nil
	}
	raw, err := json.Marshal(c.current.program.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"])
	if err != nil {
		return err
	}
	var status spec.Schema
	if err := json.Unmarshal(raw, &status); err != nil {
		return err
	}
	errs := testcase.CheckAbsent(field.NewPath("expect", "status"), c.Expect.Status, &status)
	for _, node := range c.current.program.Nodes {
		at, schema := field.NewPath("expect", "children", string(node.ID)), c.current.schemas[node.ID]
		expected, isNamed := c.Expect.Children[string(node.ID)]
		switch {
		case isNamed && expected == nil: // a resource that waits is absent too
			errs = append(errs, field.Required(at, "write [] for a resource without children"))
		case node.Produced:
			schema = spec.MapProperty(schema)
		case node.Collection:
			schema = spec.ArrayProperty(schema)
		}
		errs = append(errs, testcase.CheckAbsent(at, expected, schema)...)
	}
	return errs.ToAggregate()
}
