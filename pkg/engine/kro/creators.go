package kro

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/engine"
)

// ownedByCreator are kinds that make the user who creates an object its administrator.
var ownedByCreator = map[schema.GroupKind]bool{
	{Group: "tenancy.kcp.io", Kind: "Workspace"}:            true,
	{Group: "project.openshift.io", Kind: "ProjectRequest"}: true,
}

// creatorsRights returns a warning for each resource whose children give rights to krop.
func (c *compilation) creatorsRights() (warnings []engine.Warning) {
	for _, r := range c.resources {
		if r.ExternalRef == nil && ownedByCreator[r.gvk().GroupKind()] {
			warnings = append(warnings, engine.Warning{Field: r.body().Child("kind").String(), Message: c.about(r, "",
				"whoever creates a "+r.gvk().Kind+" becomes its administrator, and that is krop: the consumer has no access until somebody grants it there")})
		}
	}
	return warnings
}
