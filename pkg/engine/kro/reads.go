package kro

import (
	"encoding/json"
	"slices"

	"github.com/google/cel-go/cel"
	krocel "github.com/kubernetes-sigs/kro/pkg/cel"
	"github.com/kubernetes-sigs/kro/pkg/graph/parser"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Reads returns what the expressions of each resource read of other resources, as v1alpha1.ComposedResource.DependsOn has it.
// It compiles nothing, and needs no schemas: it is for showing a blueprint. What cannot be parsed reads nothing.
func Reads(resources []v1alpha1.Resource) map[string][]string {
	out := map[string][]string{}
	env, err := krocel.DefaultEnvironment()
	if err != nil {
		return out
	}
	for _, r := range resources {
		isOther := func(id string) bool {
			return id != r.ID && slices.ContainsFunc(resources, func(other v1alpha1.Resource) bool { return other.ID == id })
		}
		var read []string
		for _, expression := range expressionsOf(r) {
			read = append(read, readsOf(env, expression, isOther)...)
		}
		for _, id := range r.After {
			if isOther(id) {
				read = append(read, id)
			}
		}
		slices.Sort(read)
		out[r.ID] = slices.Compact(read)
	}
	return out
}

// expressionsOf returns all expressions of a resource but those of readyWhen, which only read the resource itself.
func expressionsOf(r v1alpha1.Resource) []string {
	r.ReadyWhen = nil
	raw, err := json.Marshal(r)
	if err != nil {
		return nil
	}
	var tree map[string]any
	if json.Unmarshal(raw, &tree) != nil {
		return nil
	}
	descriptors, _, err := parser.ParseSchemalessResource(tree)
	if err != nil {
		return nil
	}
	out := make([]string, 0, len(descriptors))
	for _, descriptor := range descriptors {
		out = append(out, descriptor.Expression.Original)
	}
	return out
}

// readsOf returns what an expression reads of some resources.
func readsOf(env *cel.Env, expression string, isResource func(id string) bool) []string {
	parsed, issues := env.Parse(expression)
	if issues.Err() != nil {
		return nil
	}
	var out []string
	for _, chain := range paths(parsed.NativeRep().Expr()) {
		if isResource(chain.root) {
			out = append(out, chain.read())
		}
	}
	return out
}
