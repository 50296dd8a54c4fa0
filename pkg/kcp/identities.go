package kcp

import (
	"context"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// knownAPI is what a workspace knows of a resource that it exports or has bound.
type knownAPI struct {
	identity string
	export   v1alpha1.ExportKey // that the resource is bound from; zero if the workspace only exports it
	source   string             // what consumers have to bind for it
}

// apis reads the resources that a workspace exports or has bound. What is bound wins: it is what the workspace itself serves
// under that name, so also what the author of a blueprint sees. What an export claims already is known, too, if the workspace
// has it no more: its objects are still to be deleted.
//
// It reads nothing if all resources that the caller asks about are built-in: they are of no export, and have no identity.
func (c *Client) apis(ctx context.Context, cluster logicalcluster.Name, claimedBy string, about []schema.GroupResource) (map[schema.GroupResource]knownAPI, error) {
	if !slices.ContainsFunc(about, func(resource schema.GroupResource) bool { return !builtin[resource] }) {
		return nil, nil
	}
	w, err := c.workspace(cluster.Path())
	if err != nil {
		return nil, err
	}
	found := map[schema.GroupResource]knownAPI{}
	exports, err := w.kcp.ApisV1alpha2().APIExports().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, explained(err, w.cluster, "list", apiExports)
	}
	for _, export := range exports.Items {
		for _, claim := range export.Spec.PermissionClaims {
			resource := schema.GroupResource{Group: claim.Group, Resource: claim.Resource}
			if export.Name == claimedBy && found[resource].identity == "" {
				found[resource] = knownAPI{identity: claim.IdentityHash}
			}
		}
		for _, resource := range export.Spec.Resources {
			if export.Status.IdentityHash != "" {
				found[schema.GroupResource{Group: resource.Group, Resource: resource.Name}] = knownAPI{identity: export.Status.IdentityHash, source: export.Name}
			}
		}
	}
	bindings, err := w.kcp.ApisV1alpha2().APIBindings().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, explained(err, w.cluster, "list", apiBindings)
	}
	for i := range bindings.Items {
		binding := &bindings.Items[i]
		for _, bound := range binding.Status.BoundResources {
			found[schema.GroupResource{Group: bound.Group, Resource: bound.Resource}] = knownAPI{bound.Schema.IdentityHash, exportOf(binding), sourceOf(binding, cluster)}
		}
	}
	return found, nil
}

// exportOf is the export that a binding is to; zero if kcp doesn't know it yet.
func exportOf(binding *apisv1alpha2.APIBinding) v1alpha1.ExportKey {
	if binding.Spec.Reference.Export == nil || binding.Status.APIExportClusterName == "" {
		return v1alpha1.ExportKey{}
	}
	return v1alpha1.ExportKey{Cluster: logicalcluster.Name(binding.Status.APIExportClusterName), Name: binding.Spec.Reference.Export.Name}
}

// Origins says of which exports the kinds are that a program writes in kcp: those that the blueprint's workspace has
// bound, which is also what claims name by identity. Nodes of other kinds are not in the result.
func (c *Client) Origins(ctx context.Context, program *engine.Program) (map[v1alpha1.NodeID]v1alpha1.ExportKey, error) {
	origins := map[v1alpha1.NodeID]v1alpha1.ExportKey{}
	others := map[v1alpha1.NodeID]schema.GroupResource{}
	for _, node := range program.Nodes {
		switch resource := node.GVR.GroupResource(); {
		case node.External || node.Target == v1alpha1.TargetHost:
		case node.Target == v1alpha1.TargetConsumer && resource == program.Resource():
			origins[node.ID] = program.Export // consumers of the export have no other kind of that name
		default:
			others[node.ID] = resource
		}
	}
	known, err := c.apis(ctx, program.Export.Cluster, "", slices.Collect(maps.Values(others)))
	if err != nil {
		return nil, err
	}
	for id, resource := range others {
		if export := known[resource].export; export.Name != "" {
			origins[id] = export
		}
	}
	return origins, nil
}
