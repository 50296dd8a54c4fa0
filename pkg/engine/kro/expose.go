package kro

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// checkExpose rejects what would have no effect.
func (c *compilation) checkExpose(r *resource) {
	known := []v1alpha1.Exposure{v1alpha1.ExposeMessages, v1alpha1.ExposeLogs}
	for i, exposure := range r.Expose {
		switch path := r.path.Child("expose").Index(i); {
		case !slices.Contains(known, exposure):
			c.reject(field.NotSupported(path, exposure, known))
		case r.ExternalRef != nil:
			c.reject(field.Forbidden(path, "an externalRef may belong to somebody else: copy what consumers need into the status"))
		case exposure == v1alpha1.ExposeLogs && r.Target != v1alpha1.TargetHost:
			c.reject(field.Forbidden(path, "only resources with target host have Pods, and so logs"))
		}
	}
}
