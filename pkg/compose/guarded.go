package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/admission/reservation"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// nameError keeps an instance from a Secret or an external object: it is another consumer's, or that can't be found out now.
type nameError struct {
	what, name string
	cause      error
}

// Error is for the instance's user if the name is taken.
func (e *nameError) Error() string {
	if errors.Is(e.cause, reservation.ErrComposed) {
		return fmt.Sprintf("the name of the %s %q is in use by a running resource: choose another name, or ask the provider to move that to this instance", e.what, e.name)
	}
	if errors.Is(e.cause, reservation.ErrTaken) {
		return fmt.Sprintf("the name of the %s %q is in use by another consumer: choose another name", e.what, e.name)
	}
	return fmt.Sprintf("reserving the name of the %s %q: %v", e.what, e.name, e.cause)
}

// Unwrap makes a taken name a conflict like that of a child.
func (e *nameError) Unwrap() []error {
	if errors.Is(e.cause, reservation.ErrTaken) {
		return []error{e.cause, errNameReserved}
	}
	return []error{e.cause}
}

// nameUse is all that the result of a check depends on, so that each is made once per call. A Secret is checked again after it was
// read, since another consumer may have reserved the name in between.
type nameUse struct {
	key               v1alpha1.ObjectKey
	children, written int
	isRead, dryRun    bool
	// of is what a child leads to, if key is that of the child.
	of   string
	live *unstructured.Unstructured
}

type nameCheck struct {
	isShared bool
	err      error
}

// guards is what a work knows of reserved names.
type guards struct {
	checks  map[nameUse]nameCheck
	holders holders
}

// refuse keeps a child from being written, whatever an API server has said of an earlier version.
func (s *childState) refuse(err error) { s.err, s.rejected = err, "" }

func (w *work) site(plan *engine.Plan, target v1alpha1.Target) reservation.Site {
	return reservation.Site{Target: target, Provider: w.request.Program.Export.Cluster, Host: plan.Host}
}

// guardNames keeps the instance from names of other consumers, and reserves its own unless dryRun is set. Children that name a
// taken one fail. It returns true if the plan has, or would read, such a Secret: then it must be dropped, and the next one lacks it.
func (w *work) guardNames(ctx context.Context, plan *engine.Plan, dryRun bool) (isOutdated bool) {
	if w.composer.Reservations == nil {
		return false
	}
	for _, state := range w.children {
		if _, is := errors.AsType[*nameError](state.err); is {
			state.err = nil // this plan may have another name
		}
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, key := range node.GuardedSecrets {
			err := w.guardSecret(ctx, plan, node, nameUse{key: key, isRead: len(node.Found) > 0, dryRun: dryRun})
			if err != nil && node.Reference != nil && node.Reference.Object() == key && node.Unreadable == "" {
				reason := w.composer.report(ctx, w.request, finding{node: node, key: key, err: err}).message
				w.references[node.Reference.Key()], w.unreadable[node.Reference.Key()] = engine.ReadResult{Failure: reason}, err
				isOutdated = true
			}
		}
	}
	return isOutdated || w.guardChildren(ctx, plan, dryRun)
}

func (w *work) guardSecret(ctx context.Context, plan *engine.Plan, node *engine.NodePlan, use nameUse) error {
	secret := reservation.Secret{Site: w.site(plan, use.key.Target), Namespace: use.key.Namespace, Name: use.key.Name}
	request := reservation.Request{Secret: secret, Consumer: w.request.Consumer, Children: w.childrenNaming(plan, secret), DryRun: use.dryRun}
	if hasOwnHash(plan, secret.Name) && !slices.ContainsFunc(request.Children, func(child reservation.Child) bool { return child.Planned }) {
		return nil
	}
	for _, child := range request.Children {
		if use.children++; child.Live != nil {
			use.written++
		}
	}
	check := w.checkSecret(ctx, use, request)
	node.SharesSecret = node.SharesSecret || check.isShared
	for _, child := range request.Children {
		if check.err != nil && child.Planned {
			w.child(v1alpha1.ObjectKey{Target: secret.Target, GroupResource: child.GVR.GroupResource(), Namespace: child.Namespace, Name: child.Name}).refuse(check.err)
		}
	}
	return check.err
}

