package kro

import (
	"maps"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// After a rollback, the API has more fields than the resources were written for. Expressions are checked and evaluated without those,
// so that a template that passes on ${schema.spec} renders what it did before.

// maxKept is the MaxItems of KeptSchema.Fields. Each entry may be as large as a schema.
const maxKept = 8

func keptPath() *field.Path { return field.NewPath("spec", "schema", "kept") }

// checkKept compiles the kept fields.
func (c *compilation) checkKept() {
	kept := c.spec.Schema.Kept
	if kept == nil {
		return
	}
	if len(kept.Fields) > maxKept {
		c.reject(field.TooMany(keptPath().Child("fields"), len(kept.Fields), maxKept))
		return
	}
	for i, fields := range kept.Fields {
		if _, spec := c.compileFields(keptPath().Child("fields").Index(i), fields); spec != nil {
			c.fields.kept = append(c.fields.kept, spec)
		}
	}
}

// compileFields returns a version with these fields, and its spec as written. Both are nil if there are errors.
func (c *compilation) compileFields(path *field.Path, fields v1alpha1.SpecFields) (*apiextensionsv1.CustomResourceDefinitionVersion, *fieldSchema) {
	defined, of := c.compileVersion(path, v1alpha1.VersionFields{APIVersion: c.spec.Schema.APIVersion, SpecFields: fields})
	if defined == nil {
		return nil, nil
	}
	spec, _ := of.fields.schema() // compileVersion has reported an error
	return defined, spec
}

// withKept adds the fields that only kept has, at any depth. It changes neither schema: the uses of a custom type may share their parts.
func withKept(schema, kept fieldSchema) fieldSchema {
	switch {
	case schema.Type != kept.Type:
	case itemsOf(schema) != nil && itemsOf(kept) != nil:
		schema.Items = &apiextensionsv1.JSONSchemaPropsOrArray{Schema: new(withKept(*itemsOf(schema), *itemsOf(kept)))}
	case mapValuesOf(schema) != nil && mapValuesOf(kept) != nil:
		values := *schema.AdditionalProperties
		values.Schema = new(withKept(*values.Schema, *mapValuesOf(kept)))
		schema.AdditionalProperties = &values
	case len(kept.Properties) > 0:
		properties := map[string]fieldSchema{}
		if !takesAnyField(schema) {
			maps.Copy(properties, kept.Properties)
		}
		for name, own := range schema.Properties {
			properties[name] = withKept(own, kept.Properties[name])
		}
		schema.Properties = properties
	}
	return schema
}

func takesAnyField(schema fieldSchema) bool {
	return schema.AdditionalProperties != nil || ptr.Deref(schema.XPreserveUnknownFields, false)
}

func itemsOf(schema fieldSchema) *fieldSchema {
	return ptr.Deref(schema.Items, apiextensionsv1.JSONSchemaPropsOrArray{}).Schema
}

func mapValuesOf(schema fieldSchema) *fieldSchema {
	return ptr.Deref(schema.AdditionalProperties, apiextensionsv1.JSONSchemaPropsOrBool{}).Schema
}

// declareKeptStatus adds the kept fields to the schema of the status.
func (c *compilation) declareKeptStatus(status *fieldSchema) {
	if kept := c.spec.Schema.Kept; kept != nil {
		for _, each := range kept.Status {
			declareUnset(status, each.Path)
		}
	}
}

// declareUnset declares the first field of a path that the schema lacks.
func declareUnset(schema *fieldSchema, path []string) {
	for itemsOf(*schema) != nil {
		schema = itemsOf(*schema)
	}
	if len(path) == 0 || schema.Type != "object" || takesAnyField(*schema) {
		return
	}
	below, exists := schema.Properties[path[0]]
	if exists {
		declareUnset(&below, path[1:])
	} else {
		below = fieldSchema{XPreserveUnknownFields: new(true), Description: v1alpha1.KeptStatusDescription}
	}
	if schema.Properties == nil {
		schema.Properties = map[string]fieldSchema{}
	}
	schema.Properties[path[0]] = below
}

// visibleSpec returns the fields that the resources see, and the same as a schema to prune instances with. That is nil if they see all.
func (c *compilation) visibleSpec(served *fieldSchema) (*fieldSchema, *structuralschema.Structural) {
	s := c.spec.Schema
	if s.Kept == nil {
		return served, nil
	}
	path, fields := field.NewPath("spec", "schema"), v1alpha1.SpecFields{Spec: s.Spec, Types: s.Types, From: s.From}
	if as := s.Kept.ReadAs; as != nil {
		path, fields = keptPath().Child("readAs"), as.SpecFields
		if !slices.ContainsFunc(s.PreviousVersions, func(v v1alpha1.PreviousVersion) bool { return v.APIVersion == as.APIVersion }) {
			c.reject(field.Invalid(path.Child("apiVersion"), as.APIVersion, "expected one of previousVersions"))
		}
	}
	defined, spec := c.compileFields(path, fields)
	if defined == nil {
		return served, nil
	}
	return spec, structuralSpec(defined)
}

// inReadVersion converts instances for the graph, as for a revision of the version that its resources were written for.
func (c *compilation) inReadVersion(graph engine.Graph, crd *apiextensionsv1.CustomResourceDefinition, conversion engine.Conversion) engine.Graph {
	kept := c.spec.Schema.Kept
	if kept == nil || kept.ReadAs == nil {
		return graph
	}
	earlier := &engine.Program{Graph: graph, CRD: &apiextensionsv1.CustomResourceDefinition{}}
	earlier.CRD.Spec.Versions = []apiextensionsv1.CustomResourceDefinitionVersion{{Name: kept.ReadAs.APIVersion}}
	return earlier.ForInstancesOf(&engine.Program{CRD: crd, Conversion: conversion}).Graph
}

// withoutKept does not change the instance.
func (g *compiledGraph) withoutKept(instance *unstructured.Unstructured) *unstructured.Unstructured {
	return narrowedTo(g.visible, instance)
}

func narrowedTo(visible *structuralschema.Structural, instance *unstructured.Unstructured) *unstructured.Unstructured {
	if visible == nil || instance.Object["spec"] == nil {
		return instance
	}
	spec := runtime.DeepCopyJSONValue(instance.Object["spec"])
	pruning.Prune(spec, visible, false)
	defaulting.Default(spec, visible)
	narrowed := &unstructured.Unstructured{Object: maps.Clone(instance.Object)}
	narrowed.Object["spec"] = spec
	return narrowed
}

// Narrowed implements engine.Evaluation.
func (ev *evaluation) Narrowed() *unstructured.Unstructured {
	if ev.graph.visible == nil {
		return nil
	}
	return ev.instance
}
