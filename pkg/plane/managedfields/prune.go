package managedfields

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// Prune removes from present what a manager owns alone, and desired lacks. own and others are the results of Split.
func Prune(present, desired *unstructured.Unstructured, own, others *fieldpath.Set) {
	pruning{own: own, others: others}.fields(present.Object, desired.Object)
}

// pruning removes what a manager owns alone and no longer wants. The sets are the fields below one value.
type pruning struct{ own, others *fieldpath.Set }

func (p pruning) removes(step fieldpath.PathElement) bool {
	return p.own.Members.Has(step) && !p.others.Members.Has(step) && p.others.WithPrefix(step).Empty()
}

func (p pruning) below(step fieldpath.PathElement, present, desired any) any {
	inner := pruning{own: p.own.WithPrefix(step), others: p.others.WithPrefix(step)}
	if inner.own.Empty() {
		return present
	}
	switch container := present.(type) {
	case map[string]any:
		wanted, _ := desired.(map[string]any)
		inner.fields(container, wanted)
	case []any:
		wanted, _ := desired.([]any)
		return inner.elements(container, wanted)
	}
	return present
}

func (p pruning) fields(present, desired map[string]any) {
	for name, field := range present {
		step := fieldpath.PathElement{FieldName: &name}
		if wanted, has := desired[name]; has || !p.removes(step) {
			present[name] = p.below(step, field, wanted)
		} else {
			delete(present, name)
		}
	}
}

func (p pruning) elements(present, desired []any) []any {
	for step := range p.own.Members.All() {
		at := slices.IndexFunc(present, func(item any) bool { return isElement(item, step) })
		wanted := slices.IndexFunc(desired, func(item any) bool { return isElement(item, step) })
		if wanted < 0 {
			wanted = slices.IndexFunc(desired, func(item any) bool { return mayBeElement(item, step) })
		}
		switch {
		case at < 0:
		case wanted >= 0:
			present[at] = p.below(step, present[at], desired[wanted])
		case !p.others.Members.Has(step):
			present = slices.Delete(present, at, at+1)
		}
	}
	return present
}
