package nameguard

import (
	"context"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// CheckSecret checks a Secret that a node reads. With an error, it returns the children that name the Secret, and must not be written.
// live are the instance's existing children.
func (g Guard) CheckSecret(ctx context.Context, node *engine.NodePlan, key v1alpha1.ObjectKey, live engine.Observed) (refused []v1alpha1.ObjectKey, _ error) {
	use := nameUse{key: key, isRead: len(node.Found) > 0, dryRun: g.DryRun}
	request, isNeeded := g.requestForSecret(key, live)
	if !isNeeded {
		return nil, nil
	}
	for _, child := range request.Children {
		use.children++
		if child.Live != nil {
			use.written++
		}
	}
	check := g.reserveSecret(ctx, use, request)
	node.SharesSecret = node.SharesSecret || check.isShared
	for _, child := range request.Children {
		if check.err != nil && child.Planned {
			refused = append(refused, v1alpha1.ObjectKey{Target: key.Target, GroupResource: child.GVR.GroupResource(), Namespace: child.Namespace, Name: child.Name})
		}
	}
	return refused, check.err
}

// IsSettled says whether CheckSecret would reserve nothing new. Only then may its plan rest on cached children.
func (g Guard) IsSettled(ctx context.Context, key v1alpha1.ObjectKey, live engine.Observed) bool {
	request, isNeeded := g.requestForSecret(key, live)
	return !isNeeded || reservation.IsSettled(ctx, g.Store, request)
}

func (g Guard) requestForSecret(key v1alpha1.ObjectKey, live engine.Observed) (_ reservation.Request, isNeeded bool) {
	secret := reservation.Secret{Site: g.siteOf(key.Target), Namespace: key.Namespace, Name: key.Name}
	children := childrenNaming(g.Plan, secret, live)
	isNeeded = !hasOwnHash(g.Plan, secret.Name) || slices.ContainsFunc(children, func(child reservation.Child) bool { return child.Planned })
	return reservation.Request{Secret: secret, Consumer: g.Instance.Consumer, Children: children, DryRun: g.DryRun}, isNeeded
}

func (g Guard) reserveSecret(ctx context.Context, use nameUse, request reservation.Request) nameCheck {
	return g.checkName(ctx, use, nameError{what: "Secret", name: request.Secret.Name}, func(at plane.Plane) (bool, error) {
		return reservation.Check(ctx, g.Store, at, request)
	})
}

// hasOwnHash says whether a name contains the hashed name of one of the instance's children, as most that operators choose do.
func hasOwnHash(plan *engine.Plan, name string) bool {
	return slices.ContainsFunc(plan.Nodes, func(node engine.NodePlan) bool {
		return node.Target != v1alpha1.TargetConsumer && !node.HasExactNames() && !node.Produced &&
			slices.ContainsFunc(node.Children, func(child engine.Child) bool { return strings.Contains(name, child.Key.Name) })
	})
}

func childrenNaming(plan *engine.Plan, secret reservation.Secret, live engine.Observed) (children []reservation.Child) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.Target != secret.Target {
			continue
		}
		for _, planned := range node.Children {
			child := reservation.Child{
				Object: plane.Object{GVR: node.GVR, Namespace: planned.Key.Namespace, Name: planned.Key.Name}, Planned: secret.IsNamedIn(planned.Object),
			}
			if secret.IsNamedIn(live[planned.Key]) {
				child.Live = live[planned.Key]
			}
			if child.Planned || child.Live != nil {
				children = append(children, child)
			}
		}
	}
	return children
}
