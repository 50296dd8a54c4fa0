package kro

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// resolveNamespaceSetup checks spec.hosts.namespaceLabels and namespaceObjects, and looks up the kinds. Only the host checks their fields.
func (c *compilation) resolveNamespaceSetup() {
	hosts, labels := c.hosts(), hostsPath().Child("namespaceLabels")
	if len(hosts.NamespaceLabels)+len(hosts.NamespaceObjects) > 0 && hosts.Namespaces != v1alpha1.NamespacesIsolated {
		c.reject(field.Required(hostsPath().Child("namespaces"), "namespaceLabels and namespaceObjects need the value Isolated"))
	}
	c.errs = append(c.errs, metavalidation.ValidateLabels(hosts.NamespaceLabels, labels)...)
	c.checkUnreserved(labels, hosts.NamespaceLabels)
	if key := "kubernetes.io/metadata.name"; hosts.NamespaceLabels[key] != "" {
		c.reject(field.Forbidden(labels.Key(key), "the API server sets it"))
	}
	for i, raw := range hosts.NamespaceObjects {
		path := hostsPath().Child("namespaceObjects").Index(i)
		if bytes.Contains(raw.Raw, []byte("${")) {
			c.reject(field.Forbidden(path, "it belongs to no instance, so it can't have expressions"))
			continue
		}
		content, _ := c.object(path, raw)
		object := &unstructured.Unstructured{Object: content}
		if object.GroupVersionKind().Version == "" || object.GetKind() == "" || object.GetName() == "" {
			c.reject(field.Required(path, "expected apiVersion, kind and metadata.name"))
			continue
		}
		c.checkSetupMetadata(path.Child("metadata"), object)
		c.resolveNamespaceObject(path, object)
	}
}

func (c *compilation) checkSetupMetadata(path *field.Path, object *unstructured.Unstructured) {
	metadata, _, _ := unstructured.NestedMap(object.Object, "metadata")
	for name := range metadata {
		if name != "name" && name != "labels" && name != "annotations" {
			c.reject(field.Forbidden(path.Child(name), "only name, labels and annotations can be set"))
		}
	}
	c.checkUnreserved(path.Child("labels"), object.GetLabels())
	c.checkUnreserved(path.Child("annotations"), object.GetAnnotations())
}

func (c *compilation) checkUnreserved(path *field.Path, marks map[string]string) {
	for key := range marks {
		if prefix := ownedPrefix(key); prefix != "" {
			c.reject(field.Forbidden(path.Key(key), "the prefix "+prefix+" is reserved"))
		}
	}
}

func (c *compilation) resolveNamespaceObject(path *field.Path, object *unstructured.Unstructured) {
	kind, err := c.schemas.Resolve(v1alpha1.TargetHost, object.GroupVersionKind())
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: kind.GVR.GroupResource(), Name: object.GetName()}
	isChild := func(r *resource) bool {
		return r.isolated && r.ExternalRef == nil && r.kind.GVR.GroupResource() == key.GroupResource && r.literalMetadata("name") == key.Name
	}
	switch {
	case errors.As(err, new(*NoPlaneError)), errors.As(err, new(*KindNotFoundError)), errors.As(err, new(*budget.Over)):
		c.reject(field.Invalid(path.Child("kind"), object.GetKind(), err.Error()))
	case err != nil:
		c.reject(field.InternalError(path.Child("kind"), fmt.Errorf("finding %s on the host plane: %w", object.GroupVersionKind(), err)))
	case !kind.Namespaced:
		c.reject(field.Invalid(path.Child("kind"), object.GetKind(), "expected a namespaced kind"))
	case slices.ContainsFunc(c.namespaceObjects, func(other engine.Child) bool { return other.Key == key }):
		c.reject(field.Duplicate(path.Child("metadata", "name"), key.Name))
	case slices.ContainsFunc(c.resources, isChild):
		c.reject(field.Invalid(path.Child("metadata", "name"), key.Name, "a template of this kind has the same name"))
	default:
		c.namespaceObjects = append(c.namespaceObjects, engine.Child{Key: key, Object: object})
	}
}

// ownNamespaceTemplates warns of a Namespace that all instances in a namespace would have as their child.
func (c *compilation) ownNamespaceTemplates() (warnings []engine.Warning) {
	for _, r := range c.resources {
		name, _, _ := unstructured.NestedString(r.object, "metadata", "name")
		if r.isolated && r.isNamespace() && r.ExternalRef == nil && strings.Join(strings.Fields(name), "") == "${schema.metadata.namespace}" {
			warnings = append(warnings, engine.Warning{
				Field: r.body().Child("metadata", "name").String(),
				Message: c.about(r, "", "only one instance in each namespace can have this child, so the second one is rejected: "+
					"krop creates the namespace itself, and spec.hosts.namespaceLabels gives it labels"),
			})
		}
	}
	return warnings
}
