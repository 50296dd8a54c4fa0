// Package nameguard finds the Secrets and external objects that a plan leads to on shared planes, and keeps the instance from those of
// other consumers. pkg/compose/reservation decides whose a name is.
package nameguard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// Guard checks the names of one plan. It notes in the plan's nodes what they share with other consumers.
type Guard struct {
	Store    reservation.Store
	PlaneOf  func(context.Context, v1alpha1.Target) (plane.Plane, error)
	Instance pass.Instance
	Plan     *engine.Plan
	// Root is the key of the outermost instance, if this one is nested.
	Root string
	// Writes says that the children are about to be written.
	Writes bool
	// DryRun says that free names are not reserved.
	DryRun bool
	Memory *Memory
	// Resting are the cached children, whose present names are not checked again. New names always get a check.
	Resting sets.Set[v1alpha1.ObjectKey]
	// Passed has the checks of earlier passes. They count while the instance has the same Since in the cache, and not at all if that is 0.
	Passed *Passed
	Since  childcache.Moment
	// IsUnconfirmed makes CheckChild fail with ErrCached before it reserves a name from a cached object.
	IsUnconfirmed bool
}

// Memory has the checks of one pass, for all of its plans. The zero value is ready. Not safe for concurrent use.
type Memory struct {
	checks  map[nameUse]nameCheck
	holders Holders
	// constants belong to the plan constantsOf.
	constants   *composite.Constants
	constantsOf *engine.Plan
}

// IsEmpty says that no name was checked.
func (m *Memory) IsEmpty() bool { return len(m.checks) == 0 }

// Holders are those of the two shared planes.
type Holders struct{ provider, host reservation.Holders }

// On returns those of one plane.
func (h *Holders) On(target v1alpha1.Target) *reservation.Holders {
	if target == v1alpha1.TargetHost {
		return &h.host
	}
	return &h.provider
}

// nameError keeps an instance from a Secret or an external object: it is another consumer's, or that can't be found out now.
type nameError struct {
	what, name string
	// field of the child takes the place of what. inputs are the instance's fields that it is made from.
	field  string
	inputs []string
	// isWildcard says that any name which it matches may be the one in use.
	isWildcard bool
	cause      error
}

// Error is for the instance's user if the name is taken.
func (e *nameError) Error() string {
	subject, advice := fmt.Sprintf("the name of the %s %q", e.what, e.name), "choose another name"
	if e.field != "" {
		subject = fmt.Sprintf("the name %q in %s", engine.Truncated(e.name), e.field)
	}
	taken := subject
	if e.isWildcard {
		taken += ", or one that overlaps with it,"
	}
	if len(e.inputs) > 0 {
		advice += " in the instance's " + strings.Join(e.inputs, " or ")
	}
	switch {
	case errors.Is(e.cause, reservation.ErrNoChild):
		return fmt.Sprintf("%s is in use by a running resource: %s, or ask the provider to move that to this instance", taken, advice)
	case errors.Is(e.cause, reservation.ErrOtherInstance):
		return fmt.Sprintf("%s is in use by another instance, or by a child that one has left, and both would have the same data: %s", taken, advice)
	case errors.Is(e.cause, reservation.ErrKept):
		return fmt.Sprintf("%s is in use by another consumer, whose data may still exist: %s, or ask the provider to free it", taken, advice)
	case errors.Is(e.cause, reservation.ErrTooManyKept):
		return fmt.Sprintf("%s can't be reserved, since this workspace has left data under %d names: use one of those, or ask the provider to free them", subject, reservation.MaxKept)
	case errors.Is(e.cause, reservation.ErrTaken):
		return fmt.Sprintf("%s is in use by another consumer: %s", taken, advice)
	default:
		return fmt.Sprintf("reserving %s: %v", subject, e.cause)
	}
}

// Unwrap makes a taken name a conflict like that of a child.
func (e *nameError) Unwrap() []error {
	if errors.Is(e.cause, reservation.ErrTaken) {
		return []error{e.cause, rejection.ErrNameReserved}
	}
	return []error{e.cause}
}

// IsRefusal says whether an error is the result of checking a name.
func IsRefusal(err error) bool {
	return errors.As(err, new(*nameError)) || errors.As(err, new(rejection.OtherData))
}

// nameUse is all that the result of a check depends on, so that each is made once per call. A Secret is checked again after it was
// read, since another consumer may have reserved the name in between.
type nameUse struct {
	key               v1alpha1.ObjectKey
	children, written int
	isRead, dryRun    bool
	outlives          bool
	// of is what a child leads to, if key is that of the child.
	of   string
	live *unstructured.Unstructured
}

type nameCheck struct {
	isShared bool
	err      error
}

func (g Guard) siteOf(target v1alpha1.Target) reservation.Site {
	return reservation.Site{Target: target, Provider: g.Instance.Program.Export.Cluster, Host: g.Plan.Host}
}

// checkName asks once for each use. An error becomes the cause of failure.
func (g Guard) checkName(ctx context.Context, use nameUse, failure nameError, ask func(plane.Plane) (isShared bool, err error)) nameCheck {
	check, isKnown := g.Memory.checks[use]
	if isKnown {
		return check
	}
	at, err := g.PlaneOf(ctx, use.key.Target)
	if err == nil {
		check.isShared, err = ask(at)
	}
	if err != nil {
		failure.cause = err
		check.err = &failure
	}
	if g.Memory.checks == nil {
		g.Memory.checks = map[nameUse]nameCheck{}
	}
	g.Memory.checks[use] = check
	return check
}

// SharesExternal says whether an instance may have the condition ExternalObjectShared.
func SharesExternal(instance *unstructured.Unstructured) bool {
	conditions, err := engine.StatusConditions(instance)
	return err != nil || meta.FindStatusCondition(conditions, v1alpha1.ConditionExternalShared) != nil
}

// Conditions returns those of SecretShared and ExternalObjectShared that are true, unless the blueprint has one of the type.
func Conditions(plan *engine.Plan, author []engine.Condition) (conditions []engine.Condition) {
	add := func(condition, reason, what string, shares func(engine.NodePlan) bool) {
		at := slices.IndexFunc(plan.Nodes, shares)
		if at < 0 || slices.ContainsFunc(author, func(c engine.Condition) bool { return c.Type == condition }) {
			return
		}
		conditions = append(conditions, engine.Condition{
			Type: condition, Status: string(metav1.ConditionTrue), Reason: reason,
			Message: fmt.Sprintf("%s of resource %q too: use another name, or ask the provider to give each instance its own", what, plan.Nodes[at].ID),
		})
	}
	add(v1alpha1.ConditionSecretShared, v1alpha1.ReasonSameSecretName, "another consumer has the Secret", func(node engine.NodePlan) bool { return node.SharesSecret })
	add(v1alpha1.ConditionExternalShared, v1alpha1.ReasonSameExternalName, "another instance has the external name", func(node engine.NodePlan) bool { return node.SharesExternal })
	return conditions
}
