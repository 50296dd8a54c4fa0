package composite

import (
	"cmp"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Of returns a blueprint's composite with its defaults; nil if there is none.
func Of(spec *v1alpha1.ResourceGraphDefinitionSpec) *v1alpha1.Composite {
	if spec.Pipeline == nil || spec.Pipeline.Composite == nil || spec.Schema == nil {
		return nil
	}
	composite := *spec.Pipeline.Composite
	composite.Kind = cmp.Or(composite.Kind, spec.Schema.Kind)
	composite.Scope = cmp.Or(composite.Scope, v1alpha1.CompositeScope(spec.Schema.Scope), v1alpha1.CompositeNamespaced)
	return &composite
}

// View says which namespace functions see as the instance's. The zero value stands for the isolated one. That is also the choice on
// shared planes without isolation: the consumer's own could be kube-system.
type View struct {
	// InWorkspace says that all produced children are in the consumer's workspace. Functions see its namespaces.
	InWorkspace bool
	// Shared is the one namespace that the author has chosen for the children of a Namespaced composite.
	Shared string
}

// ViewOf returns the view of a blueprint's functions.
func ViewOf(spec *v1alpha1.ResourceGraphDefinitionSpec) View {
	composite := Of(spec)
	if composite == nil || spec.Hosts != nil && spec.Hosts.Namespaces == v1alpha1.NamespacesIsolated {
		return View{}
	}
	written := sets.New[string]()
	for i := range spec.Resources {
		if r := &spec.Resources[i]; r.Produced != nil && cmp.Or(r.Target, spec.DefaultTarget, v1alpha1.TargetConsumer) != v1alpha1.TargetConsumer {
			written.Insert(r.Produced.Namespace)
		}
	}
	if len(written) == 0 {
		return View{InWorkspace: true}
	}
	if all := sets.List(written.Delete("")); composite.Scope == v1alpha1.CompositeNamespaced && len(all) == 1 && !strings.Contains(all[0], "${") {
		return View{Shared: all[0]}
	}
	return View{}
}
