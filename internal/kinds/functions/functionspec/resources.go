package functionspec

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// bound is a maximum, and what a message calls it.
type bound struct {
	most corev1.ResourceList
	name string
}

// Resources returns what a container gets, which is always within the policy. The errors say where that is not what was asked for.
func (p Policy) Resources(asked *v1alpha1.FunctionResources, at *field.Path) (corev1.ResourceRequirements, field.ErrorList) {
	asked = cmp.Or(asked, &v1alpha1.FunctionResources{})
	granted := corev1.ResourceRequirements{Requests: defaultRequests(), Limits: defaultLimits()}
	errs := grant(granted.Limits, asked.Limits, at.Child("limits"), bound{p.MaxLimits, "the administrator's --function-max-limits"})
	return granted, append(errs, grant(granted.Requests, asked.Requests, at.Child("requests"),
		bound{p.MaxRequests, "the administrator's --function-max-requests"}, bound{granted.Limits, "its limit"})...)
}

// grant replaces the defaults in granted. A default yields to a bound without an error.
func grant(granted corev1.ResourceList, asked *v1alpha1.FunctionQuantities, at *field.Path, bounds ...bound) (errs field.ErrorList) {
	asked = cmp.Or(asked, &v1alpha1.FunctionQuantities{})
	one := func(name corev1.ResourceName, value *intstr.IntOrString) {
		if value != nil {
			if quantity, err := parseQuantity(name, value.String()); err != nil {
				errs = append(errs, field.Invalid(at.Child(string(name)), field.OmitValueType{}, err.Error()))
			} else {
				granted[name] = quantity
			}
		}
		for _, b := range bounds {
			if most, has := b.most[name]; has && most.Cmp(granted[name]) < 0 {
				if granted[name] = most; value != nil {
					errs = append(errs, field.Forbidden(at.Child(string(name)), fmt.Sprintf("it is above %s of %s", b.name, &most)))
				}
			}
		}
	}
	one(corev1.ResourceCPU, asked.CPU)
	one(corev1.ResourceMemory, asked.Memory)
	return errs
}
