package composite

import "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"

// StatusNames maps the status fields that krop reserves to the fields in which an instance keeps the composite's values.
var StatusNames = map[string]string{
	"state":                 "compositeState",
	"composition":           "compositeComposition",
	v1alpha1.FieldBlockedBy: "compositeBlockedBy",
}

// RestoreStatusNames replaces krop's own fields in a status with the composite's, so that functions read what they have written.
func RestoreStatusNames(status map[string]any) {
	for name, stored := range StatusNames {
		delete(status, name)
		if value, found := status[stored]; found {
			status[name] = value
		}
	}
}
