package agent

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// sweep deletes the sent Secrets and ConfigMaps of one Connection whose sources are gone. It polls, since a namespace takes its
// instances, its Binding and the right to watch along.
type sweep struct {
	*controller
	connection string
	// forbidden are the copies that the agent may not delete. It tries again when the bindings send other names than related.
	forbidden sets.Set[types.UID]
	related   sets.Set[api.RelatedResource]
	// keptFor has Sent.KeptFor of the last round's copies.
	keptFor map[types.UID]string
}

func (c *controller) startSweeps(ctx context.Context) {
	var names []string
	for _, connection := range c.directory.allConnections() {
		names = append(names, connection.Name)
	}
	c.sweeps.Set(ctx, names, func(ctx context.Context, name string) {
		s := &sweep{controller: c, connection: name, forbidden: sets.New[types.UID]()}
		for concurrent.Sleep(ctx, checkInterval) == nil {
			if err := s.round(ctx); err != nil && ctx.Err() == nil {
				klog.FromContext(ctx).V(1).Info("sent objects stay in the workspace for now", "connection", name, "err", err)
			}
		}
	})
}

func (s *sweep) round(ctx context.Context) error {
	workspace, _ := s.connections.workspaceOf(s.connection)
	kinds, isComplete := s.kinds(workspace)
	if workspace == nil || !isComplete {
		return nil
	}
	s.readBindings()
	var errs []error
	keptFor := map[types.UID]string{}
	for _, resource := range instance.Copied {
		copies, err := s.copiesByName(ctx, workspace, resource)
		errs = append(errs, err)
		for name, named := range copies {
			present := s.namespacesWith(ctx, resource, name)
			for _, copied := range named {
				key, isMapped := s.cluster.Mapper.ToCluster(resource.GroupResource(), keyOf(copied))
				if key.Name = name; isMapped && !present.Has(key.Namespace) {
					sent := &instance.Sent{
						Cluster: s.cluster, Workspace: workspace.objects, Kinds: kinds, Resource: resource, Source: key, Copy: copied, KeptFor: s.keptFor[copied.GetUID()],
					}
					errs = append(errs, s.dropIfObsolete(ctx, sent))
					keptFor[copied.GetUID()] = sent.KeptFor
				}
			}
		}
	}
	s.keptFor = keptFor
	return errors.Join(errs...)
}

// kinds returns the Connection's namespaced APIs that the workspace serves.
func (s *sweep) kinds(workspace *client) (kinds []*instance.Kind, isComplete bool) {
	for _, name := range s.directory.managedAPIs() {
		state, running := s.states.get(name), s.sessions.connected(name)
		switch {
		case s.directory.routeOf(name).connection != s.connection, state.isClusterScoped, state.problem.Reason == api.ReasonNotServed:
		case running == nil || running.key.workspace != workspace:
			return nil, false
		default:
			kinds = append(kinds, running.kind)
		}
	}
	return kinds, len(kinds) > 0
}

func (s *sweep) readBindings() {
	related := sets.New[api.RelatedResource]()
	for _, binding := range s.directory.allBindings() {
		if binding.Spec.ConnectionRef.Name == s.connection {
			related.Insert(binding.Spec.RelatedResources...)
		}
	}
	if !related.Equal(s.related) {
		s.related = related
		s.forbidden.Clear()
	}
}

func withName(name string) string {
	return fields.OneTermEqualSelector(metav1.ObjectNameField, name).String()
}

// copiesByName also finds the copies of an older agent, which have no label. With an error, some are missing.
func (s *sweep) copiesByName(ctx context.Context, workspace *client, resource schema.GroupVersionResource) (map[string][]metav1.Object, error) {
	found := map[string][]metav1.Object{}
	from := source{client: workspace, resource: resource, labels: api.LabelSent, listed: func(object metav1.Object) {
		if s.cluster.Owns(object) && object.GetDeletionTimestamp() == nil && !s.forbidden.Has(object.GetUID()) {
			found[object.GetName()] = append(found[object.GetName()], object)
		}
	}}
	_, err := from.list(ctx)
	for related := range s.related {
		if err == nil && related.Resource == resource.Resource {
			from.labels, from.fields = "!"+api.LabelSent, withName(related.Name)
			_, err = from.list(ctx)
		}
	}
	return found, err
}

// namespacesWith spares reads for each namespace. It proves no absence.
func (s *sweep) namespacesWith(ctx context.Context, resource schema.GroupVersionResource, name string) sets.Set[string] {
	found := sets.New[string]()
	from := source{client: s.local, resource: resource, fields: withName(name), listed: func(object metav1.Object) { found.Insert(object.GetNamespace()) }}
	_, _ = from.list(ctx) // forbidden without a ClusterBinding
	return found
}

func (s *sweep) dropIfObsolete(ctx context.Context, sent *instance.Sent) error {
	if isObsolete, err := sent.IsObsolete(ctx); !isObsolete {
		return err
	}
	err := sent.Drop(ctx)
	if apierrors.IsForbidden(err) {
		s.forbidden.Insert(sent.Copy.GetUID())
	}
	return err
}
