package check

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// namespacesOfComposites are the isolated namespaces that functions are told. They may have no child, but the only copy of a password.
// They count on every host, since nested instances inherit them.
func (l *look) namespacesOfComposites() sets.Set[string] {
	exports, told := sets.New[v1alpha1.ExportKey](), sets.New[string]()
	for _, b := range l.blueprints {
		if composite.Of(&b.Spec) != nil {
			exports.Insert(b.export)
		}
	}
	for _, i := range l.instances {
		if exports.Has(i.export) {
			told.Insert(engine.Isolation{Provider: i.export.Cluster, Consumer: i.at.cluster}.Namespace(i.Namespace))
		}
	}
	return told
}
