package reservation

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// External identifies the object that a managed resource stands for, among those of one plane.
type External struct {
	// Kind is the same for a cluster-scoped kind and its namespaced twin.
	Kind string `json:"kind"`
	// Config is the name of the provider config, after its namespace if it has one.
	Config   string            `json:"config"`
	Location map[string]parent `json:"location,omitempty"`
	Name     string            `json:"name"`
}

// parent is one part of a location. A provider resolves a selector to a reference, and that to a value.
type parent struct {
	Value     string `json:"value,omitempty"`
	Reference string `json:"reference,omitempty"`
	Selector  string `json:"selector,omitempty"`
}

// parents are the fields of forProvider within which names are unique, without Name or Id at their end. No schema says which they are.
// Not every reference is one: two servers of one name are the same, whatever their subnets.
var parents = sets.New(
	"region", "location", "zone", "project", "account", "subscription", "organization", "org", "resourceGroup", "parent",
	"server", "instance", "cluster", "kubernetesCluster", "database", "keyspace", "dataset", "namespace", "workspace", "vhost",
	"bucket", "storageAccount", "keyVault", "keyRing", "virtualNetwork", "managedZone", "realm", "repository",
)

// ExternalOf returns false if the managed resource is nil, or only observes its object.
func ExternalOf(managed *unstructured.Unstructured) (External, bool) {
	if managed == nil || onlyObserves(managed) {
		return External{}, false
	}
	config := cmp.Or(text(managed.Object, "spec", "providerConfigRef", "name"), "default")
	if managed.GetNamespace() != "" && text(managed.Object, "spec", "providerConfigRef", "kind") == "ProviderConfig" {
		config = managed.GetNamespace() + "/" + config
	}
	return External{
		Kind:   strings.Replace(managed.GroupVersionKind().GroupKind().String(), twinInfix, ".", 1),
		Config: config, Location: locationOf(managed), Name: cmp.Or(externalName(managed), managed.GetName()),
	}, true
}

func externalName(managed *unstructured.Unstructured) string {
	return text(managed.Object, "metadata", "annotations", v1alpha1.AnnotationExternalName)
}

// text is empty unless the field is a string.
func text(object map[string]any, path ...string) string {
	value, _, _ := unstructured.NestedString(object, path...)
	return value
}

func parametersOf(managed *unstructured.Unstructured) map[string]any {
	spec, _ := managed.Object["spec"].(map[string]any)
	parameters, _ := spec["forProvider"].(map[string]any)
	return parameters
}

func locationOf(managed *unstructured.Unstructured) map[string]parent {
	location, parameters := map[string]parent{}, parametersOf(managed)
	for field := range parameters {
		field = strings.TrimSuffix(strings.TrimSuffix(field, "Selector"), "Ref")
		if !parents.Has(strings.TrimSuffix(strings.TrimSuffix(field, "Name"), "Id")) {
			continue
		}
		if found := parentOf(managed, field); found != (parent{}) {
			location[field] = found
		}
	}
	if namespace := text(parameters, "manifest", "metadata", "namespace"); namespace != "" { // of an object in another cluster
		location["manifest"] = parent{Value: namespace}
	}
	return location
}

func parentOf(managed *unstructured.Unstructured, field string) parent {
	parameters := parametersOf(managed)
	found := parent{Value: text(parameters, field)}
	if name := text(parameters, field+"Ref", "name"); name != "" {
		found.Reference = cmp.Or(text(parameters, field+"Ref", "namespace"), managed.GetNamespace()) + "/" + name
	}
	if selector, has := parameters[field+"Selector"].(map[string]any); has {
		matched, _, _ := unstructured.NestedStringMap(selector, "matchLabels")
		found.Selector = cmp.Or(text(selector, "namespace"), managed.GetNamespace()) + "/" + labels.Set(matched).String()
		if selector["matchControllerRef"] == true {
			found.Selector += "/" + ownerOf(managed).String()
		}
	}
	return found
}

// isSame compares the most resolved form that both have.
func (p parent) isSame(other parent) bool {
	switch {
	case p.Value != "" && other.Value != "":
		return p.Value == other.Value
	case p.Reference != "" && other.Reference != "":
		return p.Reference == other.Reference
	default:
		return p.Selector != "" && p.Selector == other.Selector
	}
}

// overlaps says whether two may be one object. A part of the location that one lacks has a default, which may be the other's value.
func (e External) overlaps(other External) bool {
	for field, own := range e.Location {
		if theirs, has := other.Location[field]; has && !own.isSame(theirs) {
			return false
		}
	}
	return e.Kind == other.Kind && e.Config == other.Config && e.Name == other.Name
}

// IsNamedIn says whether a managed resource, which may be nil, stands for the object. Its provider may have added to the location.
func (e External) IsNamedIn(managed *unstructured.Unstructured) bool {
	other, manages := ExternalOf(managed)
	return manages && e.overlaps(other) && sets.KeySet(other.Location).IsSuperset(sets.KeySet(e.Location))
}

// Digest is the same for equal objects. External names can be long, and have any character.
func (e External) Digest() string {
	parts := []string{e.Kind, e.Config, e.Name}
	for _, field := range slices.Sorted(maps.Keys(e.Location)) {
		at := e.Location[field]
		parts = append(parts, field, cmp.Or(at.Value, at.Reference, at.Selector))
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

func policiesOf(managed *unstructured.Unstructured) sets.Set[string] {
	policies, _, _ := unstructured.NestedStringSlice(managed.Object, "spec", "managementPolicies")
	return sets.New(policies...)
}

// onlyObserves is false for an empty list of policies, which is a pause.
func onlyObserves(managed *unstructured.Unstructured) bool {
	policies := policiesOf(managed)
	return policies.Has("Observe") && !policies.HasAny("*", "Create", "Update", "Delete")
}

// deletesExternal says whether the external object goes with the managed resource.
func deletesExternal(managed *unstructured.Unstructured) bool {
	if policies := policiesOf(managed); len(policies) > 0 && !policies.Has("*") {
		return policies.Has("Delete")
	}
	return text(managed.Object, "spec", "deletionPolicy") != "Orphan"
}
