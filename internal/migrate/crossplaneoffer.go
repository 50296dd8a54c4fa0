package migrate

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// offerFor finds the blueprint that serves a kind, or else the one that serves its claims.
func (m *crossplaneRun) offerFor(ctx context.Context, of schema.GroupKind) (*offer, error) {
	if err := m.readBlueprints(ctx); err != nil {
		return nil, err
	}
	var found *v1alpha1.ResourceGraphDefinition
	for i := range m.published {
		each := &m.published[i]
		if each.Spec.Schema == nil || each.Status.ExportedAPI == "" || schema.ParseGroupResource(each.Status.ExportedAPI).Group != of.Group {
			continue
		}
		if each.Spec.Schema.Kind == of.Kind || found == nil && hasComposite(each) && each.Spec.Pipeline.Composite.Kind == of.Kind {
			found = each
		}
	}
	switch {
	case found == nil:
		return nil, blocked("No published blueprint serves %s. Make one with krop import.", of)
	case !hasComposite(found):
		return nil, blocked("Blueprint %s lacks spec.pipeline.composite, so its instances would create new resources. Import it again.", found.Name)
	}
	return m.offerOf(ctx, found)
}

func hasComposite(published *v1alpha1.ResourceGraphDefinition) bool {
	return published.Spec.Pipeline != nil && published.Spec.Pipeline.Composite != nil
}

// consumer finds a bound workspace by its path or id.
func (o *offer) consumer(workspace string) (logicalcluster.Name, error) {
	for i := range o.bindings {
		if b := &o.bindings[i]; b.Bound && (b.Cluster.String() == workspace || o.paths.Of(b.Cluster).String() == workspace) {
			return b.Cluster, nil
		}
	}
	return "", blocked("Workspace %s does not exist, or has not bound %s. Check --to, or have its consumer run krop bind.", workspace, o.Export.Name)
}

func (m *crossplaneRun) consumerOf(c *oldComposite) string {
	if o := m.offers[c.Key.Export.Name]; o != nil {
		return workspaceName(o.paths, c.Key.Cluster)
	}
	return c.Key.Cluster.String()
}

// nodeFor returns the resource of the blueprint that takes an object, in any version; nil if none does.
func (o *offer) nodeFor(of schema.GroupKind, key string) *engine.Node {
	for i := range o.Nodes {
		node := &o.Nodes[i]
		if id, takes := o.Pipeline.NodeFor(of.WithVersion(node.GVK.Version), key); takes && id == node.ID {
			return node
		}
	}
	return nil
}

// Crossplane writes or defaults these fields. The former mean nothing to krop, and a blueprint need not have the latter.
var (
	bookkeepingFields = []string{"resourceRef", "resourceRefs", "claimRef", "compositionRevisionRef", "environmentConfigRefs"}
	optionalFields    = []string{
		"crossplane", "compositionRef", "compositionSelector", "compositionRevisionSelector", "compositionUpdatePolicy", "compositeDeletePolicy",
	}
)

// instanceFor is what users have written of a claim or a composite.
func (o *offer) instanceFor(source *hostObject, key v1alpha1.InstanceKey) *unstructured.Unstructured {
	object := creatable(source.live)
	object.SetGroupVersionKind(o.served.GVK())
	object.SetNamespace(key.Namespace)
	object.SetOwnerReferences(nil)
	object.SetFinalizers(nil)
	removeAnnotation(object, annotationPaused)
	removeAnnotation(object, annotationDeletionAttempt)
	for _, label := range []string{v1alpha1.LabelComposite, labelInUse} {
		unstructured.RemoveNestedField(object.Object, "metadata", "labels", label)
	}
	path := []string{"spec"}
	if _, isModern, _ := unstructured.NestedMap(object.Object, "spec", "crossplane"); isModern {
		path = append(path, "crossplane")
	}
	for _, name := range bookkeepingFields {
		unstructured.RemoveNestedField(object.Object, append(path, name)...)
	}
	unknown, _ := o.served.Prepare(object.DeepCopy()) // normalized reports the error
	for _, field := range unknown {
		if slices.Contains(optionalFields, strings.TrimPrefix(field, "spec.")) || field == "spec.writeConnectionSecretToRef.namespace" {
			unstructured.RemoveNestedField(object.Object, strings.Split(field, ".")...)
		}
	}
	return object
}

// normalized returns the instance with its defaults, if the blueprint's schema accepts all of it.
func (o *offer) normalized(ctx context.Context, c *oldComposite) (*unstructured.Unstructured, error) {
	object, source := c.Instance.DeepCopy(), cmp.Or(c.Claim, c.Composite)
	if unknown, err := o.served.Prepare(object); err != nil {
		return nil, err
	} else if len(unknown) > 0 {
		return nil, blocked("The schema of blueprint %s lacks fields of %s: %s.", o.Blueprint, source, strings.Join(unknown, ", "))
	}
	if errs := o.served.Normalize(ctx, object, nil); len(errs) > 0 {
		return nil, blocked("The schema of blueprint %s rejects %s: %v", o.Blueprint, source, errs.ToAggregate())
	}
	return object, nil
}
