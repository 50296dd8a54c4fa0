package offerings

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Plan is what binding an offering grants.
type Plan struct {
	// Steps begin with the needs that are not bound yet, and end with the offering.
	Steps    []Step   `json:"steps"`
	Warnings []string `json:"warnings"`
}

// Step writes one APIBinding.
type Step struct {
	// Export is WORKSPACE:EXPORT.
	Export  string `json:"export"`
	Binding string `json:"binding"`
	// NeededBy is an export; empty for the offering itself.
	NeededBy string `json:"neededBy"`
	// NeedsConfirmation says that the step accepts claims of another provider than the offering's.
	NeedsConfirmation bool    `json:"needsConfirmation"`
	Claims            []Claim `json:"claims"`
	// DefaultInstance is KIND/NAME of the instance that the binding gets; empty for none.
	DefaultInstance string `json:"defaultInstance,omitempty"`

	before, wanted *unstructured.Unstructured // before has no UID if the binding is new
	asked          exportClaims
	isCreated      bool // by Plan, to ask
}

// Name is Export in its parts.
func (s Step) Name() Name { return bindingOf(s.wanted).export }

// Scopes are lines that say which objects the accepted claims cover; empty if there are none.
func (s Step) Scopes() string {
	if accepted := acceptedIn(s.wanted); len(accepted) > 0 {
		return accepted.describeScopes()
	}
	return ""
}

// Added names the resources for which the step grants something that the existing binding does not. It is empty for a new binding.
func (s Step) Added() (resources []string) {
	if s.before.GetUID() == "" {
		return nil
	}
	granted := claimsIn(s.before)
	for _, claim := range s.Claims {
		covers := func(old Claim) bool {
			isSame := old.Resource == claim.Resource && old.Objects == claim.Objects
			hasVerbs := slices.Contains(old.Verbs, "*") || sets.New(old.Verbs...).HasAll(claim.Verbs...)
			return isSame && hasVerbs && !old.Rejected
		}
		if !claim.Rejected && !slices.ContainsFunc(granted, covers) {
			resources = append(resources, claim.Resource)
		}
	}
	return resources
}

func acceptedIn(binding *unstructured.Unstructured) claimAnswers {
	answers, _ := answersOf(binding)
	return answers.accepted()
}

// Digest is the same for two plans that grant the same to the same providers.
func (p *Plan) Digest() string {
	hash := sha256.New()
	for _, step := range p.Steps {
		fmt.Fprintf(hash, "%q %q %#v\n", step.Export, step.asked.provider, acceptedIn(step.wanted))
	}
	return hex.EncodeToString(hash.Sum(nil))
}

func (p *Plan) warnOfNeed(by, need string, err error) {
	p.Warnings = append(p.Warnings, fmt.Sprintf("%s may not work without %s: %v", by, need, err))
}

// Plan finds out what Apply has to write for an offering. It writes nothing, except with BindToAsk.
func (c *Client) Plan(ctx context.Context, name Name) (*Plan, error) {
	bindings, err := c.listBindings(ctx)
	if err != nil {
		return nil, err
	}
	offering, err := c.stepOfOffering(ctx, name, bindings)
	if err != nil {
		return nil, err
	}
	plan := &Plan{Warnings: append([]string{}, offering.unrequested(c.options)...)}
	if wanted := c.options.BindingName; wanted != "" && wanted != offering.Binding {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("the APIBinding keeps the name %s, which it got when another API needed it", offering.Binding))
	}
	if !c.options.SkipNeeds {
		newNeedFinder(c, plan, offering, bindings).follow(ctx, name, offering.asked, offering.wanted)
	}
	plan.Steps = append(plan.Steps, offering)
	for _, step := range plan.Steps {
		if secrets := acceptedIn(step.wanted).selectorOf(claimedAPI{Resource: "secrets"}); secrets != nil && secrets.MatchAll && step.asked.lacksOffer(c.options.Claims) {
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("the claim covers all Secrets, since %s", strings.Replace(errNoOffer.Error(), "EXPORT", step.Name().Name, 1)))
		}
	}
	return plan, ctx.Err()
}

// choose is the binding to the export that there is, or else a new one. One that was made for a need counts under any name: scripts
// bind the need next, and a second binding would never become ready.
func (c *Client) choose(bindings []unstructured.Unstructured, name Name) *unstructured.Unstructured {
	wanted := c.options.BindingName
	chosen := newBinding(cmp.Or(wanted, name.short()), name)
	for i := range bindings {
		switch found := &bindings[i]; {
		case bindingOf(found).export != name:
		case wanted == "" || wanted == found.GetName():
			return found
		case found.GetAnnotations()[annotationNeededBy] != "":
			chosen = found
		}
	}
	return chosen
}

func (e Name) short() string {
	first, _, _ := strings.Cut(e.Name, ".")
	return first
}

func (c *Client) stepOfOffering(ctx context.Context, name Name, bindings []unstructured.Unstructured) (Step, error) {
	binding := c.choose(bindings, name)
	inherited := inheritedRejections(binding, bindings)
	read, err := c.readExport(ctx, name)
	if apierrors.IsForbidden(err) {
		return c.ask(ctx, binding, inherited)
	}
	if err != nil {
		return Step{}, name.withHint(err)
	}
	return c.answer(binding, read.asked, inherited)
}

// ask reads the export's claims from the binding, for users who may bind the export and not read it. Without a binding, one that
// accepts nothing is made first.
func (c *Client) ask(ctx context.Context, object *unstructured.Unstructured, inherited sets.Set[string]) (step Step, err error) {
	isNew := object.GetUID() == ""
	if isNew {
		if c.options.DryRun != "" || !c.options.BindToAsk {
			return Step{}, fmt.Errorf("you may not read the APIExport, so that what it asks for is only known once it is bound: "+
				"ask the provider for the role %s:bind, or bind it without granting anything: use --reject='*' instead of --dry-run", bindingOf(object).export.Name)
		}
		if object, err = c.create(ctx, object); err != nil {
			return Step{}, err
		}
	}
	giveUp := time.Now().Add(min(offerPatience, cmp.Or(c.options.Timeout, DefaultTimeout)/2))
	err = c.await(ctx, object.GetName(), func(_ context.Context, now *unstructured.Unstructured) bool {
		object = now
		seen := bindingOf(now)
		return seen.phase == "Bound" && (!isNew || !seen.asked.lacksOffer(c.options.Claims) || time.Now().After(giveUp))
	})
	if err != nil {
		return Step{}, err
	}
	step, err = c.answer(object, bindingOf(object).asked, inherited)
	step.isCreated = isNew
	return step, err
}

// answer answers each claim as the options say.
func (c *Client) answer(before *unstructured.Unstructured, asked exportClaims, inherited sets.Set[string]) (Step, error) {
	if c.options.Claims == ClaimsOwn && !asked.knowsOwn() && len(asked.claims) > 0 {
		return Step{}, fmt.Errorf("--claims=own: %w", errNoOffer)
	}
	wanted := before.DeepCopy()
	if err := accept(wanted, asked, c.options, inherited); err != nil {
		return Step{}, err
	}
	return Step{
		Export: bindingOf(wanted).export.String(), Binding: wanted.GetName(), Claims: claimsIn(wanted), DefaultInstance: asked.instance,
		before: before, wanted: wanted, asked: asked,
	}, nil
}
