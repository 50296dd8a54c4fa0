package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/admission/reservation"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// secretError keeps an instance from a Secret: it is another consumer's, or that can't be found out now.
type secretError struct {
	name  string
	cause error
}

// Error is for the instance's user if the name is taken.
func (e *secretError) Error() string {
	if errors.Is(e.cause, reservation.ErrTaken) {
		return fmt.Sprintf("the name of the Secret %q is in use by another consumer: choose another name", e.name)
	}
	return fmt.Sprintf("reserving the name of the Secret %q: %v", e.name, e.cause)
}

// Unwrap makes a taken name a conflict like that of a child.
func (e *secretError) Unwrap() []error {
	if errors.Is(e.cause, reservation.ErrTaken) {
		return []error{e.cause, errNameReserved}
	}
	return []error{e.cause}
}

// secretUse is all that the result of a check depends on, so that each is made once per call. A Secret is checked again after it was
// read, since another consumer may have reserved the name in between.
type secretUse struct {
	key               v1alpha1.ObjectKey
	children, written int
	isRead, dryRun    bool
}

type secretCheck struct {
	isShared bool
	err      error
}

// guardSecrets keeps the instance from Secrets of other consumers, and reserves its own unless dryRun is set. Children that name a
// taken one fail. It returns true if the plan has, or would read, such a Secret: then it must be dropped, and the next one lacks it.
func (w *work) guardSecrets(ctx context.Context, plan *engine.Plan, dryRun bool) (isOutdated bool) {
	if w.composer.Reservations == nil {
		return false
	}
	for _, state := range w.children {
		if _, is := errors.AsType[*secretError](state.err); is {
			state.err = nil // this plan may have another name
		}
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, key := range node.GuardedSecrets {
			err := w.guardSecret(ctx, plan, node, secretUse{key: key, isRead: len(node.Found) > 0, dryRun: dryRun})
			if err != nil && node.Reference != nil && node.Reference.Object() == key && node.Unreadable == "" {
				reason := w.composer.report(ctx, w.request, finding{node: node, key: key, err: err}).message
				w.references[node.Reference.Key()], w.unreadable[node.Reference.Key()] = engine.ReadResult{Failure: reason}, err
				isOutdated = true
			}
		}
	}
	return isOutdated
}

func (w *work) guardSecret(ctx context.Context, plan *engine.Plan, node *engine.NodePlan, use secretUse) error {
	secret := reservation.Secret{
		Target: use.key.Target, Provider: w.request.Program.Export.Cluster, Host: plan.Host, Namespace: use.key.Namespace, Name: use.key.Name,
	}
	request := reservation.Request{Secret: secret, Consumer: w.request.Consumer, Children: w.childrenNaming(plan, secret), DryRun: use.dryRun}
	if hasOwnHash(plan, secret.Name) && !slices.ContainsFunc(request.Children, func(child reservation.Child) bool { return child.Planned }) {
		return nil
	}
	for _, child := range request.Children {
		if use.children++; child.Live != nil {
			use.written++
		}
	}
	check, isKnown := w.secrets[use]
	if !isKnown {
		check = w.checkSecret(ctx, request)
		w.secrets[use] = check
	}
	node.SharesSecret = node.SharesSecret || check.isShared
	for _, child := range request.Children {
		if check.err != nil && child.Planned {
			w.child(v1alpha1.ObjectKey{Target: secret.Target, GroupResource: child.GVR.GroupResource(), Namespace: child.Namespace, Name: child.Name}).err = check.err
		}
	}
	return check.err
}

func (w *work) checkSecret(ctx context.Context, request reservation.Request) (check secretCheck) {
	at, err := w.plane(ctx, request.Secret.Target)
	if err == nil {
		check.isShared, err = reservation.Check(ctx, w.composer.Reservations, at, request)
	}
	if err != nil {
		check.err = &secretError{name: request.Secret.Name, cause: err}
	}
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

// reserveSecrets is the last step of a preflight, so that a rejected write reserves nothing. It returns the findings as they are then.
func (w *work) reserveSecrets(ctx context.Context, plan *engine.Plan, findings []finding) []finding {
	isGuarded := slices.ContainsFunc(w.request.Program.Nodes, func(node engine.Node) bool { return node.Guarded })
	if !isGuarded || !w.request.Admission || w.request.DryRun || len(findings) > 0 {
		return findings
	}
	w.guardSecrets(ctx, plan, false)
	return w.findings(plan)
}

// onlyReadsTaken says that a finding is no reason to reject an update. The name may come from the status of a child, and then only
// changes after the update.
func (w *work) onlyReadsTaken(f finding) bool {
	return w.request.Stored && f.node.External && errors.Is(f.err, reservation.ErrTaken)
}

// secretShared returns the condition SecretShared if it is true, and the blueprint has none of this type.
func secretShared(plan *engine.Plan, author []engine.Condition) []engine.Condition {
	at := slices.IndexFunc(plan.Nodes, func(node engine.NodePlan) bool { return node.SharesSecret })
	if at < 0 || slices.ContainsFunc(author, func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionSecretShared }) {
		return nil
	}
	return []engine.Condition{{
		Type: v1alpha1.ConditionSecretShared, Status: string(metav1.ConditionTrue), Reason: v1alpha1.ReasonSameSecretName,
		Message: fmt.Sprintf("another consumer has the Secret of resource %q too: use another name, or ask the provider to give each instance its own", plan.Nodes[at].ID),
	}}
}
