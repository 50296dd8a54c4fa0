package offerings

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// Values of --claims.
const (
	ClaimsAll = "all"
	ClaimsOwn = "own"
)

// offerPatience is how long kcp gets to copy an export's offer to a new binding. It never does that across shards.
const offerPatience = 10 * time.Second

var errNoOffer = errors.New("the APIExport does not say which objects are its own, or you may not read it: ask the provider for the role EXPORT:bind")

// exportClaims is what an export asks of its consumers.
type exportClaims struct {
	claims []v1alpha1.PermissionClaim
	offer  claimscope.Offer
	// provider is the export's logical cluster, as kcp names it.
	provider string
	// needs are those of listing.Entry.
	needs map[string]string
	// instance is wire.Listing.DefaultInstance.
	instance string
	// defaults are the narrow default selectors, by resource. Unlike the offer, they reach bindings on all shards.
	defaults map[string]claimSelector
}

func (e exportClaims) hasOffer() bool { return e.offer.Blueprint != "" && e.provider != "" }

func (e exportClaims) knowsOwn() bool { return e.hasOffer() || len(e.defaults) > 0 }

// lacksOffer says whether an unknown offer would make a difference.
func (e exportClaims) lacksOffer(scope string) bool {
	createsSecrets := slices.ContainsFunc(e.claims, func(claim v1alpha1.PermissionClaim) bool {
		return isOnSecrets(claim) && slices.Contains(claim.Verbs, "create")
	})
	return !e.knowsOwn() && (scope == ClaimsOwn || scope == "" && createsSecrets)
}

func isOnSecrets(claim v1alpha1.PermissionClaim) bool {
	return claim.GroupResource() == schema.GroupResource{Resource: "secrets"}
}

// claimSelector says for which objects a claim is accepted.
type claimSelector struct {
	metav1.LabelSelector `json:",inline"`
	MatchAll             bool `json:"matchAll,omitempty"`
}

func (s claimSelector) describe() string {
	switch {
	case s.MatchAll:
		return "all in your workspace"
	case claimscope.IsOwn(s.LabelSelector):
		return "only those that this API creates"
	default:
		return "those with the labels " + metav1.FormatLabelSelector(&s.LabelSelector)
	}
}

// selector chooses the objects of a claim. before is nil if the binding has no answer to it yet.
func (e exportClaims) selector(claim v1alpha1.PermissionClaim, before *claimSelector, scope string) claimSelector {
	wasOwn := before != nil && claimscope.IsOwn(before.LabelSelector)
	wantsOwn := scope == ClaimsOwn
	if scope == "" {
		wantsOwn = wasOwn || before == nil
	}
	byDefault, hasDefault := e.defaults[claim.GroupResource().String()]
	switch {
	case hasDefault && wantsOwn:
		return byDefault
	case wantsOwn && e.hasOffer() && slices.Contains(e.offer.Resources, claim.GroupResource().String()):
		return claimSelector{LabelSelector: claimscope.Own(e.provider, e.offer.Blueprint)}
	case scope == ClaimsAll, before == nil, wasOwn && e.hasOffer():
		return claimSelector{MatchAll: true}
	default:
		return *before
	}
}

// claimAnswer is a claim in a binding.
type claimAnswer struct {
	claimedAPI `json:",inline"`
	Verbs      []string      `json:"verbs"`
	State      string        `json:"state"`
	Selector   claimSelector `json:"selector"`
}

type claimAnswers []claimAnswer

// answersOf returns the claims of a binding's spec, and those that kcp has applied.
func answersOf(object *unstructured.Unstructured) (given, applied claimAnswers) {
	var content struct {
		Spec struct {
			Claims claimAnswers `json:"permissionClaims"`
		} `json:"spec"`
		Status struct {
			Applied claimAnswers `json:"appliedPermissionClaims"`
		} `json:"status"`
	}
	if raw, err := object.MarshalJSON(); err != nil || json.Unmarshal(raw, &content) != nil {
		return nil, nil
	}
	return content.Spec.Claims, content.Status.Applied
}

func (a claimAnswers) selectorOf(api claimedAPI) *claimSelector {
	for i := range a {
		if a[i].claimedAPI == api {
			return &a[i].Selector
		}
	}
	return nil
}

func (a claimAnswers) accepted() claimAnswers {
	return slices.DeleteFunc(slices.Clone(a), func(answer claimAnswer) bool { return answer.State != "Accepted" })
}

// reselects says whether these answers have another selector for an earlier one.
func (a claimAnswers) reselects(earlier claimAnswer) bool {
	selector := a.selectorOf(earlier.claimedAPI)
	return selector != nil && !equality.Semantic.DeepEqual(*selector, earlier.Selector)
}

// withdraw removes the claims that get another selector, since selectors are immutable. It waits until kcp has noticed, so that the
// binding's status tells when the new ones are applied. krop leaves children alone while their claim is missing.
func (c *Client) withdraw(ctx context.Context, stored, wanted *unstructured.Unstructured) (withdrawn bool, err error) {
	before, _ := answersOf(stored)
	after, _ := answersOf(wanted)
	if c.options.DryRun == DryRunClient || !slices.ContainsFunc(before, after.reselects) {
		return false, nil
	}
	patch, err := json.Marshal(map[string]map[string]claimAnswers{"spec": {"permissionClaims": slices.DeleteFunc(before, after.reselects)}})
	if err != nil {
		return false, err
	}
	if _, err = c.bindings.Patch(ctx, stored.GetName(), types.MergePatchType, patch, metav1.PatchOptions{DryRun: c.dryRunOption()}); err != nil || c.options.DryRun != "" {
		return true, err
	}
	err = c.await(ctx, stored.GetName(), func(_ context.Context, now *unstructured.Unstructured) bool {
		_, applied := answersOf(now)
		return !slices.ContainsFunc(applied, after.reselects)
	})
	if err != nil {
		return true, fmt.Errorf("claims were removed to change their selectors; run the command again to accept them: %w", err)
	}
	return true, nil
}

// describeScopes names Secrets and the kinds with a narrow claim. The table already lists the others.
func (a claimAnswers) describeScopes() string {
	var lines []string
	for _, answer := range a {
		resource := answer.groupResource().String()
		if !answer.Selector.MatchAll || resource == "secrets" {
			lines = append(lines, resource+": "+answer.Selector.describe())
		}
	}
	if len(lines) == 0 {
		return "The accepted claims cover all objects of these kinds in your workspace.\n"
	}
	if len(lines) < len(a) {
		lines = append(lines, "other kinds: "+claimSelector{MatchAll: true}.describe())
	}
	return "The accepted claims cover these objects:\n  " + strings.Join(lines, "\n  ") + "\n"
}
