package main

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

// definer is a provider whose workspace has CRDs that are too large for blueprints.
const definer testbed.User = "definer"

var definitions = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

// excessiveKinds are blueprints with a child whose kind has too many fields, or too large an OpenAPI document.
func (b *bench) excessiveKinds(ctx context.Context) (all []excess, _ error) {
	if err := b.bed.AddProvider(ctx, definer); err != nil {
		return nil, err
	}
	fields := fieldsOf(budget.KindFields.Default+1, map[string]any{"type": "string"})
	for _, kinds := range []struct {
		bound *budget.Bound
		count int
		spec  map[string]any
	}{
		{budget.KindFields, 1, map[string]any{"type": "object", "properties": fields}},
		{budget.DocumentBytes, budget.DocumentBytes.Default / mebi, map[string]any{"type": "object", "description": letters(mebi)}},
	} {
		group := kinds.bound.Name + ".example.org"
		crds := series{resource: definitions, condition: "Established", object: func(i int) *unstructured.Unstructured {
			return definition(group, fmt.Sprint("Kind", i), kinds.spec)
		}}
		if err := b.fill(ctx, definer, crds, kinds.count); err != nil {
			return nil, err
		}
		child := object(group+"/v1", "Kind0", "child", "spec", map[string]any{})
		e := excessiveBlueprint(kinds.bound, fieldsOf(1, "string"), []any{map[string]any{"id": "child", "template": child.Object}})
		e.user = definer
		all = append(all, e)
	}
	// kcp builds its documents at the first request, which is not measured.
	for _, e := range all {
		if _, err := b.refusal(ctx, e); err != nil {
			return all, fmt.Errorf("%s: %w", e.bound.Name, err)
		}
	}
	return all, nil
}

// definition is a CRD with the given schema for its spec.
func definition(group, kind string, spec map[string]any) *unstructured.Unstructured {
	plural := strings.ToLower(kind) + "s"
	crd := object(definitions.GroupVersion().String(), "CustomResourceDefinition", plural+"."+group, "spec", map[string]any{
		"group": group, "scope": "Namespaced", "names": map[string]any{"kind": kind, "plural": plural},
		"versions": []any{map[string]any{"name": "v1", "served": true, "storage": true, "schema": map[string]any{
			"openAPIV3Schema": map[string]any{"type": "object", "properties": map[string]any{"spec": spec}},
		}}},
	})
	crd.SetNamespace("")
	return crd
}
