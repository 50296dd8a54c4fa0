package connect

import (
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

var apiBindings = schema.GroupResource{Group: "apis.kcp.io", Resource: "apibindings"}

func rule(resource schema.GroupResource, names []string, verbs ...string) rbacv1.PolicyRule {
	return rbacv1.PolicyRule{APIGroups: []string{resource.Group}, Resources: []string{resource.Resource}, ResourceNames: names, Verbs: verbs}
}

// rightsInWorkspace can't be narrowed to the Secrets and ConfigMaps of instances, whose names are not known yet.
func (o Options) rightsInWorkspace() []rbacv1.PolicyRule {
	rules := []rbacv1.PolicyRule{rule(api.LogicalClusters.GroupResource(), []string{api.LogicalCluster}, "get")}
	if len(o.granted()) == 0 {
		return rules
	}
	rules = append(rules,
		rule(api.Namespaces.GroupResource(), nil, "create"),
		rule(api.Secrets.GroupResource(), nil, "get", "list", "watch"),
		rule(api.ConfigMaps.GroupResource(), nil, "get", "list", "watch"))
	for _, name := range o.APIs {
		rules = append(rules, rule(schema.ParseGroupResource(name), nil, "get", "list", "watch", "create", "patch", "delete"))
	}
	for _, name := range o.Dropped {
		rules = append(rules, rule(schema.ParseGroupResource(name), nil, "get", "list", "watch", "patch", "delete"))
	}
	for _, name := range o.Readable {
		rules = append(rules, rule(schema.ParseGroupResource(name), nil, "get", "list", "watch"))
	}
	for _, related := range o.Related {
		resource := schema.GroupResource{Resource: related.Resource}
		rules = append(rules, rule(resource, nil, "create"), rule(resource, []string{related.Name}, "update", "delete"))
	}
	return append(rules, rule(apiBindings, nil, "get", "list", "watch"), rule(schema.GroupResource{Resource: "events"}, nil, "get", "list", "watch"))
}

// rightsOnAPI are needed in the whole cluster: an instance without a binding is told so. The agent can create no instance there, and
// delete none. A name also restricts the create of a server-side apply.
func rightsOnAPI(name string) []rbacv1.PolicyRule {
	resource := schema.ParseGroupResource(name)
	status := schema.GroupResource{Group: resource.Group, Resource: resource.Resource + "/status"}
	return []rbacv1.PolicyRule{
		rule(api.Definitions.GroupResource(), []string{name}, "create", "patch"),
		rule(resource, nil, "get", "list", "watch", "patch"),
		rule(status, nil, "update"),
		rule(schema.GroupResource{Group: api.Definitions.Group, Resource: api.Definitions.Resource + "/status"}, []string{name}, "patch"),
	}
}

// rightsOnCopies are needed where a binding counts.
func rightsOnCopies() []rbacv1.PolicyRule {
	return []rbacv1.PolicyRule{{
		APIGroups: []string{""}, Resources: []string{api.Secrets.Resource, api.ConfigMaps.Resource},
		Verbs: []string{"get", "list", "watch", "create", "update", "delete"},
	}}
}
