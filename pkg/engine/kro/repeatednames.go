package kro

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// maxNameWarnings keeps the output short: kubectl prints them at every apply.
const maxNameWarnings = 10

// referredKinds are the kinds that well-known fields name. Equal text in other fields, such as a container's name, means nothing.
var referredKinds = map[string]string{
	"claimName":             "PersistentVolumeClaim",
	"configMap.name":        "ConfigMap",
	"configMapKeyRef.name":  "ConfigMap",
	"configMapRef.name":     "ConfigMap",
	"imagePullSecrets.name": "Secret",
	"secret.name":           "Secret",
	"secretKeyRef.name":     "Secret",
	"secretName":            "Secret",
	"secretRef.name":        "Secret",
	"service.name":          "Service",
	"serviceAccountName":    "ServiceAccount",
	"serviceName":           "Service",
}

// writtenName identifies an object by the text of a template, with its expressions.
type writtenName struct {
	target                v1alpha1.Target
	kind, namespace, name string
}

func (r *resource) writtenName() writtenName {
	namespace, _, _ := unstructured.NestedString(r.object, "metadata", "namespace")
	name, _, _ := unstructured.NestedString(r.object, "metadata", "name")
	return writtenName{r.Target, r.gvk().Kind, namespace, name}
}

// repeatedNames warns of references that repeat the name in another resource's template, and so lack its hash.
func (c *compilation) repeatedNames(graph *compiledGraph) (warnings []engine.Warning) {
	hashed := c.hashedByName(graph)
	for _, r := range c.resources {
		if len(hashed) == 0 || r.Target == v1alpha1.TargetConsumer {
			continue
		}
		own := r.writtenName()
		eachNamed(r.body(), "", r.object, func(path *field.Path, kind, namespace, name string) {
			other := cmp.Or(hashed[writtenName{r.Target, kind, cmp.Or(namespace, own.namespace), name}], hashed[writtenName{r.Target, kind, "", name}])
			if other != nil && other != r && len(warnings) < maxNameWarnings {
				warnings = append(warnings, engine.Warning{Field: path.String(), Message: c.about(r, "", fmt.Sprintf(
					"this misses the %s of resource %q, whose name gets a hash: write ${%s.metadata.name}%s", kind, other.ID, other.ID, orIsolate(other)))})
			}
		})
	}
	return warnings
}

// hashedByName has the single children whose names get a hash. A name that another resource really has maps to nil.
func (c *compilation) hashedByName(graph *compiledGraph) map[writtenName]*resource {
	hashed := map[writtenName]*resource{}
	for _, r := range c.resources {
		name := r.writtenName()
		switch _, isKnown := hashed[name]; {
		case r.Target == v1alpha1.TargetConsumer, r.isList():
		case !hasHashedNames(&graph.nodeOf(r).Node):
			hashed[name] = nil
		case !isKnown:
			hashed[name] = r
		}
	}
	return hashed
}

// eachNamed visits, in a stable order, the fields that name an object: those of referredKinds, and a name beside a kind.
func eachNamed(path *field.Path, parent string, tree any, visit func(path *field.Path, kind, namespace, name string)) {
	switch v := tree.(type) {
	case map[string]any:
		namespace, _ := v["namespace"].(string)
		for _, key := range slices.Sorted(maps.Keys(v)) {
			kind := cmp.Or(referredKinds[key], referredKinds[parent+"."+key])
			if stated, is := v["kind"].(string); is && key == "name" {
				kind = stated
			}
			if name, isText := v[key].(string); !isText {
				eachNamed(child(path, key), key, v[key], visit)
			} else if kind != "" {
				visit(child(path, key), kind, namespace, name)
			}
		}
	case []any:
		for i, element := range v {
			eachNamed(path.Index(i), parent, element, visit)
		}
	}
}
