package nameguard

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/admission/reservation"
	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// childGuard checks what a child on a shared plane leads to: an external object, and Secrets.
type childGuard struct {
	Guard
	node  *engine.NodePlan
	child engine.Child
	site  reservation.Site
	// live is the existing child, or the object that it adopts; may be nil.
	live *unstructured.Unstructured
}

func (g Guard) guardsReferences(node *engine.NodePlan) bool {
	return node.Produced && node.Target != v1alpha1.TargetConsumer && g.Instance.Program.Pipeline.Composite != nil
}

// Covers says whether the children of a node need CheckChild.
func (g Guard) Covers(node *engine.NodePlan) bool { return node.Managed || g.guardsReferences(node) }

// CheckChild fails if a child leads to something of another consumer. live is the object under the child's name; may be nil.
func (g Guard) CheckChild(ctx context.Context, node *engine.NodePlan, child engine.Child, live *unstructured.Unstructured) error {
	guard := childGuard{Guard: g, node: node, child: child, site: g.siteOf(node.Target), live: live}
	if err := guard.checkReferences(ctx); err != nil {
		return err
	}
	if err := guard.checkExternal(ctx); err != nil {
		return err
	}
	return guard.checkConnectionSecret(ctx)
}

// checkExternal checks the object that the child stands for now, and the one that it is going to.
func (g childGuard) checkExternal(ctx context.Context) error {
	if !g.node.Managed || g.node.Shared {
		return nil
	}
	var now nameCheck
	present, manages := reservation.ExternalOf(g.live)
	if manages {
		now = g.reserveExternal(ctx, present, g.live)
		g.node.SharesExternal = g.node.SharesExternal || now.isShared
	}
	planned, manages := reservation.ExternalOf(g.written())
	if !manages || now.err != nil || planned.Digest() == present.Digest() {
		return now.err
	}
	if !planned.IsNamedIn(g.live) {
		return g.reserveExternal(ctx, planned, nil).err
	}
	// A part of the location that only the live object has is the provider's, unless this write removes it.
	if now.isShared || g.child.Observed == nil || composing.DesiredHash(g.live) == composing.DesiredHash(g.child.Object) {
		return g.reserveExternal(ctx, planned, g.live).err
	}
	return g.reserveExternal(ctx, planned, nil).err
}

// defaultedFields decide about the external object, and are set by the API server or the provider if a child lacks them.
var defaultedFields = [][]string{
	{"metadata", "annotations", v1alpha1.AnnotationExternalName}, {"spec", "providerConfigRef"}, {"spec", "managementPolicies"},
}

// written is the planned object with the defaulted fields that it has after the write.
func (g childGuard) written() *unstructured.Unstructured {
	object, known := g.child.Object, cmp.Or(g.live, g.child.Observed)
	if known == nil {
		return object
	}
	if g.live != nil {
		object = g.node.WithExternal(object, g.live)
	}
	object = object.DeepCopy()
	for _, path := range defaultedFields {
		_, isPlanned, _ := unstructured.NestedFieldNoCopy(object.Object, path...)
		if value, has, _ := unstructured.NestedFieldNoCopy(known.Object, path...); has && !isPlanned && !g.removes(path[len(path)-1]) {
			_ = unstructured.SetNestedField(object.Object, value, path...) // the API server rejects a spec that is no object
		}
	}
	return object
}

// removes says whether the next write may remove a field that the plan lacks, since krop has written it before.
func (g childGuard) removes(field string) bool {
	return g.live != nil && composing.DesiredHash(g.live) != composing.DesiredHash(g.child.Object) && slices.ContainsFunc(g.live.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		if v1alpha1.InstanceOfManager(entry.Manager) == "" || entry.FieldsV1 == nil {
			return false
		}
		fields, err := entry.FieldsV1.MarshalJSON()
		return err != nil || bytes.Contains(fields, []byte(`"f:`+field+`"`))
	})
}

func (g childGuard) reserveExternal(ctx context.Context, external reservation.External, live *unstructured.Unstructured) nameCheck {
	request := reservation.ExternalRequest{Site: g.site, External: external, Consumer: g.Instance.Consumer, Child: g.naming(live), DryRun: g.DryRun}
	hasExactName := g.node.HasExactNames() && !g.child.GeneratedName
	if hasExactName || external.Name != g.child.Key.Name {
		request.Holders, request.Instance = g.Memory.holders.On(g.site.Target), g.Instance.Key().String()
	}
	return g.checkName(ctx, g.use(external.Digest(), live), nameError{what: "external object", name: external.Name}, func(at plane.Plane) (bool, error) {
		return reservation.CheckExternal(ctx, g.Store, at, request)
	})
}

func (g childGuard) naming(live *unstructured.Unstructured) reservation.Child {
	return reservation.Child{Object: plane.Object{GVR: g.node.GVR, Namespace: g.child.Key.Namespace, Name: g.child.Key.Name}, Planned: true, Live: live}
}

func (g childGuard) use(of string, live *unstructured.Unstructured) nameUse {
	return nameUse{key: g.child.Key, of: of, live: live, dryRun: g.DryRun}
}

// isPrivate says whether a Secret is in one of the consumer's isolated namespaces.
func (g childGuard) isPrivate(secret reservation.Secret) bool {
	return secret.Target == v1alpha1.TargetHost && engine.Isolation{Provider: secret.Provider, Consumer: g.Instance.Consumer}.Has(secret.Namespace)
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
	check := g.reserveSecret(ctx, g.use(secret.Namespace+"/"+secret.Name, child.Live), request)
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
			use := nameUse{key: v1alpha1.ObjectKey{Target: secret.Target, Namespace: secret.Namespace, Name: secret.Name}}
			check := g.checkName(ctx, use, nameError{what: "Secret", name: secret.Name}, func(at plane.Plane) (bool, error) {
				return false, reservation.CheckReference(ctx, g.Store, at, secret, g.Instance.Consumer)
			})
			if check.err != nil {
				return check.err
			}
		}
	}
	return nil
}
