package offerings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// maxNeeds bounds the exports that a provider can make one command read and bind. Nobody reviews the claims of more.
const maxNeeds = 32

// annotationNeededBy names the export for which a binding was created.
const annotationNeededBy = "krop.opendefense.cloud/needed-by"

// sourceOf is the export that the provider names for a claimed resource. of is the export that claims it.
func (e exportClaims) sourceOf(resource schema.GroupResource, of Name) (_ Name, isNamed bool) {
	name, err := ParseName(e.needs[resource.String()])
	if err != nil || len(validation.IsDNS1123Subdomain(name.Name)) > 0 || name.Path != "" && !isWorkspacePath(name.Path) {
		return Name{}, false
	}
	return Name{cmp.Or(name.Path, of.Path), name.Name}, true
}

// needFinder adds to a plan what its offering needs. A need is an accepted claim on a kind of another export. The provider only says
// where to look: the export there must serve the kind with the identity that is claimed.
type needFinder struct {
	client   *Client
	plan     *Plan
	provider string // the logical cluster of the offering
	bindings []unstructured.Unstructured
	taken    sets.Set[string] // names of bindings
	seen     sets.Set[Name]   // exports can need each other
}

func newNeedFinder(client *Client, plan *Plan, offering Step, bindings []unstructured.Unstructured) *needFinder {
	taken := sets.New(offering.Binding)
	for i := range bindings {
		taken.Insert(bindings[i].GetName())
	}
	return &needFinder{client: client, plan: plan, provider: offering.asked.provider, bindings: bindings, taken: taken, seen: sets.New(offering.Name())}
}

// follow looks at the needs of an export, which has this binding or will get it.
func (f *needFinder) follow(ctx context.Context, by Name, asked exportClaims, binding *unstructured.Unstructured) {
	for _, answer := range acceptedIn(binding) {
		api, resource := answer.claimedAPI, answer.groupResource()
		isAsked := slices.ContainsFunc(asked.claims, func(claim v1alpha1.PermissionClaim) bool { return claim.GroupResource() == resource })
		if api.IdentityHash == "" || !isAsked {
			continue
		}
		need, isNamed := asked.sourceOf(resource, by)
		switch bound := bindingFor(f.bindings, resource); {
		case bound != nil && slices.Contains(bindingOf(bound).bound, api):
			f.followExisting(ctx, by, bound)
		case bound != nil:
			f.plan.warnOfNeed(by.String(), resource.String(), fmt.Errorf("your APIBinding %s has that kind from another export than the provider uses", bound.GetName()))
		case !isNamed:
			f.plan.warnOfNeed(by.String(), resource.String(), errors.New("ask the provider which APIExport has that kind, and bind it"))
		case !f.seen.Has(need):
			if err := f.add(ctx, by, need, api); err != nil {
				f.plan.warnOfNeed(by.String(), need.String(), err)
			}
		}
	}
}

// followExisting never changes the binding. What it needs in turn may be missing, as after a declined confirmation.
func (f *needFinder) followExisting(ctx context.Context, by Name, object *unstructured.Unstructured) {
	existing := bindingOf(object)
	if f.seen.Has(existing.export) {
		return
	}
	f.seen.Insert(existing.export)
	switch read, err := f.client.readExport(ctx, existing.export); {
	case err == nil: // a binding on another shard lacks the annotations
		existing.asked = read.asked
	case apierrors.IsNotFound(err):
		f.plan.warnOfNeed(by.String(), existing.export.String(), errors.New("its provider has withdrawn that API, so kcp grants no claim on it; tell the provider"))
	}
	f.follow(ctx, existing.export, existing.asked, object)
}

func (f *needFinder) add(ctx context.Context, by, need Name, api claimedAPI) error {
	if f.seen.Len() > maxNeeds {
		return fmt.Errorf("one command follows at most %d APIs; run krop bind %s", maxNeeds, need)
	}
	f.seen.Insert(need)
	for i := range f.bindings {
		if bindingOf(&f.bindings[i]).export == need {
			return fmt.Errorf("its APIBinding %s does not serve %s yet", f.bindings[i].GetName(), api.groupResource())
		}
	}
	step, err := f.stepOf(ctx, by, need, api)
	if err != nil {
		return err
	}
	if confirm := f.client.options.Confirm; step.NeedsConfirmation && (confirm == nil || !confirm(step)) {
		return fmt.Errorf("the claims of another provider need your confirmation; add --yes, or run krop bind %s", need)
	}
	f.taken.Insert(step.Binding)
	f.follow(ctx, need, step.asked, step.wanted)
	f.plan.Steps = append(f.plan.Steps, step)
	return nil
}

func (f *needFinder) stepOf(ctx context.Context, by, need Name, api claimedAPI) (Step, error) {
	read, err := f.client.readExport(ctx, need)
	switch {
	case apierrors.IsForbidden(err):
		return Step{}, fmt.Errorf("you may not read that APIExport; ask its provider for the role %s:bind, or try krop bind %s", need.Name, need)
	case err != nil:
		return Step{}, err
	case !slices.Contains(read.serves, api):
		return Step{}, fmt.Errorf("that APIExport does not serve %s with the claimed identity; tell the provider", api.groupResource())
	}
	binding := newBinding(need.short(), need)
	if f.taken.Has(binding.GetName()) {
		binding.SetName(need.Name)
	}
	v1alpha1.Annotate(binding, annotationNeededBy, by.String())
	step, err := f.client.answer(binding, read.asked, nil)
	if err != nil {
		return Step{}, err
	}
	isForeign := f.provider == "" || read.asked.provider != f.provider
	step.NeededBy, step.NeedsConfirmation = by.String(), isForeign && len(acceptedIn(step.wanted)) > 0
	return step, nil
}
