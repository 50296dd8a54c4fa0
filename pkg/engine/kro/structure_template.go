package kro

import (
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/metadata"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func (c *compilation) checkTemplate(r *resource) {
	path := r.path.Child("template")
	hasTemplate := !isAbsent(r.Template)
	switch {
	case r.Produced != nil:
		c.checkProduced(r)
		return
	case r.ExternalRef != nil && hasTemplate:
		c.reject(field.Invalid(r.path, field.OmitValueType{}, c.about(r, "", "expected exactly one of template and externalRef, found both")))
		return
	case r.ExternalRef != nil:
		c.checkReference(r)
		return
	case !hasTemplate:
		c.reject(field.Required(path, c.about(r, "", "expected exactly one of template and externalRef, found none")))
		return
	}
	if r.object, _ = c.object(path, r.Template); r.object == nil {
		return
	}
	dropGenerated(r.object)
	c.takeDeletionPolicy(r)
	c.checkKind(r)
}

func (c *compilation) checkKind(r *resource) {
	path := r.body()
	if gv := c.literal(r, "apiVersion"); gv != "" {
		if _, err := schema.ParseGroupVersion(gv); err != nil {
			c.reject(field.Invalid(path.Child("apiVersion"), gv, c.about(r, "", "expected group/version")))
		}
	}
	// A CustomResourceDefinition has this rule, and so allows a kind in lower case.
	if kind := c.literal(r, "kind"); kind != "" && len(validation.IsDNS1035Label(strings.ToLower(kind))) > 0 {
		c.reject(field.Invalid(path.Child("kind"), kind, c.about(r, "", "expected the name of a kind, such as ConfigMap")))
	}
}

// literal returns a field that can't have an expression, since the compiler needs its value. It is empty if it has errors.
func (c *compilation) literal(r *resource, name string) string {
	path, value := r.body().Child(name), r.object[name]
	text, ok := value.(string)
	switch {
	case value == nil || text == "" && ok:
		c.reject(field.Required(path, c.about(r, "", "expected a literal")))
	case !ok:
		c.reject(field.TypeInvalid(path, summary(value), c.about(r, "", "expected string")))
	case strings.Contains(text, "${"):
		c.reject(field.Invalid(path, text, c.about(r, "", "expected a literal, found an expression")))
		return ""
	}
	return text
}

// ownedPrefixes are prefixes of labels and annotations that templates can't set: those of krop and kro, and those that kcp
// stores an object's cluster and claims in.
var ownedPrefixes = []string{
	v1alpha1.Prefix, metadata.KROPrefix, metadata.InternalKROPrefix, v1alpha1.AnnotationCluster, v1alpha1.LabelPrefixClaims,
}

// serverFields are metadata of an object that is being deleted.
var serverFields = []string{"deletionGracePeriodSeconds", "deletionTimestamp"}

// dropGenerated removes the metadata that generators and kubectl get print, and that an API server sets by itself.
func dropGenerated(template map[string]any) {
	meta, _ := template["metadata"].(map[string]any)
	for _, name := range []string{"creationTimestamp", "generateName", "generation", "managedFields", "resourceVersion", "selfLink", "uid"} {
		delete(meta, name)
	}
}

func (c *compilation) checkMetadata(r *resource, path *field.Path) {
	meta, _ := r.object["metadata"].(map[string]any)
	if name, ok := meta["name"].(string); !ok || name == "" {
		c.reject(field.Required(path.Child("name"), c.about(r, "", "children are found by their names")))
	}
	for _, name := range serverFields {
		if _, found := meta[name]; found {
			c.reject(field.Forbidden(path.Child(name), c.about(r, "", "templates can't set it: the API server or krop does")))
		}
	}
	for _, kind := range []string{"labels", "annotations"} {
		marks, _ := meta[kind].(map[string]any)
		for key := range marks {
			if prefix := ownedPrefix(key); prefix != "" {
				c.reject(field.Forbidden(path.Child(kind).Key(key), c.about(r, "", "the prefix "+prefix+" is reserved")))
			}
		}
	}
}

func ownedPrefix(key string) string {
	for _, prefix := range ownedPrefixes {
		if strings.HasPrefix(key, prefix) {
			return prefix
		}
	}
	return ""
}
