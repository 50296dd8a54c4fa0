package engine

import (
	"encoding/json"
	"maps"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// Edition is a program with the resources that it was compiled from.
type Edition struct {
	*Program
	Resources []v1alpha1.Resource
}

func (e Edition) resource(id v1alpha1.NodeID) *v1alpha1.Resource {
	i := slices.IndexFunc(e.Resources, func(resource v1alpha1.Resource) bool { return resource.ID == string(id) })
	if i < 0 {
		return nil
	}
	return &e.Resources[i]
}

// expanded returns the edition in which a changed variable is a change of each resource that reads it.
func (e Edition) expanded() Edition {
	if e.Expanded != nil {
		e.Resources = e.Expanded
	}
	return e
}

// Risk is what an edit may do to the objects of a resource.
type Risk int

const (
	// RiskNone says that the resource has the same objects as before.
	RiskNone Risk = iota
	// RiskExcluded says that it has the same objects, unless an includeWhen leaves it out. They may name other outside data,
	// or run again.
	RiskExcluded
	// RiskReplaced says that it may have other objects.
	RiskReplaced
)

// Risks returns the resources that may hold data and whose objects an edit may delete or replace: which objects there are, or how they
// are named, may depend on something that the edit changes. Whether an instance loses data can only be told by planning it. The ids
// are those before the edit.
func Risks(before, after Edition) map[v1alpha1.NodeID]Risk {
	risks, was, is := map[v1alpha1.NodeID]Risk{}, before.transitive(), after.transitive()
	from, to := specSchema(before.Program), specSchema(after.Program)
	change := edit{before: before.expanded(), after: after.expanded(), reshaped: before.APIVersion() != after.APIVersion() || !keepsAll(from, to, sameType)}
	if !equality.Semantic.DeepEqual(before.kept(), after.kept()) {
		change.reshaped = true // the API may be the same, but expressions don't see kept fields
	}
	if !keepsAll(from, to, sameDefault) {
		change.reshaped = true
	}
	for i := range before.Nodes {
		node := &before.Nodes[i]
		next := after.node(node.ID)
		mayHoldData := HoldsData(node) || node.mayShowData()
		willMatter := next != nil && (HoldsData(next) || next.Overwrites)
		if node.External || (!mayHoldData && !willMatter) {
			continue
		}
		risk := RiskReplaced
		if next != nil && !next.External {
			risk = change.risk(node.ID, sets.KeySet(was[node.ID].on), sets.KeySet(is[next.ID].on))
		}
		if risk != RiskNone {
			risks[node.ID] = risk
		}
	}
	return risks
}

// kept is nil unless the edition is from a rollback.
func (e Edition) kept() *v1alpha1.KeptSchema {
	if e.Schema == nil {
		return nil
	}
	return e.Schema.Kept
}

// objectIdentity decides which objects a resource has if it is included.
type objectIdentity struct {
	Target                            v1alpha1.Target
	APIVersion, Kind, Namespace, Name string
	ForEach                           []v1alpha1.ForEachDimension
	Naming                            *v1alpha1.Naming
}

func identityOf(resource *v1alpha1.Resource) objectIdentity {
	var template metav1.PartialObjectMetadata
	_ = json.Unmarshal(resource.Template.Raw, &template) // it has compiled
	if produced := resource.Produced; produced != nil {
		template.APIVersion, template.Kind, template.Namespace = produced.APIVersion, produced.Kind, produced.Namespace
	}
	target := resource.Target
	setDefault(&target, v1alpha1.TargetConsumer)
	return objectIdentity{
		Target: target, APIVersion: template.APIVersion, Kind: template.Kind, Namespace: template.Namespace, Name: template.Name,
		ForEach: resource.ForEach, Naming: resource.Naming,
	}
}

// edit leads from one edition of a blueprint to the next.
type edit struct {
	before, after Edition
	// reshaped says that expressions may see another spec of the same instance: it is converted, loses fields, or gets other defaults.
	reshaped bool
}

// changesPipeline leaves out the resources that the pipeline reads: the produced ones depend on them.
func (e edit) changesPipeline() bool {
	was, is := e.before.Pipeline, e.after.Pipeline
	return was != nil && (is == nil || was.Hash != is.Hash)
}

// risk says what the edit may do to a resource that both editions have. had and has are all its dependencies in each.
func (e edit) risk(id v1alpha1.NodeID, had, has sets.Set[v1alpha1.NodeID]) Risk {
	was, is := e.before.resource(id), e.after.resource(e.after.CurrentID(id))
	if !e.keepsIdentity(id) {
		return RiskReplaced
	}
	dependencies := had.Union(has).UnsortedList()
	changed := e.reshaped || slices.ContainsFunc(dependencies, func(id v1alpha1.NodeID) bool {
		return !equality.Semantic.DeepEqual(e.before.resource(id), e.after.resource(id))
	})
	isProduced := func(id v1alpha1.NodeID) bool { node := e.before.node(id); return node != nil && node.Produced }
	if changed = changed || e.changesPipeline() && (isProduced(id) || slices.ContainsFunc(dependencies, isProduced)); changed && isProduced(id) {
		return RiskReplaced // only a call can tell
	}
	read := reads{edit: e, dependencies: dependencies, changed: changed, sameNames: map[v1alpha1.NodeID]bool{}}
	if read.mayRename(identityOf(is)) {
		return RiskReplaced
	}
	if read.mayRenameData(was, is) || read.mayRepeat(was, is) {
		return RiskExcluded
	}
	fulfilled := e.before.conditions(was) // or there would be no object
	for condition := range e.after.conditions(is) {
		if !fulfilled.Has(condition) || read.mayDiffer(condition) {
			return RiskExcluded
		}
	}
	return RiskNone
}

// conditions are all includeWhen that must hold for a resource: it is left out with any dependency that isn't dispensable.
func (e Edition) conditions(of *v1alpha1.Resource) sets.Set[string] {
	dependencies := sets.New(v1alpha1.NodeID(of.ID))
	for _, node := range slices.Backward(e.Nodes) { // dependents come first
		if dependencies.Has(node.ID) {
			maps.Copy(dependencies, sets.New(node.DependsOn...).Delete(node.Dispensable...))
		}
	}
	conditions := sets.New[string]()
	for _, resource := range e.Resources {
		if dependencies.Has(v1alpha1.NodeID(resource.ID)) {
			conditions.Insert(resource.IncludeWhen...)
		}
	}
	return conditions
}

// specSchema is the schema of an instance without its status, which no expression reads, and without the rule for its name, which
// changes no value.
func specSchema(program *Program) *apiextensionsv1.JSONSchemaProps {
	root := *program.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema
	root.Properties = maps.Clone(root.Properties)
	delete(root.Properties, "status")
	delete(root.Properties, "metadata")
	return &root
}

// keepsAll compares each field of a schema with that of the next one, which is nil if it is gone.
func keepsAll(before, after *apiextensionsv1.JSONSchemaProps, same func(was, is *apiextensionsv1.JSONSchemaProps) bool) bool {
	if before == nil {
		return true
	}
	if isSame := same(before, after); !isSame || after == nil {
		return isSame
	}
	for name, was := range before.Properties {
		if is, kept := after.Properties[name]; kept && !keepsAll(&was, &is, same) || !kept && !same(&was, nil) {
			return false
		}
	}
	if before.Items != nil && after.Items != nil && !keepsAll(before.Items.Schema, after.Items.Schema, same) {
		return false
	}
	return before.AdditionalProperties == nil || after.AdditionalProperties == nil ||
		keepsAll(before.AdditionalProperties.Schema, after.AdditionalProperties.Schema, same)
}

func sameType(was, is *apiextensionsv1.JSONSchemaProps) bool { return is != nil && was.Type == is.Type }

// sameDefault matters since an instance may have been stored before there was the field.
func sameDefault(was, is *apiextensionsv1.JSONSchemaProps) bool {
	return is == nil || equality.Semantic.DeepEqual(was.Default, is.Default)
}

// DataOf returns the children in an inventory whose data the instance would lose if it no longer wanted them, even if a policy keeps the
// objects. The rows and the programs say which resources hold data.
func DataOf(rows []v1alpha1.ComposedResource, programs ...*Program) []v1alpha1.ComposedResource {
	return slices.DeleteFunc(slices.Clone(rows), func(row v1alpha1.ComposedResource) bool {
		var resources []fate.Resource
		for _, program := range programs {
			if resource := program.declaredFor(row); resource != nil {
				resources = append(resources, *resource)
			}
		}
		return !fate.NeedsConsent(row, resources...)
	})
}

// Uncompiled stands for a program that can't be compiled any more. It has the nodes of an inventory, with what their resources say of
// data.
func Uncompiled(resources []v1alpha1.Resource, rows []v1alpha1.ComposedResource) *Program {
	program := &Program{}
	for _, row := range rows {
		node := Node{ID: v1alpha1.NodeID(row.ID), Target: row.Target, GVR: row.GVR()}
		if resource := (Edition{Resources: resources}).resource(node.ID); resource != nil {
			node.Data = resource.HoldsData
		}
		program.Nodes = append(program.Nodes, node)
	}
	return program
}

// Includes says whether it is certain that no includeWhen leaves a node out, even if it can't be rendered yet.
func (p *Plan) Includes(id v1alpha1.NodeID) bool {
	if p.Node(id) == nil || p.startError != nil {
		return false
	}
	ignored, err := p.evaluation.Ignored(id)
	return !ignored && err == nil
}

// RunsOf returns the children in an inventory that may overwrite data if a program runs them again.
func RunsOf(rows []v1alpha1.ComposedResource, program *Program) []v1alpha1.ComposedResource {
	return slices.DeleteFunc(slices.Clone(rows), func(row v1alpha1.ComposedResource) bool {
		node := program.NodeOf(row.ID, row.Key().GroupResource)
		return node == nil || !node.Overwrites || !HasSucceeded(row)
	})
}
