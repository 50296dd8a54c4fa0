package gc

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/namespacesetup"
	"go.opendefense.cloud/krop/pkg/engine"
)

// isolatedUse says whose labels and objects an instance asks for, and in which isolated namespaces.
type isolatedUse struct {
	revision   int64
	namespaces []string
}

func isolatedUseOf(key v1alpha1.InstanceKey, instance *unstructured.Unstructured, rows []v1alpha1.ComposedResource) isolatedUse {
	pending, _, _ := unstructured.NestedInt64(instance.Object, "status", "composition", "pendingRevision")
	own := engine.Isolation{Provider: key.Export.Cluster, Consumer: key.Cluster}.Namespace(key.Namespace)
	use := isolatedUse{revision: max(engine.RevisionOf(instance), pending), namespaces: []string{own}}
	for _, row := range rows {
		if name := namespacesetup.NamespaceOf(row.Key()); name != "" && !slices.Contains(use.namespaces, name) {
			use.namespaces = append(use.namespaces, name)
		}
	}
	return use
}

// NewestIn implements namespacesetup.Blueprints.
func (l *InstanceController) NewestIn(export v1alpha1.ExportKey, namespace namespacesetup.Place) *engine.Program {
	kind := l.kind(export)
	if kind == nil {
		return nil
	}
	revision := kind.index.newestIn(namespace)
	programs, _ := kind.serving()
	for _, program := range programs.Loaded() {
		if program.Revision == revision {
			return program
		}
	}
	return nil
}

// newestIn is 0 if no other instance uses the namespace.
func (x *index) newestIn(namespace namespacesetup.Place) (revision int64) {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	for uid := range x.consumers[namespace.Consumer] {
		if i := x.instances[uid]; uid != namespace.Asker && i.host == namespace.Host && slices.Contains(i.isolated.namespaces, namespace.Name) {
			revision = max(revision, i.isolated.revision)
		}
	}
	return revision
}
