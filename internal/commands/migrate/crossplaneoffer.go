package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// offer is a published blueprint that can take composites.
type offer struct {
	*engine.Program
	served   *kind.Kind
	bindings []kcp.ConsumerBinding
	paths    kcp.ConsumerPaths
	// hosts are those of the blueprint's Hosts that are Crossplane's cluster.
	hosts []string
	// mayCreate says whether the user may create instances in consumers' workspaces.
	mayCreate bool
}

// obstacle is something that the user has to repair first, and that ends the survey of one transfer.
type obstacle string

func (o obstacle) Error() string { return string(o) }

func blocked(format string, args ...any) error { return obstacle(fmt.Sprintf(format, args...)) }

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
	case m.offers[found.Status.ExportedAPI] == nil:
		o, err := m.readOffer(ctx, found)
		if err != nil {
			return nil, fmt.Errorf("blueprint %s: %w", found.Name, err)
		}
		m.offers[found.Status.ExportedAPI] = o
	}
	return m.offers[found.Status.ExportedAPI], nil
}

func hasComposite(published *v1alpha1.ResourceGraphDefinition) bool {
	return published.Spec.Pipeline != nil && published.Spec.Pipeline.Composite != nil
}

func (m *crossplaneRun) readBlueprints(ctx context.Context) error {
	if m.published != nil {
		return nil
	}
	list, err := m.provider.Resource(blueprints).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("listing the workspace's blueprints: %w", err)
	}
	var typed v1alpha1.ResourceGraphDefinitionList
	err = runtime.DefaultUnstructuredConverter.FromUnstructured(list.UnstructuredContent(), &typed)
	m.published = typed.Items
	return err
}

func (m *crossplaneRun) readOffer(ctx context.Context, published *v1alpha1.ResourceGraphDefinition) (_ *offer, err error) {
	o := &offer{paths: kcp.ConsumerPathsOf(ctx, m.REST, published)}
	compiler := blueprint.Compiler{Schemas: m.schemas, Claims: m.kcp.Claims}
	compiled, err := compiler.Compile(ctx, m.cluster, published)
	if apierrors.IsInvalid(err) {
		return nil, blocked("The blueprint does not fit the cluster of --host-kubeconfig: %v", err)
	} else if err != nil {
		return nil, err
	}
	o.Program = compiled.Program
	if o.served, err = kind.Of(o.Program); err != nil {
		return nil, err
	}
	if o.bindings, err = m.kcp.BindingsTo(ctx, o.Export); err != nil {
		return nil, err
	}
	for _, name := range o.Hosts {
		host, err := m.provider.Resource(v1alpha1.GroupVersion.WithResource("hosts")).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		if identity, _, _ := unstructured.NestedString(host.Object, "spec", "identity"); identity == string(m.host.identity) {
			o.hosts = append(o.hosts, name)
		}
	}
	o.mayCreate, err = m.mayCreate(ctx, o.Export)
	return o, err
}

// schemas has the kinds of Crossplane's cluster, whatever Hosts a blueprint names: the compiler can't redirect a wrapped reader.
func (m *crossplaneRun) schemas(ctx context.Context, workspace logicalcluster.Name) (blueprint.Schemas, error) {
	schemas, err := blueprint.PlaneSchemas(m.planes)(ctx, workspace)
	return struct{ blueprint.Schemas }{schemas}, err
}

// mayCreate asks kcp, because a 403 to a create can also be krop's answer to the instance.
func (m *crossplaneRun) mayCreate(ctx context.Context, export v1alpha1.ExportKey) (bool, error) {
	client, err := kubernetes.NewForConfig(m.REST)
	if err != nil {
		return false, err
	}
	review := &authorizationv1.SelfSubjectAccessReview{}
	review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{
		Verb: "create", Group: exports.Group, Resource: exports.Resource, Subresource: "content", Name: export.Name,
	}
	review, err = client.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	return err == nil && review.Status.Allowed, err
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

// hostOf returns the Host that an instance selects, which has to be Crossplane's cluster; empty for the administrator's host.
func (o *offer) hostOf(instance *unstructured.Unstructured, consumer logicalcluster.Name) (string, error) {
	if len(o.Hosts) == 0 || !o.UsesHost() {
		return "", nil
	}
	for _, name := range o.hosts {
		placed := instance.DeepCopy()
		if err := unstructured.SetNestedField(placed.Object, name, "status", "composition", "host"); err != nil || o.CheckHost(placed, consumer) == nil {
			return name, err
		}
	}
	return "", blocked("Blueprint %s puts the instance on a Host that is not the cluster of --host-kubeconfig.", o.Blueprint)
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
