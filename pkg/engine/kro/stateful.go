package kro

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// isStateful is engine.Node.Stateful.
func (r *resource) isStateful() bool {
	if r.ExternalRef != nil || !fate.IsCustom(r.kind.GVR.Group) {
		return false
	}
	var categories []string
	if r.kind.Managed {
		categories = []string{v1alpha1.CategoryManaged}
	}
	return knownkinds.HoldsData(r.gvk(), categories...) || hasStorage(r.kind.Schema)
}

// hasStorage says whether a field at any depth is named after a storage class or a volume claim.
func hasStorage(of *spec.Schema) bool {
	if of == nil {
		return false
	}
	for name, property := range of.Properties {
		name = strings.ReplaceAll(strings.ToLower(name), "_", "")
		if strings.Contains(name, "storageclass") || strings.Contains(name, "volumeclaim") || hasStorage(&property) {
			return true
		}
	}
	return of.Items != nil && hasStorage(of.Items.Schema) || of.AdditionalProperties != nil && hasStorage(of.AdditionalProperties.Schema)
}

// leftClaims warns of StatefulSets whose author has not said what happens to their volumes.
func (c *compilation) leftClaims() (warnings []engine.Warning) {
	const policy = "persistentVolumeClaimRetentionPolicy"
	for _, r := range c.resources {
		claims, _, _ := unstructured.NestedFieldNoCopy(r.object, "spec", "volumeClaimTemplates")
		_, isSet, computed := unstructured.NestedFieldNoCopy(r.object, "spec", policy, "whenDeleted")
		if r.gvk().GroupKind() == workloads.StatefulSet && claims != nil && !isSet && computed == nil {
			warnings = append(warnings, engine.Warning{Field: r.body().Child("spec", policy).String(), Message: c.about(r, "",
				"its volume claims outlive the instance, and become orphans: set whenDeleted to Delete, or to Retain if you want that")})
		}
	}
	return warnings
}
