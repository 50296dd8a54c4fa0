package kro

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apimachinery/pkg/util/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// maxNames is the maximum length of ids and of the kind. Ids are label values.
	maxNames = validation.LabelValueMaxLength
)

var (
	lowerCamel = regexp.MustCompile(`^[a-z][a-zA-Z0-9]*$`)
	upperCamel = regexp.MustCompile(`^[A-Z][a-zA-Z0-9]*$`)
	version    = regexp.MustCompile(`^v[0-9]+((alpha|beta)[0-9]+)?$`)
)

// reservedNames have a meaning in CEL or kro, or may get one. kro rejects them too.
var reservedNames = sets.New(strings.Fields(`
	true false null in as break const continue else for function if import let loop package namespace return var void while
	apiVersion context dependency dependencies each externalRef externalReference externalRefs externalReferences graph
	instance item items kind kro metadata object resource resourcegraphdefinition resourceGraphDefinition resources root
	runtime schema self serviceAccountName spec status this variables vars version`)...)

// checkStructure checks everything but expressions.
func (c *compilation) checkStructure() {
	c.checkSchema()
	if claims := c.spec.DefaultClaims; claims != "" {
		c.enum(field.NewPath("spec", "defaultClaims"), string(claims), string(v1alpha1.DefaultClaimsAll), string(v1alpha1.DefaultClaimsOwn))
	}
	c.checkDefaultInstance()
	c.checkDataPolicy()
	c.checkHosts()
	c.checkPipeline()
	ids := make(map[string]*resource)
	for _, r := range c.resources {
		c.checkID(r, ids)
	}
	for _, r := range c.resources {
		c.checkPolicies(r)
		c.checkForEach(r, ids)
		c.checkTemplate(r)
		c.takeBeforeDeletion(r)
	}
}

func (c *compilation) checkSchema() {
	path := field.NewPath("spec", "schema")
	if c.spec.Schema == nil {
		c.reject(field.Required(path, "defines the kind that consumers use"))
		c.spec.Schema = &v1alpha1.Schema{}
		return
	}
	s := c.spec.Schema
	if !upperCamel.MatchString(s.Kind) || len(s.Kind) > maxNames {
		c.reject(field.Invalid(path.Child("kind"), s.Kind, fmt.Sprintf("expected PascalCase of at most %d characters, such as Database", maxNames)))
	}
	if !version.MatchString(s.APIVersion) {
		c.reject(field.Invalid(path.Child("apiVersion"), s.APIVersion, "expected a version, such as v1alpha1"))
	}
	for _, message := range validation.IsDNS1123Subdomain(s.Group) {
		c.reject(field.Invalid(path.Child("group"), s.Group, message))
	}
	c.enum(path.Child("scope"), string(s.Scope), string(v1alpha1.ScopeNamespaced), string(v1alpha1.ScopeCluster))
	c.fields.fields, c.fields.noFields = c.object(path.Child("spec"), s.Spec)
	c.fields.types, c.fields.noTypes = c.object(path.Child("types"), s.Types)
	c.checkFields()
	c.checkKept()
	c.status, _ = c.object(path.Child("status"), s.Status)
	for _, name := range ownStatus {
		if _, taken := c.status[name]; taken {
			c.reject(field.Forbidden(path.Child("status", name), "this field is krop's own"))
		}
	}
}

func (c *compilation) checkDefaultInstance() {
	if c.spec.DefaultInstance == nil {
		return
	}
	path, name := field.NewPath("spec", "defaultInstance"), c.spec.DefaultInstance.Name
	if c.spec.Schema.Scope != v1alpha1.ScopeCluster {
		c.reject(field.Forbidden(path, "a workspace gets one instance, so spec.schema.scope must be Cluster"))
	}
	for _, message := range validation.IsDNS1123Subdomain(name) {
		c.reject(field.Invalid(path.Child("name"), name, message))
	}
}

// ownStatus are the status fields that authors can't declare.
var ownStatus = []string{v1alpha1.FieldBlockedBy, "composition"}

