package kcp

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Verbs of claims. kcp grants the plain intersection of what the export asks for and what the binding
// accepts, in which a "*" on one side only grants nothing. So what is written is claimed both ways: consumers
// may accept "*", or spell the verbs out.
var (
	writeVerbs = append([]string{"*"}, plane.ComposeVerbs...)
	readVerbs  = plane.ReadVerbs
	// Instances of namespaced kinds live in namespaces that must exist and must not be terminating.
	namespaceVerbs = []string{"get"}
	// Users who don't come through kcp are authorized by asking the workspace. kcp grants nothing that the
	// export doesn't ask for, so every export does; consumers without such users need not accept it.
	reviewVerbs = []string{"create"}
)

var (
	namespaces    = schema.GroupResource{Resource: "namespaces"}
	accessReviews = schema.GroupResource{Group: "authorization.k8s.io", Resource: "subjectaccessreviews"}
)

// Claims derives what consumers have to accept for a program's resources in their workspaces: everything for what is written
// there, and reading for what is only read. They are ordered by group and resource, and have no identities: Publish resolves these.
//
// A resource that can't be claimed is a field error at the node, whose place in the blueprint is what at says. The
// last result is a failure to find out.
func (c *Client) Claims(ctx context.Context, program *engine.Program, at func(v1alpha1.NodeID) *field.Path) ([]v1alpha1.PermissionClaim, field.ErrorList, error) {
	wanted := wantedVerbs(program)
	known, err := c.apis(ctx, program.Export.Cluster, "", slices.Collect(maps.Keys(wanted)))
	if err != nil {
		return nil, nil, err
	}
	if errs := unclaimable(program, wanted, known, at); len(errs) > 0 {
		return nil, errs, nil
	}
	return claimsFor(wanted, nil), nil, nil
}

// identified returns one claim for each resource, with those that every export has, and with the identities of the claimed
// APIs.
func (c *Client) identified(ctx context.Context, program *engine.Program, claims []v1alpha1.PermissionClaim) ([]v1alpha1.PermissionClaim, error) {
	wanted := standardVerbs(program)
	resources := slices.Collect(maps.Keys(wanted))
	for _, claim := range claims {
		resources = append(resources, claim.GroupResource())
	}
	known, err := c.apis(ctx, program.Export.Cluster, program.Export.Name, resources)
	if err != nil {
		return nil, err
	}
	for _, claim := range claims {
		if resource := claim.GroupResource(); builtin[resource] || known[resource].identity != "" { // otherwise nobody can accept it
			wanted[resource] = union(wanted[resource], claim.Verbs)
		}
	}
	return claimsFor(wanted, known), nil
}

// standardVerbs are for the claims that every export has: reading of namespaces and their quotas, if instances live in them; access
// reviews, by which users may come directly; and writing events of instances. Consumers only need to accept the one on namespaces.
// Some exports also read whether the workspace is being deleted.
func standardVerbs(program *engine.Program) map[schema.GroupResource][]string {
	wanted := map[schema.GroupResource][]string{accessReviews: reviewVerbs, events.Claim.GroupResource(): events.Claim.Verbs}
	if program.CRD.Spec.Scope == apiextensionsv1.NamespaceScoped {
		wanted[namespaces] = namespaceVerbs
		wanted[v1alpha1.QuotaClaim.GroupResource()] = v1alpha1.QuotaClaim.Verbs
	}
	if claimscope.ClaimsWorkspaceEnd(program) {
		wanted[claimscope.WorkspaceEndClaim.GroupResource()] = claimscope.WorkspaceEndClaim.Verbs
	}
	return wanted
}

// wantedVerbs says what is to be done with the program's resources in consumers' workspaces, apart from the blueprint's own
// kind, which the export offers anyway.
func wantedVerbs(program *engine.Program) map[schema.GroupResource][]string {
	own := schema.GroupResource{Group: program.CRD.Spec.Group, Resource: program.CRD.Spec.Names.Plural}
	wanted := map[schema.GroupResource][]string{}
	for _, node := range program.Nodes {
		resource := node.GVR.GroupResource()
		switch {
		case node.Target != v1alpha1.TargetConsumer || resource == own:
		case node.External:
			wanted[resource] = union(wanted[resource], readVerbs)
		default:
			wanted[resource] = union(wanted[resource], writeVerbs)
		}
	}
	return wanted
}

// union returns the verbs of both in the order of writeVerbs, which has all verbs that are claimed.
func union(a, b []string) []string {
	var both []string
	for _, verb := range writeVerbs {
		if slices.Contains(a, verb) || slices.Contains(b, verb) {
			both = append(both, verb)
		}
	}
	return both
}

// unclaimable returns an error for each node in a consumer's workspace that no claim can name.
func unclaimable(program *engine.Program, wanted map[schema.GroupResource][]string, known map[schema.GroupResource]knownAPI, at func(v1alpha1.NodeID) *field.Path) field.ErrorList {
	var errs field.ErrorList
	for _, node := range program.Nodes {
		resource := node.GVR.GroupResource()
		if node.Target != v1alpha1.TargetConsumer || wanted[resource] == nil {
			continue
		}
		switch {
		case resource == apiBindings && !node.External:
			errs = append(errs, field.Forbidden(at(node.ID), fmt.Sprintf("resource %q: krop can't create apibindings in consumers' workspaces, "+
				"because it could then accept any permission claim for the consumer", node.ID)))
		case !engine.FitsClaim(resource):
			errs = append(errs, field.Invalid(at(node.ID), resource.String(), fmt.Sprintf("resource %q: krop can't use this kind in consumers' workspaces: "+
				"kcp's permission claims need two characters in the plural and in the first label of the group", node.ID)))
		case !builtin[resource] && known[resource].identity == "":
			errs = append(errs, field.Invalid(at(node.ID), resource.String(), fmt.Sprintf("resource %q: krop can't use this kind in consumers' workspaces, "+
				"because permission claims don't support it: expected a built-in type, or an API that this workspace has bound or exports. "+
				"A CustomResourceDefinition of this workspace can't be claimed", node.ID)))
		}
	}
	return errs
}

func claimsFor(wanted map[schema.GroupResource][]string, known map[schema.GroupResource]knownAPI) []v1alpha1.PermissionClaim {
	claims := make([]v1alpha1.PermissionClaim, 0, len(wanted))
	for resource, verbs := range wanted {
		claim := v1alpha1.PermissionClaim{Group: resource.Group, Resource: resource.Resource, Verbs: verbs}
		if !builtin[resource] {
			claim.IdentityHash = known[resource].identity // empty where identities are yet to be resolved
		}
		claims = append(claims, claim)
	}
	slices.SortFunc(claims, func(a, b v1alpha1.PermissionClaim) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Resource, b.Resource))
	})
	return claims
}
