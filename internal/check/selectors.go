package check

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// wideSelector is a resource whose selector can match objects in other consumers' isolated namespaces on the shared host. Earlier
// releases have found all of these, so its children may change with an upgrade.
type wideSelector struct {
	// Provider is the logical cluster of the blueprint's workspace.
	Provider  string `json:"provider"`
	Blueprint string `json:"blueprint"`
	Resource  string `json:"resource"`
}

func (w wideSelector) String() string {
	return fmt.Sprintf("warning: blueprint %q of provider %s: the selector of %q searches all namespaces of the shared host. "+
		"In other consumers' isolated namespaces, objects without this provider's marks count as absent, unlike in earlier releases. "+
		"If it needs such objects, change it before you upgrade: see docs/reference/isolation.md",
		w.Blueprint, w.Provider, w.Resource)
}

// wideSelectorsIn goes by the stored revisions alone. What a selector finds depends on each instance's values, and can change until
// the upgrade.
func wideSelectorsIn(blueprints []*blueprint, instances []*instance) (found []wideSelector) {
	byExport := map[v1alpha1.ExportKey][]*instance{}
	for _, i := range instances {
		byExport[i.export] = append(byExport[i.export], i)
	}
	for _, b := range blueprints {
		ids := sets.New[string]()
		for used := range revisionsOnSharedHost(b, byExport[b.export]) {
			ids.Insert(hostResources{&used.Spec}.wideSelectors()...)
		}
		for id := range ids {
			found = append(found, wideSelector{Provider: b.at.cluster.String(), Blueprint: b.Name, Resource: id})
		}
	}
	slices.SortFunc(found, func(a, b wideSelector) int { return cmp.Compare(a.String(), b.String()) })
	return found
}

// revisionsOnSharedHost are the newest one and those that instances follow, unless only the provider's own Hosts are in use.
func revisionsOnSharedHost(b *blueprint, instances []*instance) sets.Set[*revision] {
	used := sets.New[*revision]()
	if len(b.revisions) == 0 {
		return used
	}
	used.Insert(b.revisions[len(b.revisions)-1])
	for _, i := range instances {
		if followed := revisionOf(i, b.revisions); followed != nil {
			used.Insert(followed)
		}
	}
	if slices.ContainsFunc(instances, isOnSharedHost) { // it stays there when the blueprint gets Hosts
		return used
	}
	for r := range used {
		if hosts := r.Spec.Graph.Hosts; hosts != nil && len(hosts.Names) > 0 {
			used.Delete(r)
		}
	}
	return used
}

func isOnSharedHost(i *instance) bool {
	isHostChild := func(row v1alpha1.ComposedResource) bool { return row.Target == v1alpha1.TargetHost && row.Name != "" }
	return i.Status.Composition.Host == "" && slices.ContainsFunc(i.Status.Composition.Resources, isHostChild)
}

// hostResources tells where the resources of a stored revision are on a host, without compiling it.
type hostResources struct{ *v1alpha1.GraphRevisionSpec }

// hostResource is a resource with the target host, as it is written.
type hostResource struct {
	metav1.TypeMeta
	id, namespace string
	selects       bool
}

func (h hostResources) all() (found []hostResource) {
	for _, r := range h.Graph.Resources {
		if cmp.Or(r.Target, h.Graph.DefaultTarget) == v1alpha1.TargetHost {
			found = append(found, hostResourceOf(r))
		}
	}
	return found
}

func hostResourceOf(r v1alpha1.Resource) hostResource {
	switch {
	case r.ExternalRef != nil:
		metadata := r.ExternalRef.Metadata
		kind := metav1.TypeMeta{APIVersion: r.ExternalRef.APIVersion, Kind: r.ExternalRef.Kind}
		return hostResource{TypeMeta: kind, id: r.ID, namespace: metadata.Namespace, selects: metadata.Name == ""}
	case r.Produced != nil:
		kind := metav1.TypeMeta{APIVersion: r.Produced.APIVersion, Kind: r.Produced.Kind}
		return hostResource{TypeMeta: kind, id: r.ID, namespace: r.Produced.Namespace}
	}
	var template struct {
		metav1.TypeMeta `json:",inline"`
		Metadata        struct {
			Namespace string `json:"namespace"`
		} `json:"metadata"`
	}
	if err := json.Unmarshal(r.Template.Raw, &template); err != nil {
		return hostResource{id: r.ID} // without a kind, it rules out no warning
	}
	return hostResource{TypeMeta: template.TypeMeta, id: r.ID, namespace: template.Metadata.Namespace}
}

// wideSelectors returns ids. A selector that names another consumer's namespace has always failed.
func (h hostResources) wideSelectors() (ids []string) {
	isolates := h.isolates()
	for _, r := range h.all() {
		isOfNamespaces := r.APIVersion == "v1" && r.Kind == "Namespace"
		searchesAll := !isolates && h.isNamespaced(r) && h.mayBeEmpty(r.namespace)
		if r.selects && (isOfNamespaces || searchesAll) {
			ids = append(ids, r.id)
		}
	}
	return ids
}

// isolates includes the default: a revision whose child needs a namespace, and names none, was only accepted with isolation.
func (h hostResources) isolates() bool {
	if hosts := h.Graph.Hosts; hosts != nil && hosts.Namespaces != "" {
		return hosts.Namespaces == v1alpha1.NamespacesIsolated
	}
	lacksNamespace := func(r hostResource) bool { return !r.selects && r.namespace == "" && h.isNamespaced(r) }
	return composite.Of(&h.Graph) == nil && slices.ContainsFunc(h.all(), lacksNamespace)
}

func (h hostResources) isNamespaced(r hostResource) bool {
	return slices.ContainsFunc(h.Kinds, func(kind v1alpha1.RevisionKind) bool {
		return kind.Target == v1alpha1.TargetHost && kind.APIVersion == r.APIVersion && kind.Kind == r.Kind && kind.Namespaced
	})
}

// mayBeEmpty says whether a selector's namespace may stand for all.
func (h hostResources) mayBeEmpty(namespace string) bool {
	if namespace == "${schema.metadata.namespace}" {
		return h.Graph.Schema != nil && h.Graph.Schema.Scope == v1alpha1.ScopeCluster
	}
	isComputed := strings.HasPrefix(namespace, "${") && strings.HasSuffix(namespace, "}")
	return namespace == "" || isComputed
}
