package deletion

import (
	"cmp"
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// With returns the facts with the data and the policy of a child.
func (f Facts) With(class fate.Class) Facts {
	f.Data, f.Policy = class.Mark, class.Policy
	return f
}

// GoesByMarks says that the marks on a child may keep more than its row does, so that it has to be read before it is deleted.
func (f Facts) GoesByMarks() bool { return f.Outdated || f.Unsaved }

// Confirmed returns the facts about a row's child once the object is read, which may show more than the row.
func (f Facts) Confirmed(row v1alpha1.ComposedResource, live *unstructured.Unstructured) Facts {
	class := fate.Listed(row, nil, live).Class()
	if f.GoesByMarks() {
		f.Protected, class = IsProtected(live), class.IfOutdated(live)
	}
	class.Mark = fate.Most(class.Mark, f.Data) // that includes the children of a nested instance
	return f.With(class)
}

// ErrNotLoaded says that an instance may be stored under a blueprint that krop can't serve.
var ErrNotLoaded = errors.New("the blueprint of the nested instance is not loaded")

// Stored reads the instance that a row of a parent's inventory names from krop's own storage. A nil instance without an error
// proves that there is none. A nil Stored knows nothing.
type Stored func(ctx context.Context, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource) (v1alpha1.InstanceKey, *unstructured.Unstructured, error)

// IsGone says whether the row's child was a nested instance, and is not stored any more.
func (s Stored) IsGone(ctx context.Context, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource) bool {
	if s == nil || !row.Nested {
		return false
	}
	_, nested, err := s(ctx, parent, row)
	return nested == nil && err == nil
}

// OfInstance returns the data and the protection of an instance with all of its parts.
func (s Stored) OfInstance(ctx context.Context, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) (Facts, error) {
	facts := Facts{Data: v1alpha1.DataNone, Protected: IsProtected(instance)}
	err := s.addInstance(ctx, &facts, key, instance, 0)
	return facts, err
}

// OfRow adds the data and the policy of a child to the facts, and its cause if they have none. A nested instance holds what its own children hold.
func (s Stored) OfRow(ctx context.Context, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource, facts Facts) (Facts, error) {
	facts.Cause = cmp.Or(facts.Cause, row.Cause)
	facts = facts.With(fate.Listed(row, nil, nil).Class())
	err := s.addRow(ctx, &facts, parent, row, 0)
	return facts, err
}

func (s Stored) addInstance(ctx context.Context, to *Facts, key v1alpha1.InstanceKey, instance *unstructured.Unstructured, depth int) error {
	composition, err := engine.CompositionOf(instance)
	to.Protected = to.Protected || fate.HasOwnProtection(instance)
	for _, row := range composition.Resources {
		if row.Name != "" && err == nil {
			err = s.addRow(ctx, to, key, row, depth)
		}
	}
	return err
}

func (s Stored) addRow(ctx context.Context, to *Facts, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource, depth int) error {
	data := fate.Listed(row, nil, nil).Class().Mark
	to.Data = fate.Most(to.Data, data)
	isUnread := row.Nested && row.DeletionPolicy.Keeps()
	if data != v1alpha1.DataNone && (row.Target != v1alpha1.TargetConsumer || isUnread) {
		to.HasDataOutside = true
	}
	if s == nil || !row.Nested || row.DeletionPolicy.Keeps() {
		return nil
	}
	key, nested, err := s(ctx, parent, row)
	switch {
	case errors.Is(err, ErrNotLoaded), depth > budget.Nesting.Default:
		to.Data, to.HasDataOutside = v1alpha1.DataHeld, true
		return nil
	case nested == nil:
		return err
	default:
		return s.addInstance(ctx, to, key, nested, depth+1)
	}
}

// Descendants returns the children of some rows, and those of the nested instances among them, on the planes of the parent.
func (s Stored) Descendants(ctx context.Context, parent v1alpha1.InstanceKey, rows []v1alpha1.ComposedResource) ([]v1alpha1.ObjectKey, error) {
	return s.descendants(ctx, parent, rows, 0)
}

func (s Stored) descendants(ctx context.Context, parent v1alpha1.InstanceKey, rows []v1alpha1.ComposedResource, depth int) (keys []v1alpha1.ObjectKey, _ error) {
	for _, row := range rows {
		if keys = append(keys, row.Key()); s == nil || !row.Nested || depth > budget.Nesting.Default {
			continue
		}
		key, nested, err := s(ctx, parent, row)
		if err != nil {
			return nil, err
		}
		if nested == nil {
			continue
		}
		composition, _ := engine.CompositionOf(nested) // krop has written it
		below, err := s.descendants(ctx, key, composition.Resources, depth+1)
		if err != nil {
			return nil, err
		}
		for _, child := range below {
			if child.Target == v1alpha1.TargetConsumer { // the workspace that the nested instance is in
				child.Target = row.Target
			}
			keys = append(keys, child)
		}
	}
	return keys, nil
}

// OfChild returns what a child says of itself.
func OfChild(child metav1.Object) Facts {
	marks := child.GetAnnotations()
	return Facts{
		Data: v1alpha1.DataMark(marks[v1alpha1.AnnotationHoldsData]), Protected: IsProtected(child),
		Policy: v1alpha1.DeletionPolicy(marks[v1alpha1.AnnotationDeletionPolicy]),
	}
}

// IsReleased says whether krop has let go of a child. An inventory from a backup may still list it.
func IsReleased(child metav1.Object) bool {
	return child.GetAnnotations()[v1alpha1.AnnotationReleasedBy] != "" && child.GetLabels()[v1alpha1.LabelInstanceUID] == ""
}

// IsProtected says whether an object is a protected instance, or part of one.
func IsProtected(object metav1.Object) bool { return fate.IsProtected(object) }
