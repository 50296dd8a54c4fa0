package kro

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// composite returns the pipeline's composite with its defaults; nil if there is none.
func (c *compilation) composite() *v1alpha1.Composite { return composite.Of(&c.spec) }

func (c *compilation) view() composite.View { return composite.ViewOf(&c.spec) }

// isComposed says whether a resource's children follow Crossplane's rules.
func (c *compilation) isComposed(r *resource) bool { return r.Produced != nil && c.composite() != nil }

// takesFunctionsNamespace says whether functions may choose the namespace of a resource that names none.
func (c *compilation) takesFunctionsNamespace(r *resource) bool {
	return c.isComposed(r) && c.composite().Scope != v1alpha1.CompositeNamespaced
}

func (c *compilation) checkComposite() {
	if c.composite() == nil {
		return
	}
	written, path := c.spec.Pipeline.Composite, pipelinePath().Child("composite")
	if written.Kind != "" && len(validation.IsDNS1035Label(strings.ToLower(written.Kind))) > 0 {
		c.reject(field.Invalid(path.Child("kind"), written.Kind, "expected the name of a kind, such as XDatabase"))
	}
	if written.Scope != "" {
		c.enum(path.Child("scope"), string(written.Scope),
			string(v1alpha1.CompositeNamespaced), string(v1alpha1.CompositeCluster), string(v1alpha1.CompositeLegacyCluster))
	}
	if written.Scope == v1alpha1.CompositeNamespaced && c.spec.Schema.Scope == v1alpha1.ScopeCluster {
		c.reject(field.Invalid(path.Child("scope"), written.Scope, "instances are cluster-scoped: expected Cluster or LegacyCluster"))
	}
	if namespace := written.ConnectionSecretsNamespace; namespace != "" && len(validation.IsDNS1123Label(namespace)) > 0 {
		c.reject(field.Invalid(path.Child("connectionSecretsNamespace"), namespace, "expected the name of a namespace"))
	}
	for i, key := range written.ConnectionSecretKeys {
		if len(validation.IsConfigMapKey(key)) > 0 {
			c.reject(field.Invalid(path.Child("connectionSecretKeys").Index(i), key, "expected a key of a Secret"))
		}
	}
}
