package kro

import (
	"fmt"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// orIsolate is the second repair for mistakes in a shared namespace. A template that names its namespace is not isolated.
func orIsolate(r *resource) string {
	if r.Target != v1alpha1.TargetHost || !r.kind.Namespaced {
		return ""
	}
	return ", or set spec.hosts.namespaces: Isolated and remove metadata.namespace from the templates"
}

func (r *resource) isWorkload() bool {
	return r.gvk().Group == "apps" && slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet"}, r.gvk().Kind)
}

// sharedSelectors warns of Services and workloads that can select the Pods of another consumer.
func (x *checker) sharedSelectors(graph *compiledGraph, spec *apiextensionsv1.JSONSchemaProps) (warnings []engine.Warning) {
	names := choosers{x, graph, spec, map[*expression]chooser{}}
	for _, r := range x.resources {
		n := graph.nodeOf(r)
		if !hasHashedNames(&n.Node) || !r.isWorkload() && n.GVK.GroupKind().String() != "Service" || !names.selectsAlike(n) {
			continue
		}
		unique := n.ownVariable()
		if !r.isWorkload() {
			switch workload := x.selectedBy(r); {
			case workload == nil && names.ofField(n, []string{"spec", "selector"}) == byAuthor:
				continue // these are Pods that the provider runs for everybody
			case workload != nil && !workload.isList():
				unique = workload.ID
			}
		}
		warnings = append(warnings, engine.Warning{Field: r.body().Child("spec", "selector").String(), Message: x.about(r, "", fmt.Sprintf(
			"consumers share the namespace, so this can select another consumer's Pods: use ${%s.metadata.name}, which has a hash, here and in the Pods' labels%s",
			unique, orIsolate(r)))})
	}
	return warnings
}

// selectsAlike says whether two consumers can get the same selector in the same namespace. If that is not known, it is false.
func (c choosers) selectsAlike(n *node) bool {
	if _, has, _ := unstructured.NestedFieldNoCopy(n.template.object, "spec", "selector"); !has {
		return false
	}
	mayDiffer := slices.ContainsFunc(n.template.fields, func(f templateField) bool {
		if at := pathWords(f.path); !overlaps(at, []string{"spec", "selector"}) && !overlaps(at, pathWords(namespacePath)) {
			return false
		}
		by := c.ofExpression(n, f.expression)
		return by == byKrop || by == byController
	})
	// An exact name that is taken rejects the second instance, so what it is made of may be unique.
	return !mayDiffer && !slices.ContainsFunc(c.resources, func(r *resource) bool { return r.Naming != nil && r.Naming.Exact })
}

// selectedBy returns the workload whose Pods' labels are written like the selector of a Service; nil if there is none.
func (c *compilation) selectedBy(service *resource) *resource {
	selector, _, _ := unstructured.NestedStringMap(service.object, "spec", "selector")
	for _, r := range c.resources {
		if len(selector) == 0 || !r.isWorkload() || r.Target != service.Target {
			continue
		}
		ofPods, _, _ := unstructured.NestedStringMap(r.object, "spec", "template", "metadata", "labels")
		if labels.ValidatedSetSelector(selector).Matches(labels.Set(ofPods)) {
			return r
		}
	}
	return nil
}
