package kro

import (
	"slices"

	"github.com/kubernetes-sigs/kro/pkg/cel/sentinels"
)

// omitNull is for fields of instances, none of which allows null.
func omitNull(value any) any {
	if value == nil {
		return sentinels.Omit{}
	}
	return value
}

// withoutNulls removes fields and elements that are null although their schema doesn't allow it, and returns the value. API servers
// drop such a field at a create, but reject it at an apply. Where there is no schema, null is data: in Helm values it removes a default.
func (s *celSchema) withoutNulls(value any) any {
	if s == nil {
		return value
	}
	switch v := value.(type) {
	case map[string]any:
		for name, element := range v {
			if of := s.field(name); of.isForbiddenNull(element) {
				delete(v, name)
			} else {
				v[name] = of.withoutNulls(element)
			}
		}
	case []any:
		of, _ := s.Items().(*celSchema)
		kept := slices.DeleteFunc(v, of.isForbiddenNull)
		for i := range kept {
			kept[i] = of.withoutNulls(kept[i])
		}
		return kept
	}
	return value
}

func (s *celSchema) isForbiddenNull(value any) bool { return value == nil && s != nil && !s.Nullable() }

// field returns the schema of a field or of a map's value; nil if there is none.
func (s *celSchema) field(name string) *celSchema {
	schema := s.Properties()[name]
	if values := s.AdditionalProperties(); schema == nil && values != nil {
		schema = values.Schema()
	}
	found, _ := schema.(*celSchema)
	return found
}