func (c *compilation) enum(path *field.Path, value string, allowed ...string) {
	if !slices.Contains(allowed, value) {
		c.reject(field.NotSupported(path, value, allowed))
	}
}

// object decodes an object. It returns nil if the field is absent or invalid.
func (c *compilation) object(path *field.Path, raw runtime.RawExtension) (object map[string]any, rejected bool) {
	if isAbsent(raw) {
		return nil, false
	}
	out := map[string]any{}
	if err := yaml.UnmarshalStrict(raw.Raw, &out); err != nil {
		message := "expected an object"
		var mistyped *json.UnmarshalTypeError
		if !errors.As(err, &mistyped) {
			message += ": " + err.Error()
		}
		c.reject(field.Invalid(path, field.OmitValueType{}, message))
		return nil, true
	}
	return out, false
}

func isAbsent(raw runtime.RawExtension) bool {
	text := bytes.TrimSpace(raw.Raw)
	return len(text) == 0 || string(text) == "null"
}

func (c *compilation) checkID(r *resource, seen map[string]*resource) {
	path := r.path.Child("id")
	switch {
	case r.ID == "":
		c.reject(field.Required(path, "names the resource in expressions"))
		return
	case seen[r.ID] != nil:
		duplicate := field.Duplicate(path, r.ID)
		duplicate.Detail = fmt.Sprintf("%s is the first with this id", seen[r.ID].path.Child("id"))
		c.reject(duplicate)
		return
	case reservedNames.Has(r.ID):
		c.reject(field.Invalid(path, r.ID, "this word is reserved"))
	case !lowerCamel.MatchString(r.ID) || len(r.ID) > maxNames:
		c.reject(field.Invalid(path, r.ID, fmt.Sprintf("expected lowerCamelCase of at most %d characters", maxNames)))
	}
	seen[r.ID] = r
}

func (c *compilation) checkPolicies(r *resource) {
	c.enum(r.path.Child("target"), string(r.Target), string(v1alpha1.TargetConsumer), string(v1alpha1.TargetProvider), string(v1alpha1.TargetHost))
	c.enum(r.path.Child("conflictPolicy"), string(r.ConflictPolicy), string(v1alpha1.ConflictFail), string(v1alpha1.ConflictAdopt))
	c.enum(r.path.Child("deletionPolicy"), string(r.DeletionPolicy), deletionPolicies...)
}

var deletionPolicies = []string{string(v1alpha1.DeletionDelete), string(v1alpha1.DeletionOrphan), string(v1alpha1.DeletionRetain)}

func (c *compilation) checkDataPolicy() {
	policy, path := c.spec.DataPolicy, field.NewPath("spec", "dataPolicy")
	if policy == nil {
		return
	}
	if policy.Default != "" {
		c.enum(path.Child("default"), string(policy.Default), deletionPolicies...)
	}
	for i, allowed := range policy.Allowed {
		c.enum(path.Child("allowed").Index(i), string(allowed), deletionPolicies...)
	}
}

func (c *compilation) checkForEach(r *resource, ids map[string]*resource) {
	path := r.path.Child("forEach")
	c.within(path, budget.Dimensions, len(r.ForEach))
	seen := make(sets.Set[string])
	for i, axis := range r.ForEach {
		if len(axis) != 1 {
			c.reject(field.Invalid(path.Index(i), field.OmitValueType{}, c.about(r, "forEach", "expected exactly one variable with its expression")))
		}
		for name := range axis {
			at := path.Index(i).Child(name)
			if seen.Has(name) {
				c.reject(field.Duplicate(at, name))
			} else if message := misnamed(name, ids); message != "" {
				c.reject(field.Invalid(at, name, c.about(r, "forEach", message)))
			}
			seen.Insert(name)
		}
	}
}

// misnamed says why expressions can't use a name for a forEach variable, or for a resource; empty if they can.
func misnamed(name string, ids map[string]*resource) string {
	switch {
	case ids[name] != nil:
		return "a resource has this id"
	case reservedNames.Has(name):
		return "this word is reserved"
	case !lowerCamel.MatchString(name):
		return "expected lowerCamelCase"
	default:
		return ""
	}
}
