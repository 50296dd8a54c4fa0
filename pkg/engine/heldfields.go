package engine

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// HeldField is a field of an existing child whose live value wins over the plan.
type HeldField struct {
	Path FieldPath
	// IsGivenUp says that others own it, so that an apply lacks it. Otherwise krop applies the live value.
	IsGivenUp bool
}

// HeldFields are all those of one child. Their methods share values with both objects.
type HeldFields []HeldField

// Held are the node's external fields.
func (n *Node) Held() HeldFields {
	held := make(HeldFields, 0, len(n.ExternalFields))
	for _, path := range n.ExternalFields {
		held = append(held, HeldField{Path: path, IsGivenUp: true})
	}
	return held
}

// Kept returns the child with the live values of all these fields. live may be nil.
func (h HeldFields) Kept(child, live *unstructured.Unstructured) *unstructured.Unstructured {
	return h.from(child, live, live)
}

// Applied returns the child as krop applies it: like Kept, but without the fields that it gives up.
func (h HeldFields) Applied(child, live *unstructured.Unstructured) *unstructured.Unstructured {
	return h.from(child, live, nil)
}

func (h HeldFields) from(child, ofOwn, ofGivenUp *unstructured.Unstructured) *unstructured.Unstructured {
	if len(h) == 0 {
		return child
	}
	out := child.Object
	if isSecret(child) {
		// Servers store stringData as data. Applied without data, they would remove all of it.
		out = withStringData(out)
	}
	for _, field := range h {
		source := ofOwn
		if field.IsGivenUp {
			source = ofGivenUp
		}
		if source == nil {
			source = &unstructured.Unstructured{}
		}
		out, _ = transplant(out, source.Object, field.Path).(map[string]any)
	}
	return &unstructured.Unstructured{Object: out}
}

// GivenUp are the paths of the fields that others own.
func (h HeldFields) GivenUp() (paths []FieldPath) {
	for _, field := range h {
		if field.IsGivenUp {
			paths = append(paths, field.Path)
		}
	}
	return paths
}
