package crossplane

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// machinery are the fields that Crossplane adds to the spec of a composite resource or a claim, in any scope.
var machinery = []string{
	"crossplane", "compositionRef", "compositionSelector", "compositionRevisionRef", "compositionRevisionSelector", "compositionUpdatePolicy",
	"claimRef", "resourceRef", "resourceRefs", "compositeDeletePolicy",
}

const connectionSecretField = "writeConnectionSecretToRef"

func withoutEffect(typeName string) tree {
	return tree{text: typeName + ` | description="Has no effect."`}
}

// machineryFields are those of the kind that the blueprint serves. With them, users' files apply unchanged.
func (a *API) machineryFields() map[string]tree {
	fields := map[string]tree{
		"compositionRef":              withoutEffect("object"),
		"compositionSelector":         withoutEffect("object"),
		"compositionRevisionRef":      withoutEffect("object"),
		"compositionRevisionSelector": withoutEffect("object"),
		"compositionUpdatePolicy":     {text: `string | enum="Automatic,Manual" description="Has no effect. The provider rolls out revisions."`},
	}
	if !a.enforced() {
		name := markerList{"required=true"}
		name.text("enum", strings.Join(a.compositionNames(), ","))
		fields["compositionRef"] = tree{fields: map[string]tree{"name": name.on("string")}}
		// The bound keeps the estimated cost of the rules low.
		fields["compositionSelector"] = tree{fields: map[string]tree{"matchLabels": {text: "map[string]string | required=true maxProperties=64"}}}
	}
	if !a.claim {
		fields["resourceRefs"] = withoutEffect("[]object")
	}
	if a.scope() != v1alpha1.CompositeLegacyCluster {
		return map[string]tree{"crossplane": {fields: fields}}
	}
	secret := map[string]tree{"name": {text: `string | required=true description="The Secret that gets the connection details."`}}
	fields[connectionSecretField], fields["publishConnectionDetailsTo"] = tree{fields: secret}, withoutEffect("object")
	if a.claim {
		fields["resourceRef"] = withoutEffect("object")
		fields["compositeDeletePolicy"] = tree{text: `string | enum="Background,Foreground" description="Has no effect. A deletion waits for the children."`}
	} else {
		fields["claimRef"], fields["environmentConfigRefs"] = withoutEffect("object"), withoutEffect("[]object")
		secret["namespace"] = tree{text: "string | required=true"}
	}
	return fields
}

// dropForeignMachinery removes Crossplane's fields of other scopes from the spec of an example.
func (a *API) dropForeignMachinery(spec map[string]any) {
	own := a.machineryFields()
	for _, name := range append([]string{connectionSecretField}, machinery...) {
		_, added := own[name]
		if _, declared := a.version().Schema.Root.Properties["spec"].Properties[name]; !declared && !added {
			delete(spec, name)
		}
	}
	if a.claim {
		unstructured.RemoveNestedField(spec, connectionSecretField, "namespace")
	}
}