func (w *work) checkSecret(ctx context.Context, use nameUse, request reservation.Request) nameCheck {
	return w.checkName(ctx, use, nameError{what: "Secret", name: request.Secret.Name}, func(at plane.Plane) (bool, error) {
		return reservation.Check(ctx, w.composer.Reservations, at, request)
	})
}

// checkName asks once for each use. An error becomes the cause of failure.
func (w *work) checkName(ctx context.Context, use nameUse, failure nameError, ask func(plane.Plane) (isShared bool, err error)) nameCheck {
	check, isKnown := w.guards.checks[use]
	if isKnown {
		return check
	}
	at, err := w.plane(ctx, use.key.Target)
	if err == nil {
		check.isShared, err = ask(at)
	}
	if failure.cause = err; err != nil {
		check.err = &failure
	}
	w.guards.checks[use] = check
	return check
}

// hasOwnHash says whether a name contains the hashed name of one of the instance's children, as most that operators choose do.
func hasOwnHash(plan *engine.Plan, name string) bool {
	return slices.ContainsFunc(plan.Nodes, func(node engine.NodePlan) bool {
		return node.Target != v1alpha1.TargetConsumer && !node.HasExactNames() && !node.Produced &&
			slices.ContainsFunc(node.Children, func(child engine.Child) bool { return strings.Contains(name, child.Key.Name) })
	})
}

func (w *work) childrenNaming(plan *engine.Plan, secret reservation.Secret) (children []reservation.Child) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.Target != secret.Target {
			continue
		}
		for _, planned := range node.Children {
			child := reservation.Child{
				Object: plane.Object{GVR: node.GVR, Namespace: planned.Key.Namespace, Name: planned.Key.Name}, Planned: secret.IsNamedIn(planned.Object),
			}
			if state := w.child(planned.Key); state.foreign == nil && secret.IsNamedIn(state.live) {
				child.Live = state.live
			}
			if child.Planned || child.Live != nil {
				children = append(children, child)
			}
		}
	}
	return children
}

// reserveNames is the last step of a preflight, so that a rejected write reserves nothing. It returns the findings as they are then.
func (w *work) reserveNames(ctx context.Context, plan *engine.Plan, findings []finding) []finding {
	isGuarded := slices.ContainsFunc(w.request.Program.Nodes, func(node engine.Node) bool { return node.Guarded })
	if !isGuarded && len(w.guards.checks) == 0 || !w.request.Admission || w.request.DryRun || len(findings) > 0 {
		return findings
	}
	w.guardNames(ctx, plan, false)
	return w.findings(plan)
}

// onlyReadsTaken says that a finding is no reason to reject an update. The name may come from the status of a child, and then only
// changes after the update.
func (w *work) onlyReadsTaken(f finding) bool {
	return w.request.Stored && f.node.External && errors.Is(f.err, reservation.ErrTaken)
}

// sharingConditions returns those of SecretShared and ExternalObjectShared that are true, unless the blueprint has one of the type.
func sharingConditions(plan *engine.Plan, author []engine.Condition) (conditions []engine.Condition) {
	add := func(condition, reason, what string, shares func(engine.NodePlan) bool) {
		at := slices.IndexFunc(plan.Nodes, shares)
		if at < 0 || slices.ContainsFunc(author, func(c engine.Condition) bool { return c.Type == condition }) {
			return
		}
		conditions = append(conditions, engine.Condition{
			Type: condition, Status: string(metav1.ConditionTrue), Reason: reason,
			Message: fmt.Sprintf("another consumer has the %s of resource %q too: use another name, or ask the provider to give each instance its own", what, plan.Nodes[at].ID),
		})
	}
	add(v1alpha1.ConditionSecretShared, v1alpha1.ReasonSameSecretName, "Secret", func(node engine.NodePlan) bool { return node.SharesSecret })
	add(v1alpha1.ConditionExternalShared, v1alpha1.ReasonSameExternalName, "external object", func(node engine.NodePlan) bool { return node.SharesExternal })
	return conditions
}
