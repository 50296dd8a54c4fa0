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
	Identity
	// Source is nil unless another object can say what is installed.
	Source *ReleaseSource `json:"source"`
	// Name is nil unless installed objects are named after the release.
	Name *ReleaseName `json:"name"`
}

// Identity is what a controller can only change by uninstalling a release, or by pruning its objects.
type Identity struct {
	Parts []Part `json:"identity"`
	// Fields are those of the spec that the parts read.
	Fields []Path `json:"identityFields"`
}

// Part is one value of an identity. An empty one is not known.
type Part struct {
	Of    string     `json:"of"`
	Value Expression `json:"value"`
	// HarmlessWhen says of the new object that the change uninstalls nothing.
	HarmlessWhen Expression `json:"harmlessWhen"`
}

// ReleaseSource is an object that a release refers to, and that has a part of its identity.
type ReleaseSource struct {
	// When says of a template that a change of its source uninstalls it.
	When  Expression `json:"when"`
	Group string     `json:"group"`
	Kinds []string   `json:"kinds"`
	Identity
	// Repair is for a blueprint that does not write the source.
	Repair string `json:"repair"`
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
