package connect

import (
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
)

func rule(resource schema.GroupResource, names []string, verbs ...string) rbacv1.PolicyRule {
	return rbacv1.PolicyRule{APIGroups: []string{resource.Group}, Resources: []string{resource.Resource}, ResourceNames: names, Verbs: verbs}
}

// rightsInWorkspace can't be narrowed to the Secrets and ConfigMaps of instances, whose names are not known yet. Instances of any
// bound API may be nested in those of the connected ones.
func (o Options) rightsInWorkspace(bound []string) []rbacv1.PolicyRule {
	rules := []rbacv1.PolicyRule{rule(api.LogicalClusters.GroupResource(), []string{api.LogicalCluster}, "get")}
	if len(o.APIs) == 0 {
		return rules
	}
	rules = append(rules,
		rule(schema.GroupResource{Group: "apis.kcp.io", Resource: "apibindings"}, nil, "get", "list", "watch"),
		rule(schema.GroupResource{Resource: "events"}, nil, "get", "list", "watch"),
		rule(api.Namespaces.GroupResource(), nil, "create"),
		rule(api.Secrets.GroupResource(), nil, "get", "list", "watch"),
		rule(api.ConfigMaps.GroupResource(), nil, "get", "list", "watch"))
	for _, name := range o.APIs {
		rules = append(rules, rule(schema.ParseGroupResource(name), nil, "get", "list", "watch", "create", "patch", "delete"))
	}
	for _, name := range bound {
		if !slices.Contains(o.APIs, name) {
			rules = append(rules, rule(schema.ParseGroupResource(name), nil, "get", "list", "watch"))
		}
	}
	for _, related := range o.Related {
		resource := schema.GroupResource{Resource: related.Resource}
		rules = append(rules, rule(resource, nil, "create"), rule(resource, []string{related.Name}, "update", "delete"))
	}
	return rules
}

// rightsOnAPIs are needed in the whole cluster: an instance without a binding is told so. The agent can create no instance there, and
// delete none. A name also restricts the create of a server-side apply.
func (o Options) rightsOnAPIs() []rbacv1.PolicyRule {
	rules := []rbacv1.PolicyRule{rule(api.Definitions.GroupResource(), o.APIs, "create", "patch")}
	for _, name := range o.APIs {
		resource := schema.ParseGroupResource(name)
		status := schema.GroupResource{Group: resource.Group, Resource: resource.Resource + "/status"}
		rules = append(rules, rule(resource, nil, "get", "list", "watch", "patch"), rule(status, nil, "update"))
	}
	return rules
}

// rightsOnCopies are needed where a binding counts.
func rightsOnCopies() []rbacv1.PolicyRule {
	return []rbacv1.PolicyRule{{
		APIGroups: []string{""}, Resources: []string{api.Secrets.Resource, api.ConfigMaps.Resource},
		Verbs: []string{"get", "list", "watch", "create", "update", "delete"},
	}}
}
