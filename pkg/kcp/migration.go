package kcp

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
)

// CheckHomeBinding dry-runs a binding to krop's own export in a workspace.
func (c *Client) CheckHomeBinding(ctx context.Context, cluster logicalcluster.Name) error {
	w, err := c.workspace(cluster.Path())
	if err != nil {
		return err
	}
	binding := &apisv1alpha2.APIBinding{ObjectMeta: metav1.ObjectMeta{GenerateName: "krop-"}}
	binding.Spec.Reference.Export = &apisv1alpha2.ExportBindingReference{Path: c.home.String(), Name: HomeExport}
	_, err = w.kcp.ApisV1alpha2().APIBindings().Create(ctx, binding, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	return err
}

// Acceptance is what a consumer has to accept before krop can create instances in the workspace.
type Acceptance struct {
	Binding   string
	Resources []string
	// Patch is a merge patch of the binding that accepts the claims, also before the export has them.
	Patch string
}

// MissingAcceptances returns one for each consumer who needs it. The program's export exists, but is not krop's yet.
func (c *Client) MissingAcceptances(ctx context.Context, program *engine.Program) (map[logicalcluster.Name]Acceptance, error) {
	needed, err := c.neededClaims(ctx, program)
	if err != nil {
		return nil, err
	}
	shards, err := c.Shards(ctx)
	if err != nil {
		return nil, err
	}
	var bindings []apisv1alpha2.APIBinding
	for _, shard := range shards {
		listed, err := c.bindings(shard, program.Export).ListWithContext(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, err
		}
		for _, item := range listed.(*unstructured.UnstructuredList).Items {
			decoded, err := decodeBinding(&item)
			if err != nil {
				return nil, err
			}
			bindings = append(bindings, *decoded.APIBinding)
		}
	}
	missing := map[logicalcluster.Name]Acceptance{}
	for _, binding := range bindings {
		resources := acceptClaims(&binding.Spec, needed)
		if len(resources) == 0 || len(binding.Status.BoundResources) == 0 {
			continue
		}
		claims, err := json.Marshal(binding.Spec.PermissionClaims)
		if err != nil {
			return nil, err
		}
		missing[logicalcluster.From(&binding)] = Acceptance{binding.Name, resources, `{"spec":{"permissionClaims":` + string(claims) + `}}`}
	}
	return missing, nil
}

// neededClaims are those of the program's export that are not optional.
func (c *Client) neededClaims(ctx context.Context, program *engine.Program) (needed []apisv1alpha2.PermissionClaim, err error) {
	wanted := wantedVerbs(program)
	if program.CRD.Spec.Scope == apiextensionsv1.NamespaceScoped {
		wanted[namespaces] = union(wanted[namespaces], []string{"get"})
	}
	claims, err := c.identified(ctx, program, program.Claims)
	for _, claim := range claims {
		if claim.Verbs = wanted[claim.GroupResource()]; claim.Verbs != nil {
			needed = append(needed, kcpClaim(claim))
		}
	}
	return needed, err
}

// acceptClaims changes a binding so that it accepts the claims, and returns the resources for which it did not.
func acceptClaims(spec *apisv1alpha2.APIBindingSpec, claims []apisv1alpha2.PermissionClaim) (resources []string) {
	for _, claim := range claims {
		i := slices.IndexFunc(spec.PermissionClaims, func(answer apisv1alpha2.AcceptablePermissionClaim) bool {
			return claim.EqualGRI(answer.PermissionClaim)
		})
		if i < 0 {
			i, spec.PermissionClaims = len(spec.PermissionClaims), append(spec.PermissionClaims, apisv1alpha2.AcceptablePermissionClaim{})
			spec.PermissionClaims[i].Selector.MatchAll = true
		}
		if answer := &spec.PermissionClaims[i]; answer.State != apisv1alpha2.ClaimAccepted || !allows(answer.Verbs, claim.Verbs) {
			answer.PermissionClaim, answer.State = claim, apisv1alpha2.ClaimAccepted
			resources = append(resources, kropClaim(claim).GroupResource().String())
		}
	}
	return resources
}
