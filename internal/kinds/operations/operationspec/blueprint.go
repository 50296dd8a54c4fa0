package operationspec

import (
	"fmt"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

// CheckAgainst compares an Operation with the blueprint that spec.for names.
func CheckAgainst(blueprint *engine.Program, op *v1alpha1.Operation, parsed Compiled) (errs field.ErrorList) {
	if op.Spec.Watch == nil {
		instances := blueprint.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema
		errs = append(checkFields(instances, "onChange", op.Spec.OnChange, parsed.OnChange), checkFields(instances, "when", op.Spec.When, parsed.When)...)
	}
	for i, read := range op.Spec.Reads {
		id := blueprint.CurrentID(v1alpha1.NodeID(read.Child))
		isRead := func(node engine.Node) bool {
			hasKindAndTarget := node.Target == TargetOf(read.OperationKind) && node.GVK.GroupKind() == KindOf(read.OperationKind).GroupKind()
			return node.ID == id && !node.External && hasKindAndTarget
		}
		if read.Child != "" && !slices.ContainsFunc(blueprint.Nodes, isRead) {
			errs = append(errs, field.Invalid(specPath.Child("reads").Index(i).Child("child"), read.Child, "the blueprint has no resource with this id, kind and target"))
		}
	}
	return errs
}

// CheckWhen rejects a condition that skips the instances without an optional field, although it reads as if it chose them. It is for a
// new condition: one that is stored keeps running.
func CheckWhen(blueprint *engine.Program, op *v1alpha1.Operation, parsed Compiled) (errs field.ErrorList) {
	if op.Spec.Watch != nil || parsed.When == nil {
		return nil
	}
	spec := blueprint.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	for _, fields := range parsed.When.NegatedFields() {
		if len(fields) > 0 && fields[0] == "spec" && isOptional(spec, fields[1:]) {
			errs = append(errs, field.Invalid(specPath.Child("when"), op.Spec.When, fmt.Sprintf(
				"this skips each instance without %s: give the field a default in the blueprint, or test for it with has(object.%[1]s)", strings.Join(fields, "."))))
		}
	}
	return errs
}

// isOptional says whether the schema has a field that an object may lack.
func isOptional(of apiextensionsv1.JSONSchemaProps, fields []string) bool {
	for _, name := range fields {
		next, has := of.Properties[name]
		if has && next.Default == nil && !slices.Contains(of.Required, name) {
			return true
		}
		of = next
	}
	return false
}

// checkFields rejects an expression that reads what no instance can have. Its value would never change.
func checkFields(instances *apiextensionsv1.JSONSchemaProps, name, text string, expression *kro.ObjectExpression) (errs field.ErrorList) {
	if expression == nil {
		return nil
	}
	for _, fields := range expression.Fields() {
		if known := knownPart(instances, fields); known < len(fields) {
			errs = append(errs, field.Invalid(specPath.Child(name), text, "instances have no field "+strings.Join(fields[:known+1], ".")))
		}
	}
	return errs
}

// knownPart is how many fields of a path the schema may have.
func knownPart(of *apiextensionsv1.JSONSchemaProps, fields []string) int {
	for i, name := range fields {
		isOpen := len(of.Properties) == 0 || of.XPreserveUnknownFields != nil && *of.XPreserveUnknownFields
		if isOpen || i == 0 && slices.Contains([]string{"apiVersion", "kind", "metadata"}, name) {
			break
		}
		next, has := of.Properties[name]
		if !has {
			return i
		}
		of = &next
	}
	return len(fields)
}
