package kro

import (
	"cmp"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// composite returns the pipeline's composite with its defaults; nil if there is none.
func (c *compilation) composite() *v1alpha1.Composite {
	if c.spec.Pipeline == nil || c.spec.Pipeline.Composite == nil {
		return nil
	}
	composite := *c.spec.Pipeline.Composite
	composite.Kind = cmp.Or(composite.Kind, c.spec.Schema.Kind)
	composite.Scope = cmp.Or(composite.Scope, v1alpha1.CompositeScope(c.spec.Schema.Scope), v1alpha1.CompositeNamespaced)
	return &composite
}
