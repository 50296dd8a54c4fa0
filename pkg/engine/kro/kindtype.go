package kro

import (
	"regexp"
	"runtime"
	"strings"
	"sync"
	"weak"

	"github.com/google/cel-go/cel"
	krocel "github.com/kubernetes-sigs/kro/pkg/cel"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/openapi"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// kindType is a kind as expressions see it. Immutable.
type kindType struct {
	// name of the CEL type of an object. Those of its fields have paths that start with it.
	name   string
	schema *spec.Schema
	values *celSchema
	// declaration of the CEL type; nil if its schema has no type.
	declaration *apiservercel.DeclType
	dynFields   dynFields
}

// declare creates the types of a kind. The name can't contain dots, since kro finds nested types by path.
func declare(name string, schema *spec.Schema) *kindType {
	t := &kindType{name: krocel.TypeNamePrefix + strings.ReplaceAll(name, ".", "_"), schema: schema, values: newCELSchema(schema)}
	if declaration := krocel.SchemaDeclTypeWithMetadata(&openapi.Schema{Schema: schema}, false); declaration != nil {
		t.declaration = declaration.MaybeAssignTypeName(t.name)
		t.dynFields = dynFields{}
		t.dynFields.collect(schema, t.declaration)
	}
	return t
}

// object returns the CEL type of an object.
func (t *kindType) object() *cel.Type {
	if t == nil || t.declaration == nil {
		return cel.DynType
	}
	return t.declaration.CelType()
}

// value converts an object to the value that expressions see.
func (t *kindType) value(object map[string]any) any { return t.values.value(object) }

// sharedTypes are the types of kinds by name. A Deployment's take half a megabyte and some milliseconds to make, so all
// blueprints that use a kind have the same. They are freed with the last program that has them.
var sharedTypes = struct {
	sync.Mutex
	byName map[string]weak.Pointer[kindType]
}{byName: map[string]weak.Pointer[kindType]{}}

// typesOf returns the types of the resource's kind. They are shared if its schema is identified by a hash.
func typesOf(r *resource) *kindType {
	gvk := r.gvk()
	if r.kind.Hash == "" {
		return declare(strings.Join([]string{string(r.Target), gvk.Group, gvk.Version, gvk.Kind}, "/"), r.kind.Schema)
	}
	name := sharedName(r.kind.Hash, gvk.Kind)
	sharedTypes.Lock()
	defer sharedTypes.Unlock()
	if known := sharedTypes.byName[name].Value(); known != nil {
		return known
	}
	made := declare(name, r.kind.Schema)
	sharedTypes.byName[name] = weak.Make(made)
	runtime.AddCleanup(made, forgetTypes, name)
	return made
}

func sharedName(hash, kind string) string { return hash + "/" + kind }

// KnownSchema is the schema of a kind that a program in memory uses; nil if there is none. Whoever has stored schemas need not read this
// one. It is shared: don't change it.
func KnownSchema(hash, kind string) *spec.Schema {
	sharedTypes.Lock()
	defer sharedTypes.Unlock()
	if known := sharedTypes.byName[sharedName(hash, kind)].Value(); known != nil {
		return known.schema
	}
	return nil
}

// forgetTypes removes the entry of freed types, unless they have been declared again.
func forgetTypes(name string) {
	sharedTypes.Lock()
	defer sharedTypes.Unlock()
	if sharedTypes.byName[name].Value() == nil {
		delete(sharedTypes.byName, name)
	}
}

func typeName(t *cel.Type) string { return prettyTypes(t.String()) }

// internalTypes matches the names that declare gives. What is before the kind identifies its schema.
var internalTypes = regexp.MustCompile(krocel.TypeNamePrefix + `(?:[^\s,()'"]*/)?([A-Za-z0-9_.@]+)`)

// prettyTypes replaces names of types by the paths of their fields.
func prettyTypes(text string) string {
	return internalTypes.ReplaceAllStringFunc(text, func(name string) string {
		name = internalTypes.FindStringSubmatch(name)[1]
		return "object " + strings.NewReplacer(".@idx", "[]", ".@elem", "[]").Replace(name)
	})
}
