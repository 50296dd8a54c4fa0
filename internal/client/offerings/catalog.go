package offerings

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// Offering is the export of a blueprint.
type Offering struct {
	// Name is WORKSPACE:EXPORT.
	Name        string `json:"name"`
	Workspace   string `json:"workspace"`
	Kind        string `json:"kind"`
	Group       string `json:"group"`
	Resource    string `json:"resource"`
	Description string `json:"description"`
	// Claims are what a new binding would grant.
	Claims []Claim `json:"claims"`
	// Needs are the exports that the provider names for the claimed kinds. Only Plan verifies them.
	Needs []string `json:"needs"`
	// DefaultInstance is KIND/NAME of the instance that a binding gets; empty for none.
	DefaultInstance string `json:"defaultInstance,omitempty"`
	// Bound is also false if the user may not list bindings.
	Bound bool `json:"bound"`
}

// Claim is a right of the provider in the consumer's workspace.
type Claim struct {
	// Resource is such as secrets or deployments.apps.
	Resource string   `json:"resource"`
	Verbs    []string `json:"verbs"`
	// Objects says in words which ones the claim covers.
	Objects string `json:"objects"`
	// Own says that it covers only those that the API creates.
	Own bool `json:"own"`
	// Standard says that krop asks for this much for its own work, and not for a resource of the blueprint.
	Standard bool `json:"standard"`
	Rejected bool `json:"rejected,omitempty"`
}

// standardVerbs are known to the client, so that a provider can't pass a claim off as standard.
var standardVerbs = map[string][]string{
	"events":         {"create", "patch"},
	"namespaces":     {"get"},
	"resourcequotas": v1alpha1.QuotaClaim.Verbs,
	"subjectaccessreviews.authorization.k8s.io": {"create"},
	"logicalclusters.core.kcp.io":               {"get"},
}

func claimsIn(binding *unstructured.Unstructured) []Claim {
	answers, _ := answersOf(binding)
	claims := make([]Claim, 0, len(answers))
	for _, answer := range answers {
		resource := answer.groupResource().String()
		claims = append(claims, Claim{
			Resource: resource, Verbs: answer.Verbs, Rejected: answer.State != "Accepted",
			Objects: answer.Selector.describe(), Own: claimscope.IsOwn(answer.Selector.LabelSelector),
			Standard: sets.New(standardVerbs[resource]...).HasAll(answer.Verbs...),
		})
	}
	return claims
}

// List returns the offerings of a provider's workspace, ordered by name.
func (c *Client) List(ctx context.Context, workspace string) ([]Offering, error) {
	if workspace == "" {
		return nil, notAPath(workspace)
	}
	exports, err := c.exportsIn(workspace)
	if err != nil {
		return nil, err
	}
	list, err := exports.List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelBlueprint})
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("%s does not exist, or offers nothing to you. Its provider can run krop prepare --offer-to GROUP: %w", workspace, err)
	}
	if err != nil {
		return nil, fmt.Errorf("listing the APIExports of %s: %w", workspace, err)
	}
	bindings, err := c.listBindings(ctx)
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	found := []Offering{}
	for i := range list.Items {
		if object := &list.Items[i]; object.GetDeletionTimestamp() == nil {
			offering, err := offeringOf(Name{workspace, object.GetName()}, object, bindings)
			if err != nil {
				return nil, fmt.Errorf("APIExport %s: %w", object.GetName(), err)
			}
			found = append(found, offering)
		}
	}
	slices.SortFunc(found, func(a, b Offering) int { return strings.Compare(a.Name, b.Name) })
	return found, nil
}

func offeringOf(name Name, object *unstructured.Unstructured, bindings []unstructured.Unstructured) (Offering, error) {
	read, err := exportOf(object)
	if err != nil {
		return Offering{}, err
	}
	wanted := newBinding("", name)
	if err := accept(wanted, read.asked, Options{}, nil); err != nil {
		return Offering{}, err
	}
	entry, needs := wire.ListingIn(object.GetAnnotations()), sets.New[string]()
	for _, claim := range read.asked.claims {
		if need, isNamed := read.asked.sourceOf(claim.GroupResource(), name); isNamed {
			needs.Insert(need.String())
		}
	}
	offering := Offering{Name: name.String(), Workspace: name.Path, Kind: entry.Kind, Description: entry.Description, Claims: claimsIn(wanted), Needs: sets.List(needs)}
	offering.DefaultInstance = entry.DefaultInstance
	if len(read.serves) > 0 {
		api := read.serves[0]
		bound := bindingFor(bindings, api.groupResource())
		offering.Group, offering.Resource, offering.Bound = api.Group, api.Resource, bound != nil && slices.Contains(bindingOf(bound).bound, api)
	}
	return offering, nil
}

// Workspaces are the paths of the providers that the consumer has bound something of, apart from kcp and krop themselves.
func (c *Client) Workspaces(ctx context.Context) ([]string, error) {
	bindings, err := c.listBindings(ctx)
	paths := sets.New[string]()
	for i := range bindings {
		name := bindingOf(&bindings[i]).export
		if isWorkspacePath(name.Path) && !strings.HasSuffix(name.Name, ".kcp.io") && !strings.HasSuffix(name.Name, v1alpha1.GroupVersion.Group) {
			paths.Insert(name.Path)
		}
	}
	return sets.List(paths), err
}
