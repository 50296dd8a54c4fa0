package nameguard

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// childGuard checks what a child on a shared plane leads to: names outside its namespace, and Secrets.
type childGuard struct {
	Guard
	node  *engine.NodePlan
	child engine.Child
	site  reservation.Site
	// live is the existing child, or the object that it adopts; may be nil.
	live *unstructured.Unstructured
	// outlives is that of the name that is being checked.
	outlives bool
}

func (g Guard) guardsReferences(node *engine.NodePlan) bool {
	isComposed := node.Produced && node.Target != v1alpha1.TargetConsumer && g.Instance.Program.Pipeline.Composite != nil
	return node.Managed || isComposed
}

// Covers says whether the children of a node need CheckChild.
func (g Guard) Covers(node *engine.NodePlan) bool {
	return g.guardsReferences(node) || len(slices.Concat(node.Reserved, node.AlsoReserved)) > 0 || MayRename(node.Node)
}

// CheckChild fails if a child leads to something of another consumer. live is the object under the child's name; may be nil.
func (g Guard) CheckChild(ctx context.Context, node *engine.NodePlan, child engine.Child, live *unstructured.Unstructured) error {
	guard := childGuard{Guard: g, node: node, child: child, site: g.siteOf(node.Target), live: live}
	if err := guard.checkReferences(ctx); err != nil {
		return err
	}
	for _, reserved := range slices.Concat(node.Reserved, node.AlsoReserved) {
		if err := guard.checkUnique(ctx, reserved); err != nil {
			return err
		}
	}
	if !g.guardsReferences(node) {
		return nil
	}
	return guard.checkConnectionSecret(ctx)
}

func (g childGuard) naming(live *unstructured.Unstructured) reservation.Child {
	return reservation.Child{Object: plane.Object{GVR: g.node.GVR, Namespace: g.child.Key.Namespace, Name: g.child.Key.Name}, Planned: true, Live: live}
}

func (g childGuard) use(of string, live *unstructured.Unstructured) nameUse {
	return nameUse{key: g.child.Key, of: of, live: live, dryRun: g.DryRun, outlives: g.outlives}
}

// isPrivate says whether a Secret is in one of the consumer's isolated namespaces.
func (g childGuard) isPrivate(secret reservation.Secret) bool {
	return g.isOwnNamespace(secret.Namespace)
}

func (g childGuard) isOwnNamespace(namespace string) bool {
	return g.site.Target == v1alpha1.TargetHost && engine.Isolation{Provider: g.site.Provider, Consumer: g.Instance.Consumer}.Has(namespace)
}

// isOwn says whether an object without marks is in one of the consumer's isolated namespaces, as what a chart installs, or is being adopted.
func (g childGuard) isOwn(resource schema.GroupResource, object types.NamespacedName) bool {
	key := v1alpha1.ObjectKey{Target: g.child.Key.Target, GroupResource: resource, Namespace: object.Namespace, Name: object.Name}
	isIt := func(child engine.Child) bool { return child.Key == key }
	// An object under the child's own name is adopted too, or fails the child with a more helpful error.
	return g.isOwnNamespace(object.Namespace) || isIt(g.child) || slices.ContainsFunc(g.Plan.Nodes, func(node engine.NodePlan) bool {
		return node.ConflictPolicy == v1alpha1.ConflictAdopt && slices.ContainsFunc(node.Children, isIt)
	})
}

func (g childGuard) checkConnectionSecret(ctx context.Context) error {
	secret, has := g.site.ConnectionSecret(g.child.Object)
	if !has || g.isPrivate(secret) {
		return nil
	}
	child := g.naming(nil)
	if present, _ := g.site.ConnectionSecret(g.live); present == secret {
		child.Live = g.live
	}
	request := reservation.Request{Secret: secret, Consumer: g.Instance.Consumer, Children: []reservation.Child{child}, Unread: true, DryRun: g.DryRun}
	name := secret.Namespace + "/" + secret.Name
	check := g.checkReserving("writes "+name, child.Live != nil, func() nameCheck { return g.reserveSecret(ctx, g.use(name, child.Live), request) })
	g.node.SharesSecret = g.node.SharesSecret || check.isShared
	return check.err
}

func (g childGuard) checkReferences(ctx context.Context) error {
	if !g.guardsReferences(g.node) {
		return nil
	}
	connection, _ := g.site.ConnectionSecret(g.child.Object)
	shared := slices.DeleteFunc(g.site.ReferencedSecrets(g.child.Object), g.isPrivate)
	if err := g.Instance.Program.Limits.Check(budget.SharedSecrets, len(shared)); err != nil {
		return err
	}
	for _, secret := range shared {
		switch {
		case secret.Target == v1alpha1.TargetHost && engine.IsIsolatedNamespace(secret.Namespace):
			return &nameError{what: "namespace", name: secret.Namespace, cause: reservation.ErrTaken}
		case secret != connection:
			if check := g.checkReference(ctx, secret); check.err != nil {
				return check.err
			}
		}
	}
	return nil
}

func (g childGuard) checkReference(ctx context.Context, secret reservation.Secret) nameCheck {
	check := func() nameCheck {
		use := nameUse{key: v1alpha1.ObjectKey{Target: secret.Target, Namespace: secret.Namespace, Name: secret.Name}}
		return g.checkName(ctx, use, nameError{what: "Secret", name: secret.Name}, func(at plane.Plane) (bool, error) {
			return false, reservation.CheckReference(ctx, g.Store, at, secret, g.Instance.Consumer)
		})
	}
	if g.live == nil || g.changes() || !slices.Contains(g.site.ReferencedSecrets(g.live), secret) {
		return check()
	}
	return g.checkPresent("reads "+secret.Namespace+"/"+secret.Name, check)
}
