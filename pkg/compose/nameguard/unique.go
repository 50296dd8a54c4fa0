package nameguard

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
)

// maxNames bounds the names in one list of a child, since each is a record in etcd. A list that is longer already may stay so.
const maxNames = 256

// uniqueField has the names that one rule finds in one version of a child, without the author's constants.
type uniqueField struct {
	rule   knownkinds.Rule
	path   string
	source knownkinds.Source
	names  []reservation.External
}

func (g childGuard) fieldOf(object *unstructured.Unstructured, reserved knownkinds.Reserved) uniqueField {
	names, path := reservation.ExternalsOf(object, reserved.Rule)
	source := reserved.Sources[path.String()]
	if reserved.IsAnswered && len(names) > 0 && reserved.SkipsConstantsIn(path) {
		source.Constants = g.constants().In(g.child.ProducedKey, object, reserved.Rule)
	}
	isConstant := func(name reservation.External) bool {
		return source.IsConstant || slices.Contains(source.Constants, name.Name)
	}
	return uniqueField{reserved.Rule, path.String(), source, slices.DeleteFunc(names, isConstant)}
}

// checkUnique checks the names that the child has now, and those that it is going to have.
func (g childGuard) checkUnique(ctx context.Context, reserved knownkinds.Reserved) error {
	found := g.node.DataFound()
	reserved.MayBeOfData = reserved.MayBeOfData && found.Mark == v1alpha1.DataHeld && found.Basis != v1alpha1.DataPresumed
	present, planned := g.fieldOf(g.live, reserved), g.fieldOf(g.written(reserved.Rule), reserved)
	if most := max(maxNames, len(present.names)); len(planned.names) > most {
		tooMany := field.ErrorList{field.TooMany(field.NewPath(planned.path), len(planned.names), most)}
		return &nameError{field: planned.path, name: planned.names[most].Name, cause: apierrors.NewInvalid(g.node.GVK.GroupKind(), g.child.Key.Name, tooMany)}
	}
	// A child that only stays for another instance's data has lost the name. To take it back is to ask for that name again.
	if g.live != nil && reservation.IsGivenUp(g.live) {
		present.names = nil
	}
	checked, shared := map[string]bool{}, map[string]bool{}
	for _, name := range present.names {
		check := g.reserveExternal(ctx, present, name, &name)
		if check.err != nil {
			return check.err
		}
		checked[name.Digest()], shared[name.Name] = true, check.isShared
		g.node.SharesExternal = g.node.SharesExternal || check.isShared
	}
	for _, name := range planned.names {
		if checked[name.Digest()] {
			continue
		}
		var as *reservation.External
		// A part of the location that only the live object has is the operator's, unless this write removes it.
		keepsLocation := shared[name.Name] || !g.changes()
		if i := slices.IndexFunc(present.names, name.IsCompletedBy); keepsLocation && i >= 0 {
			as = &present.names[i]
		}
		if err := g.reserveExternal(ctx, planned, name, as).err; err != nil {
			return err
		}
	}
	return nil
}

// changes says whether the plan differs from what krop has written to the instance's own child.
func (g childGuard) changes() bool {
	return g.live != nil && g.child.Observed != nil && pass.DesiredHash(g.live) != pass.DesiredHash(g.child.Object)
}

// written is the planned object with the defaulted fields that it has after the write.
func (g childGuard) written(rule knownkinds.Rule) *unstructured.Unstructured {
	object, known := g.child.Object, cmp.Or(g.live, g.child.Observed)
	if known == nil {
		return object
	}
	if g.live != nil {
		object = g.node.WithExternal(object, g.live)
	}
	object = object.DeepCopy()
	for _, path := range slices.Concat(rule.Fields, rule.Defaulted) {
		_, isPlanned, _ := unstructured.NestedFieldNoCopy(object.Object, path...)
		if value, has, _ := unstructured.NestedFieldNoCopy(known.Object, path...); has && !isPlanned && !g.removes(path[len(path)-1]) {
			_ = unstructured.SetNestedField(object.Object, value, path...) // the API server rejects a spec that is no object
		}
	}
	return object
}

// removes says whether the next write may remove a field that the plan lacks, since krop has written it before.
func (g childGuard) removes(name string) bool {
	return g.live != nil && pass.DesiredHash(g.live) != pass.DesiredHash(g.child.Object) && slices.ContainsFunc(g.live.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		if v1alpha1.InstanceOfManager(entry.Manager) == "" || entry.FieldsV1 == nil {
			return false
		}
		fields, err := entry.FieldsV1.MarshalJSON()
		return err != nil || bytes.Contains(fields, []byte(`"f:`+name+`"`))
	})
}

// reserveExternal takes the form in which the child has the name already; nil if it doesn't.
func (g childGuard) reserveExternal(ctx context.Context, in uniqueField, external reservation.External, as *reservation.External) nameCheck {
	// An operator may choose the name of data later, and its policy may change.
	mayChange := g.node.Managed || in.rule.OfData || in.rule.MayBeOfData
	if as != nil && !mayChange && g.Resting.Has(g.child.Key) {
		return nameCheck{}
	}
	request := g.requestFor(in.rule, external, as)
	isHashed := in.source.IsHashed || g.hasHash(external.Name)
	if !isHashed || in.rule.EvenHashed {
		request.Holders = g.Memory.holders.On(g.site.Target)
	}
	live := request.Child.Live
	g.outlives = request.Outlives
	failure := nameError{field: in.path, name: external.Name, inputs: in.source.Inputs, isWildcard: external.IsWildcard}
	// No earlier check stands for that of a name that the child is about to leave.
	return g.checkReserving(external.Digest(), live != nil && !request.Leaves, func() nameCheck {
		return g.checkName(ctx, g.use(external.Digest(), live), failure, func(at plane.Plane) (bool, error) {
			return reservation.CheckExternal(ctx, g.Store, at, request)
		})
	})
}

func (g childGuard) requestFor(rule knownkinds.Rule, external reservation.External, as *reservation.External) reservation.ExternalRequest {
	request := reservation.ExternalRequest{
		Site: g.site, External: external, Rule: rule, Child: g.naming(nil), DryRun: g.DryRun, Exclusive: rule.OfData && !g.node.Shared,
		Consumer: g.Instance.Consumer, Instance: g.Instance.Key().String(), Blueprint: g.Instance.Program.Blueprint,
		IsIsolated: g.isOwnNamespace(g.child.Key.Namespace), IsOwn: g.isOwn,
	}
	if root := v1alpha1.ParseInstanceKey(g.Root).Cluster; root != request.Consumer {
		request.Root = root
	}
	if as != nil {
		request.Child.Live = g.live
	}
	switch {
	case external.LiesIn(g.isOwnNamespace): // no other consumer can get there
	case as == nil: // krop may crash after the write, and the instance be deleted before the next pass
		request.Outlives = g.Writes && reservation.Outlives(g.child.Object, rule)
	case as.Digest() != external.Digest():
		request.SameAs = as
	default:
		request.Leaves = (rule.OfData || rule.MayBeOfData) && g.leaves(rule)
		request.Outlives = request.Leaves || reservation.Outlives(g.live, rule)
	}
	return request
}

func (g childGuard) hasHash(name string) bool {
	if name == g.child.Key.Name {
		return g.child.GeneratedName || !g.node.HasExactNames()
	}
	return hasOwnHash(g.Plan, name)
}
