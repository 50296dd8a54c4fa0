package instance

import api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"

// checkConverted keeps a spec from being sent that has defaults in the place of the user's values.
func (p *pass) checkConverted() error {
	if failure := p.local.GetAnnotations()[api.AnnotationUnconverted]; failure != "" {
		return api.Problemf(api.ReasonRejected, "%s. Correct the spec, and remove the annotation %s", failure, api.AnnotationUnconverted)
	}
	return nil
}
