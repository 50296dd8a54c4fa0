// Package handover lets an instance continue a composite of Crossplane, whose resources a provider has handed to the instance's key.
//
// The create stores the composite's identity and status with the instance. Each pass then shows the functions the objects that are still
// waiting. Such an object only enters the inventory when the pipeline returns its key, so that nothing can delete it before.
//
// An imported kind continues an object of api-syncagent in the same way. Its templates need only the names, so only the create reads
// the record.
package handover

import (
	"context"
	"errors"
	"maps"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Takeover is what one pass knows of the composite that its instance continues. It is zero for other instances.
type Takeover struct {
	// Identity is the one in the instance's inventory. A new instance has none until BecomeComposite.
	Identity *v1alpha1.CompositeIdentity
	// record is nil if the provider has deleted it.
	record *composite.Handover
	// waiting are the record's objects that the instance has yet to take, by key. Functions don't see those without an object.
	waiting map[string]engine.Adoption
}

// IsPossible says whether instances of a program can take objects over.
func IsPossible(of pass.Instance) bool {
	if pipeline := of.Program.Pipeline; pipeline != nil {
		return pipeline.Composite != nil
	}
	return of.From() != nil && of.Program.UsesHost()
}

// Candidate is a waiting object on the host. Functions only see it after Show.
type Candidate struct {
	engine.Adoption
	Node *engine.Node
	key  string
}

// Read finds the provider's record, and reads those of its objects that the inventory lacks. With an error, it returns the candidates
// that it has found until then.
func (t *Takeover) Read(ctx context.Context, planes plane.Planes, of pass.Instance, inventory []v1alpha1.ComposedResource) ([]Candidate, error) {
	isNew := t.Identity == nil
	reader := handedReader{planes: planes, of: of, to: of.Key()}
	record, err := reader.readRecord(ctx)
	switch _, denied := plane.DeniedBy(err); {
	case denied && isNew: // a provider who hands nothing over needn't show Secrets to krop
		return nil, nil
	case err != nil, record == nil:
		return nil, err
	case record.IsForTemplates() != (of.Program.Pipeline == nil), !isNew && record.Composite.UID != t.Identity.UID:
		return nil, nil
	}
	reader.record = record
	// After a move, the inventory lists objects that the new host does not have yet, and the record's Host may be removed.
	hasMoved := !isNew && engine.HostOf(of.Object) != record.Host
	objects := pass.InParallel(ctx, reader.untaken(inventory, hasMoved), reader.read)
	if isNew && isSpent(objects) {
		return nil, nil
	}
	t.record, t.waiting = record, map[string]engine.Adoption{}
	var candidates []Candidate
	for _, o := range objects {
		switch {
		case hasMoved && pass.IsMissingHost(o.err):
			continue
		case !isNew && errors.Is(o.err, errHalfReleased): // the provider may give a leftover to somebody else
		case o.err != nil:
			return candidates, o.err
		case o.gone && o.live == nil:
			continue
		}
		adoption, node := engine.Adoption{Child: o.child, Object: o.live}, producerOf(of.Program, o.child)
		if o.live != nil && node != nil && o.child.Target == v1alpha1.TargetHost {
			candidates = append(candidates, Candidate{Adoption: adoption, Node: node, key: o.key})
			adoption.Object = nil
		}
		t.waiting[o.key] = adoption
	}
	return candidates, nil
}

// Show lets functions see an object that the instance may take.
func (t *Takeover) Show(c Candidate) { t.waiting[c.key] = c.Adoption }

// Record is what the provider has handed over; nil if Read has found nothing.
func (t *Takeover) Record() *composite.Handover { return t.record }

// BecomeComposite returns a copy of a new instance with the identity of the composite. There must be a record.
func (t *Takeover) BecomeComposite(instance *unstructured.Unstructured, ids engine.FirstIDs) (*unstructured.Unstructured, error) {
	identity := t.record.Composite.DeepCopy()
	names := composite.KeptNames(identity)
	clear(names)
	for id, name := range composite.KeptNames(&t.record.Composite) {
		names[ids.Of(id)] = name
	}
	if engine.IsIsolatedNamespace(identity.Namespace) || engine.IsIsolatedNamespace(identity.ClaimNamespace) {
		return nil, errors.New("the composite is in an isolated namespace, which may be another tenant's")
	}
	composition, err := engine.CompositionOf(instance)
	if err != nil {
		return nil, err
	}
	t.Identity, composition.Composite = identity, identity
	instance = instance.DeepCopy()
	if err := engine.SetComposition(instance, composition); err != nil {
		return nil, err
	}
	return instance, nil
}

// Adoptions are the waiting objects, by key. They also keep the names of children that are gone, since krop can't derive them. wanted are
// the stored rows that no plan has dropped, and inventory the rows as they are now.
func (t *Takeover) Adoptions(wanted, inventory []v1alpha1.ComposedResource, observed engine.Observed) map[string]engine.Adoption {
	all := map[string]engine.Adoption{}
	for _, row := range wanted {
		if row.ProducedKey != "" && t.mayHaveHanded(row) {
			all[row.ProducedKey] = engine.Adoption{Child: row.Key()}
		}
	}
	maps.Copy(all, t.waiting)
	for _, row := range inventory {
		if live := observed[row.Key()]; live != nil && live.GetUID() != "" {
			delete(all, row.ProducedKey)
		}
	}
	return all
}

func (t *Takeover) mayHaveHanded(row v1alpha1.ComposedResource) bool {
	return t.record == nil || t.record.Objects[row.ProducedKey].Name == row.Name
}

// IsWaiting says whether writing a child would take a waiting object.
func (t *Takeover) IsWaiting(child engine.Child) bool {
	return child.Observed == nil && t.waiting[child.ProducedKey].Child == child.Key
}

// WaitingNested are the nested composites that have yet to become instances.
func (t *Takeover) WaitingNested() (children []v1alpha1.ObjectKey) {
	for _, waiting := range t.waiting {
		if waiting.Child.Target != v1alpha1.TargetHost {
			children = append(children, waiting.Child)
		}
	}
	return children
}

// Disowned adds to the external fields, which an apply leaves as they are. Without its external name, a managed resource would
// create another external object.
func (t *Takeover) Disowned(external *fieldpath.Set, desired, live *unstructured.Unstructured) *fieldpath.Set {
	if t.Identity == nil || externalNameOf(live) == "" || externalNameOf(desired) != "" {
		return external
	}
	name := fieldpath.NewSet(composite.ExternalNameField())
	if external == nil {
		return name
	}
	return name.Union(external)
}
