// Package kindfields cuts the fields that a blueprint's schema.from chooses out of the schema of a kind. Pure.
package kindfields

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// All is the path that chooses all fields.
const All = "*"

// checksumLength is 64 bits in hex: enough against accidents, and short enough to copy.
const checksumLength = 16

// Taken is the part of a kind that is published. Its paths are those in an instance.
type Taken struct {
	Spec Schema
	// Status has no conditions. It has no rules or defaults either, since it only repeats what the operator has written.
	Status Schema
	// Conditions says that they are chosen.
	Conditions bool
	// Unmet are the fields that the kind requires, and that are not chosen.
	Unmet []knownkinds.Path
	// Checksum identifies the fields that no path names. It is empty if there are none.
	Checksum string
}

// Take returns the chosen fields, or errors below at. It leaves it to the caller to compare the checksum.
func (k *Kind) Take(from *v1alpha1.KindFields, at *field.Path) (*Taken, field.ErrorList) {
	c := &cutter{}
	spec, status := c.choose(from.Spec, at.Child("spec")), c.choose(from.Status, at.Child("status"))
	c.leaveOut(&choice{below: map[string]*choice{"spec": spec, "status": status}}, from.Except, at.Child("except"))

	taken := &Taken{}
	taken.Spec, _ = c.cut(*k.Spec.DeepCopy(), spec, knownkinds.Path{"spec"})
	taken.Unmet = slices.Clone(c.unmet)
	taken.Status, taken.Conditions = c.cutStatus(*k.Status.DeepCopy(), status)
	if len(c.errs) > 0 {
		return nil, c.errs
	}
	if unnamed := taken.Paths().Delete(c.named...); len(unnamed) > 0 {
		// The letter keeps YAML from reading a number.
		taken.Checksum = "f" + engine.HashOf(sets.List(unnamed))[:checksumLength]
	}
	return taken, nil
}

// Remaining returns a choice without the paths that the kind lacks.
func (k *Kind) Remaining(from *v1alpha1.KindFields) *v1alpha1.KindFields {
	rest, whole := from.DeepCopy(), Schema{Properties: map[string]Schema{"spec": k.Spec, "status": k.Status}}
	rest.Spec, rest.Status, rest.Except = existing(k.Spec, rest.Spec), existing(k.Status, rest.Status), existing(whole, rest.Except)
	return rest
}

func existing(schema Schema, paths []string) []string {
	return slices.DeleteFunc(paths, func(path string) bool {
		steps := knownkinds.ParsePath(path)
		_, exists := At(schema, steps)
		return steps != nil && !exists
	})
}

// At returns the schema at the end of a path that is not empty.
func At(schema Schema, path knownkinds.Path) (_ Schema, exists bool) {
	for _, step := range path {
		if schema, exists = Below(schema, step); !exists {
			break
		}
	}
	return schema, exists
}

func (c *cutter) cutStatus(of Schema, chosen *choice) (status Schema, hasConditions bool) {
	for _, name := range ownStatus {
		if named := chosen.below[name]; named != nil && !named.leftOut {
			c.reject(named, "this field is krop's own: copy the kind's by an expression in schema.status")
		}
	}
	if named := chosen.below["conditions"]; named != nil && len(named.below) > 0 {
		c.reject(named, "conditions can only be chosen as a whole")
	}
	narrowed, _ := c.cut(of, chosen, knownkinds.Path{"status"})
	_, hasConditions = narrowed.Properties["conditions"]
	maps.DeleteFunc(narrowed.Properties, func(name string, _ Schema) bool { return name == "conditions" || IsOwnStatus(name) })
	status = Schema{Type: "object", Properties: narrowed.Properties}
	Walk(&status, nil, func(s *Schema, _ knownkinds.Path) {
		*s = Schema{
			Type: s.Type, Format: s.Format, Description: s.Description, Nullable: s.Nullable, XIntOrString: s.XIntOrString,
			Properties: s.Properties, Items: s.Items, AdditionalProperties: s.AdditionalProperties, XPreserveUnknownFields: s.XPreserveUnknownFields,
		}
	})
	return status, hasConditions
}

var ownStatus = []string{v1alpha1.FieldBlockedBy, "composition", "state", v1alpha1.FieldObservedGeneration}

// IsOwnStatus says whether a field of the status is about the instance itself, and so cannot be taken.
func IsOwnStatus(name string) bool { return slices.Contains(ownStatus, name) }

// Paths are those of all fields. A declared object that keeps unknown fields also has one that ends in [*].
func (t *Taken) Paths() sets.Set[string] {
	paths := sets.New[string]()
	for part, schema := range map[string]*Schema{"spec": &t.Spec, "status": &t.Status} {
		Walk(schema, knownkinds.Path{part}, func(s *Schema, at knownkinds.Path) {
			for name := range s.Properties {
				paths.Insert(into(at, name).String())
			}
			if s.Type != "" && keepsUnknown(*s) {
				paths.Insert(into(at, knownkinds.EachItem).String())
			}
		})
	}
	return paths
}
