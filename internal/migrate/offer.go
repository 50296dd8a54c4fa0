package migrate

import (
	"context"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// handoverRun has what the migrations need that hand objects on a host to instances of published blueprints.
type handoverRun struct {
	runner
	host      *hostCluster
	published []v1alpha1.ResourceGraphDefinition
	offers    map[string]*offer // by export
}

func beginHandover(ctx context.Context, config Config) (m handoverRun, err error) {
	m = handoverRun{runner: runner{Config: config}, offers: map[string]*offer{}}
	if m.clients, err = connect(ctx, config); err != nil {
		return m, err
	}
	m.host, err = connectHost(ctx, config.Host)
	return m, err
}

func (m *handoverRun) records() dynamic.ResourceInterface {
	return m.provider.Resource(secrets).Namespace(composite.HandoverNamespace)
}

// offerOf reads each blueprint once.
func (m *handoverRun) offerOf(ctx context.Context, published *v1alpha1.ResourceGraphDefinition) (*offer, error) {
	if known := m.offers[published.Status.ExportedAPI]; known != nil {
		return known, nil
	}
	o, err := m.readOffer(ctx, published)
	if err != nil {
		return nil, fmt.Errorf("blueprint %s: %w", published.Name, err)
	}
	m.offers[published.Status.ExportedAPI] = o
	return o, nil
}

// offer is a published blueprint that can take objects over.
type offer struct {
	*engine.Program
	served *kind.Kind
	// resources are the blueprint's, as they are written.
	resources []v1alpha1.Resource
	bindings  []kcp.ConsumerBinding
	paths     kcp.ConsumerPaths
	// hosts are those of the blueprint's Hosts that are the cluster of --host-kubeconfig.
	hosts []string
	// mayCreate says whether the user may create instances in consumers' workspaces.
	mayCreate bool
}

// obstacle is something that the user has to repair first, and that ends the survey of one transfer.
type obstacle string

func (o obstacle) Error() string { return string(o) }

func blocked(format string, args ...any) error { return obstacle(fmt.Sprintf(format, args...)) }

func (m *handoverRun) readBlueprints(ctx context.Context) error {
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

func (m *handoverRun) readOffer(ctx context.Context, published *v1alpha1.ResourceGraphDefinition) (_ *offer, err error) {
	o := &offer{paths: kcp.ConsumerPathsOf(ctx, m.REST, published)}
	compiler := blueprint.Compiler{Schemas: m.schemas, Claims: m.kcp.Claims}
	compiled, err := compiler.Compile(ctx, m.cluster, published)
	if apierrors.IsInvalid(err) {
		return nil, blocked("The blueprint does not fit the cluster of --host-kubeconfig: %v", err)
	} else if err != nil {
		return nil, err
	}
	o.Program, o.resources = compiled.Program, published.Spec.Resources
	if o.Expanded != nil {
		o.resources = o.Expanded
	}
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

// schemas has the kinds of the cluster of --host-kubeconfig, whatever Hosts a blueprint names: the compiler can't redirect a wrapped reader.
func (m *handoverRun) schemas(ctx context.Context, workspace logicalcluster.Name) (blueprint.Schemas, error) {
	schemas, err := blueprint.PlaneSchemas(m.planes)(ctx, workspace)
	return struct{ blueprint.Schemas }{schemas}, err
}

// mayCreate asks kcp, because a 403 to a create can also be krop's answer to the instance.
func (m *handoverRun) mayCreate(ctx context.Context, export v1alpha1.ExportKey) (bool, error) {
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

// hostOf returns the Host that an instance selects, which has to be the cluster of --host-kubeconfig; empty for the administrator's host.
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
