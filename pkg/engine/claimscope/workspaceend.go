package claimscope

import (
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// This file says which APIs ask whether a consumer's workspace is being deleted, and by which claim. The publisher, passes
// and commands have to agree on that.

// WorkspaceEndClaim lets krop read the workspace's LogicalCluster. Consumers need not accept it, so it is part of no revision.
var WorkspaceEndClaim = v1alpha1.PermissionClaim{Group: "core.kcp.io", Resource: "logicalclusters", Verbs: []string{"get"}}

// ClaimsWorkspaceEnd says whether a program's export has the WorkspaceEndClaim. A namespaced instance goes with its namespace, and so needs none.
func ClaimsWorkspaceEnd(program *engine.Program) bool {
	if program.CRD.Spec.Scope != apiextensionsv1.ClusterScoped {
		return false
	}
	return program.DefaultInstance != "" || slices.ContainsFunc(program.Nodes, func(node engine.Node) bool { return HoldsUpWorkspaceEnd(&node) })
}

// HoldsUpWorkspaceEnd says whether krop could hold up the deletion of a workspace by creating a node's children again: kcp deletes them before it
// deletes the bindings. A child that krop replaces was more likely deleted for that.
func HoldsUpWorkspaceEnd(node *engine.Node) bool {
	goesBeforeBindings := node.Target == v1alpha1.TargetConsumer && !node.Namespaced && !fate.IsCustom(node.GVR.Group)
	return goesBeforeBindings && !node.External && !node.UpdatePolicy.Replaces()
}
