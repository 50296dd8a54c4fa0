package knownkinds

import "k8s.io/apimachinery/pkg/runtime/schema"

// Release says that an object of a kind installs others, to which no owner reference leads. Its controller labels them instead.
type Release struct {
	// Resource is the plural name of the row's only kind.
	Resource string `json:"resource"`
	// NameLabel and NamespaceLabel have the name and the namespace of the release on each installed object.
	NameLabel      string `json:"nameLabel"`
	NamespaceLabel string `json:"namespaceLabel"`
	// Target has the namespace that it installs into, unless that is its own.
	Target Path `json:"target"`
	// ElsewhereWhen says that it installs into another cluster.
	ElsewhereWhen Expression `json:"elsewhereWhen"`
	// KeepsWhen says of an installed object that it stays when the release goes.
	KeepsWhen Expression `json:"keepsWhen"`
	// Identity are the values whose change uninstalls the release.
	Identity []Part `json:"identity"`
	// IdentityFields are those of the spec that Identity reads.
	IdentityFields []Path `json:"identityFields"`
	// Name is nil unless installed objects are named after the release.
	Name *ReleaseName `json:"name"`
}

// Part is one value of an identity. An empty one is not known.
type Part struct {
	Of    string     `json:"of"`
	Value Expression `json:"value"`
}

// ReleaseName says when two consumers' releases can get in each other's way. Such names are not reserved.
type ReleaseName struct {
	// Field has the name. Without it, the name is made from those of Otherwise that are set.
	Field     Path   `json:"field"`
	Otherwise []Path `json:"otherwise"`
	// HarmlessWhen says of a template that it takes nothing from a release of the same name.
	HarmlessWhen Expression `json:"harmlessWhen"`
	// Repair is for a blueprint whose releases have to keep their names.
	Repair string `json:"repair"`
}

// ReleaseOf is nil unless the objects of a resource are releases. Callers must not change it.
func ReleaseOf(resource schema.GroupResource) *Release {
	all := rows()
	for i := range all {
		if release := all[i].Release; release != nil && all[i].Group == resource.Group && release.Resource == resource.Resource {
			return release
		}
	}
	return nil
}
