package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// What api-syncagent writes.
const (
	agentPrefix = "syncagent.kcp.io/"
	// agentFinalizer is on consumers' objects, and on the Secrets that they send.
	agentFinalizer = agentPrefix + "cleanup"
	// agentName is an annotation of the export, and a label on the host.
	agentName = agentPrefix + "agent-name"
	// agentCluster is the label without which the agent finds no object on the host.
	agentCluster                    = agentPrefix + "remote-object-cluster"
	agentNamespace, agentObjectName = agentPrefix + "remote-object-namespace", agentPrefix + "remote-object-name"
	// agentRelated begins the annotations that name the copies in the consumer's workspace.
	agentRelated = "related-resources.syncagent.kcp.io/"
	agentLease   = "syncagent."
)

// agentQuiet is twice the duration of the agent's Lease.
const agentQuiet = 30 * time.Second

var resourceSchemas = schema.GroupVersionResource{Group: exports.Group, Version: "v1alpha1", Resource: "apiresourceschemas"}

// oldExport is api-syncagent's APIExport as it is now. It is zero if that was deleted.
type oldExport struct {
	agent    string
	kinds    []oldKind
	bindings map[logicalcluster.Name]kcp.ConsumerBinding
}

type oldKind struct {
	schema.GroupResource
	// versions are those that are served.
	versions []string
}

// readExport needs no export once the file knows it: the provider may delete it when all consumers have left.
func (m *agentRun) readExport(ctx context.Context) error {
	key, isKnown := m.saved.Export, m.saved.ExportUID != ""
	if workspace, name, found := strings.CutLast(m.Export, ":"); found {
		key = v1alpha1.ExportKey{Cluster: logicalcluster.Name(workspace), Name: name}
	} else if m.Export != "" {
		key = v1alpha1.ExportKey{Cluster: m.cluster, Name: m.Export}
	}
	if key.Name == "" || !key.Cluster.Path().IsValid() {
		return errors.New("name api-syncagent's APIExport, as NAME or WORKSPACE:NAME. To continue a migration, name its file by --file")
	}
	workspace, err := m.on(ctx, v1alpha1.TargetProvider, v1alpha1.InstanceKey{Export: key})
	if err != nil {
		return err
	}
	export, err := workspace.Resource(exports).Get(ctx, key.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err) && isKnown && key.Name == m.saved.Export.Name:
		return nil
	case err != nil:
		return fmt.Errorf("reading api-syncagent's APIExport: %w", err)
	case isKnown && export.GetUID() != m.saved.ExportUID:
		return fmt.Errorf("%s is for another APIExport, %s: name another file by --file", m.File, m.saved.Export.Name)
	case export.GetAnnotations()[agentName] == "":
		return fmt.Errorf("the APIExport %s is not api-syncagent's: it lacks the annotation %s", key.Name, agentName)
	}
	m.saved.Export, m.saved.ExportUID = v1alpha1.ExportKey{Cluster: logicalcluster.From(export), Name: key.Name}, export.GetUID()
	m.old.agent = export.GetAnnotations()[agentName]
	if m.old.kinds, err = kindsOf(ctx, workspace, export); err != nil {
		return err
	}
	return m.readOldBindings(ctx)
}

func kindsOf(ctx context.Context, workspace dynamic.Interface, export *unstructured.Unstructured) (kinds []oldKind, _ error) {
	var fields struct {
		Spec struct {
			Resources []struct {
				Schema string `json:"schema"`
			} `json:"resources"`
		} `json:"spec"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(export.Object, &fields); err != nil {
		return nil, err
	}
	for _, resource := range fields.Spec.Resources {
		object, err := workspace.Resource(resourceSchemas).Get(ctx, resource.Schema, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		definition, err := crdschema.Decode(object)
		if err != nil {
			return nil, fmt.Errorf("APIResourceSchema %s: %w", resource.Schema, err)
		}
		kind := oldKind{GroupResource: schema.GroupResource{Group: definition.Spec.Group, Resource: definition.Spec.Names.Plural}}
		for _, version := range definition.Spec.Versions {
			if version.Served {
				kind.versions = append(kind.versions, version.Name)
			}
		}
		if len(kind.versions) > 0 {
			kinds = append(kinds, kind)
		}
	}
	return kinds, nil
}

func (m *agentRun) readOldBindings(ctx context.Context) error {
	bindings, err := m.kcp.BindingsTo(ctx, m.saved.Export)
	if err != nil {
		return err
	}
	m.old.bindings = map[logicalcluster.Name]kcp.ConsumerBinding{}
	for _, binding := range bindings {
		m.old.bindings[binding.Cluster] = binding
	}
	listed, err := m.listInstances(ctx, m.saved.Export, kcp.Bound(), bindings)
	for _, binding := range listed {
		if path, isValid := logicalcluster.NewValidatedPath(binding.GetAnnotations()["kcp.io/path"]); isValid {
			m.saved.Paths[logicalcluster.From(binding)] = path.String()
		}
	}
	return err
}

// listOld returns the consumers' objects of a kind in one of its versions.
func (m *agentRun) listOld(ctx context.Context, resource schema.GroupVersionResource) ([]*unstructured.Unstructured, error) {
	var bindings []kcp.ConsumerBinding
	for _, binding := range m.old.bindings {
		bindings = append(bindings, binding)
	}
	objects, err := m.listInstances(ctx, m.saved.Export, resource, bindings)
	slices.SortFunc(objects, func(a, b *unstructured.Unstructured) int {
		return strings.Compare(keyOf(m.saved.Export, a).String(), keyOf(m.saved.Export, b).String())
	})
	return objects, err
}

func keyOf(export v1alpha1.ExportKey, object metav1.Object) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Export: export, Cluster: logicalcluster.From(object), Namespace: object.GetNamespace(), Name: object.GetName()}
}

// checkAgentStopped blocks while the agent leads. One without leader election shows itself later, by putting a finalizer back.
func (m *agentRun) checkAgentStopped(ctx context.Context) error {
	held, err := items(m.host.objects.Resource(leases).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + agentLease + m.old.agent}))
	if err != nil {
		return fmt.Errorf("looking for api-syncagent's Lease: %w", err)
	}
	if age := youngest(held, "spec", "renewTime"); age < agentQuiet {
		m.blockers.add("api-syncagent was running %s ago, and could delete objects on the host. Stop it, and wait %s.", age.Round(time.Second), agentQuiet)
	}
	return nil
}
