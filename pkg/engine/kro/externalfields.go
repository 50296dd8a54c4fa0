package kro

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
)

// bareKeys are keys in brackets without quotes, as krop plan shows names and positions of lists' elements: containers[web].
var bareKeys = regexp.MustCompile(`\[([^"\]]+)\]`)

// externalFields checks the resource's externalFields against its kind.
func (x *checker) externalFields(r *resource) []engine.FieldPath {
	at := r.path.Child("externalFields")
	if r.ExternalRef != nil && len(r.ExternalFields) > 0 {
		x.reject(field.Forbidden(at, x.about(r, "", "an externalRef is only read")))
		return nil
	}
	var out []engine.FieldPath
	for i, text := range r.ExternalFields {
		path := parseFieldPath(text)
		problem := misplaced(path)
		if problem == "" && r.kind != nil {
			problem = x.notExternal(r, path)
		}
		if problem != "" {
			x.reject(field.Invalid(at.Index(i), text, x.about(r, "", problem)))
			continue
		}
		if r.gvk() == secrets && path[0] == "stringData" {
			path[0] = "data" // as API servers store it
		}
		out = append(out, path)
	}
	return out
}

// parseFieldPath returns nil if the text is no path.
func parseFieldPath(text string) engine.FieldPath {
	segments, err := fieldpath.Parse(bareKeys.ReplaceAllString(text, `["$1"]`))
	if err != nil {
		return nil
	}
	var path engine.FieldPath
	for _, segment := range segments {
		path = append(path, segment.Name)
	}
	return path
}

// misplaced says why a field can't be external, whatever the kind; empty if it can.
func misplaced(path engine.FieldPath) string {
	switch {
	case len(path) == 0:
		return "expected the path of a field, such as spec.replicas"
	case path[0] == "status":
		return "krop never writes the status"
	case path[0] == "apiVersion", path[0] == "kind", len(path) == 1 && path[0] == "spec":
		return "expected a single field, such as spec.replicas"
	case path[0] == "metadata" && (len(path) != 3 || path[1] != "labels" && path[1] != "annotations" || ownedPrefix(path[2]) != ""):
		return `of metadata, only single labels and annotations can be external, such as metadata.annotations["example.org/team"]`
	default:
		return ""
	}
}

// notExternal says why a field of the resource's kind can't be external: there is none, or API servers only replace it together with
// others.
func (x *checker) notExternal(r *resource, path engine.FieldPath) string {
	schema := r.kind.Schema
	for i, name := range path {
		if schema == nil {
			return "" // anything may be here
		}
		isList := schema.Type.Contains("array")
		if isAtomic(schema) {
			return path[i-1] + " is always replaced as a whole: make all of it external"
		}
		if isList && i == len(path)-1 {
			return "expected a field of the element, or the list as a whole"
		}
		if isList {
			schema = schema.Items.Schema
			continue
		}
		below := x.fieldSchema(schema, name)
		if below == nil && !preservesUnknown(schema) {
			return fmt.Sprintf("%s has no such field, expected %s", r.gvk().Kind, oneOf(schema, name))
		}
		schema = below
	}
	return ""
}

// isAtomic says whether server-side apply replaces an object or a list as a whole. That is the default of lists.
func isAtomic(schema *spec.Schema) bool {
	if schema.Type.Contains("array") {
		listType, _ := schema.Extensions.GetString("x-kubernetes-list-type")
		return listType != "map" || schema.Items == nil
	}
	mapType, _ := schema.Extensions.GetString("x-kubernetes-map-type")
	return mapType == "atomic"
}

var (
	secrets  = schema.GroupVersionKind{Version: "v1", Kind: "Secret"}
	replicas = engine.FieldPath{"spec", "replicas"}
)

// autoscaled returns a warning for each resource whose replicas both its template and an autoscaler of the blueprint set.
func (x *checker) autoscaled(graph *compiledGraph) []engine.Warning {
	var warnings []engine.Warning
	for _, scaler := range x.resources {
		if scaler.ExternalRef != nil {
			continue
		}
		for _, r := range x.resources {
			external := slices.ContainsFunc(r.ExternalFields, func(text string) bool { return slices.Equal(parseFieldPath(text), replicas) })
			if !external && scaler.scales(r) && x.alwaysSetsReplicas(graph.nodes[v1alpha1.NodeID(r.ID)]) {
				warnings = append(warnings, engine.Warning{Field: r.body().Child("spec", "replicas").String(), Fault: r.fault("replicas"), Message: x.about(r, "", fmt.Sprintf(
					"the autoscaler of resource %q changes this field, and krop reverts that: add externalFields: [spec.replicas], "+
						"or leave it out while the autoscaler is on, as in '${AUTOSCALED ? omit() : REPLICAS}'", scaler.ID))})
			}
		}
	}
	return warnings
}

// alwaysSetsReplicas says whether the node's template has replicas, and no omit() that leaves them out.
func (x *checker) alwaysSetsReplicas(n *node) bool {
	for _, each := range n.template.fields {
		if each.path == "spec.replicas" {
			return len(callsOf(x.syntax[each.expression], "", "omit")) == 0
		}
	}
	_, sets, _ := unstructured.NestedFieldNoCopy(n.template.object, replicas...)
	return sets
}

// scales says whether this is an autoscaler whose target is the other resource: it has its name, or reads it. KEDA's has the same field
// as Kubernetes' own, and defaults to a Deployment.
func (r *resource) scales(other *resource) bool {
	target, _, _ := unstructured.NestedStringMap(r.object, "spec", "scaleTargetRef")
	name, _, _ := unstructured.NestedString(other.object, "metadata", "name")
	kind := schema.FromAPIVersionAndKind(cmp.Or(target["apiVersion"], "apps/v1"), cmp.Or(target["kind"], workloads.Deployment.Kind))
	return target["name"] != "" && r.Target == other.Target && other.ExternalRef == nil && kind.GroupKind() == other.gvk().GroupKind() &&
		(target["name"] == name || strings.Contains(target["name"], "${"+other.ID+".metadata.name}"))
}
