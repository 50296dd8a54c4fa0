package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// agentSurvey is what one survey has found on the host.
type agentSurvey struct {
	*agentRun
	// running are the operators' objects, by the keys of the instances that are to get them.
	running map[string][]*hostObject
	// tenants are the consumers that have objects in each namespace.
	tenants map[string]sets.Set[logicalcluster.Name]
	// given has the order that gets each copy.
	given map[v1alpha1.ObjectKey]*order
	// unfit are the exports whose blueprints have a blocker of their own.
	unfit sets.Set[string]
}

// survey takes in the consumers' objects as they are now, and finds what is in the way. It writes nothing.
func (m *agentRun) survey(ctx context.Context) error {
	if m.saved.has(phaseUndoing) {
		m.blockers.add("The objects are on their way back to api-syncagent. Finish that with --undo.")
		return nil
	}
	s := &agentSurvey{m, map[string][]*hostObject{}, map[string]sets.Set[logicalcluster.Name]{}, map[v1alpha1.ObjectKey]*order{}, sets.New[string]()}
	if err := s.readOffers(ctx); err != nil {
		return err
	}
	for _, kind := range m.old.kinds {
		if s.unfit.Has(kind.String()) {
			continue
		}
		if err := s.surveyKind(ctx, kind); err != nil {
			return fmt.Errorf("%s: %w", kind.GroupResource, err)
		}
	}
	if slices.ContainsFunc(m.saved.Orders, func(o *order) bool { return isPlanned(o) && o.Main != "" && o.Handed[o.Main].Namespace != "" }) {
		m.notes.add("Moved objects stay in their namespaces on the host. New orders get isolated namespaces, and so cannot refer to them.")
	}
	if err := s.reviewSaved(ctx); err != nil || len(m.old.bindings) == 0 {
		return err
	}
	return errors.Join(m.checkShardsSeen(ctx, m.saved.Export), m.checkAgentStopped(ctx))
}

// readOffers reads the blueprints that serve the kinds of the export and of the file, and lists their objects on the host.
func (s *agentSurvey) readOffers(ctx context.Context) error {
	names := sets.New[string]()
	for _, kind := range s.old.kinds {
		names.Insert(kind.String())
	}
	for _, o := range s.saved.Orders {
		names.Insert(o.Key.Export.Name)
		o.workspace = s.saved.nameOf(o.Key.Cluster)
	}
	if err := s.readBlueprints(ctx); err != nil {
		return err
	}
	for i := range s.published {
		published := &s.published[i]
		if name := published.Status.ExportedAPI; !names.Has(name) || (v1alpha1.ExportKey{Cluster: s.cluster, Name: name}) == s.saved.Export {
			continue
		}
		of, err := s.offerOf(ctx, published)
		if err == nil {
			err = s.listRunning(ctx, of)
		}
		if err != nil {
			s.unfit.Insert(published.Status.ExportedAPI)
		}
		if err := s.noteObstacle("Blueprint "+published.Name, err); err != nil {
			return err
		}
	}
	return nil
}

func (m *agentRun) noteObstacle(about string, err error) error {
	if found, is := errors.AsType[obstacle](err); is {
		m.blockers.add("%s: %s", about, found)
		return nil
	}
	return err
}

// main is the resource of the operator's object; nil if the blueprint cannot take one over.
func (o *offer) main() *engine.Node {
	if o.Pipeline != nil || o.Schema.From == nil {
		return nil
	}
	i := slices.IndexFunc(o.Nodes, func(node engine.Node) bool {
		return string(node.ID) == o.Schema.From.Resource && node.Target == v1alpha1.TargetHost
	})
	if i < 0 {
		return nil
	}
	return &o.Nodes[i]
}

// listRunning also finds the objects that an earlier run has released, so that no object depends on the file.
func (s *agentSurvey) listRunning(ctx context.Context, of *offer) error {
	main := of.main()
	if main == nil {
		return blocked("It needs schema.from for a resource on the host, and no pipeline. Make it with krop import.")
	}
	objects, err := items(s.host.objects.Resource(main.GVR).List(ctx, metav1.ListOptions{}))
	for _, object := range objects {
		labels, marks := object.GetLabels(), object.GetAnnotations()
		key := cmp.Or(marks[v1alpha1.AnnotationInstance], marks[v1alpha1.AnnotationReleasedBy])
		consumer := logicalcluster.Name(cmp.Or(labels[agentCluster], labels[v1alpha1.LabelConsumerCluster], v1alpha1.ParseInstanceKey(key).Cluster.String()))
		if consumer == "" {
			continue
		}
		s.tenants[object.GetNamespace()] = s.tenants[object.GetNamespace()].Union(sets.New(consumer))
		if key == "" && cmp.Or(labels[agentName], s.old.agent) == s.old.agent {
			key = v1alpha1.InstanceKey{Export: of.Export, Cluster: consumer, Namespace: marks[agentNamespace], Name: marks[agentObjectName]}.String()
		}
		if strings.HasPrefix(key, of.Export.String()+"|") {
			s.running[key] = append(s.running[key], &hostObject{originalOf(main.GVR, object), object})
		}
	}
	return err
}

func (s *agentSurvey) surveyKind(ctx context.Context, kind oldKind) error {
	of, resource := s.offers[kind.String()], kind.WithVersion(kind.versions[0])
	if of != nil && slices.Contains(kind.versions, of.served.GVR().Version) {
		resource = of.served.GVR()
	}
	objects, err := s.listOld(ctx, resource)
	if err != nil {
		return err
	}
	if why := s.whyUnserved(kind, of); why != "" {
		list := &s.blockers // deleting a binding deletes the objects of all its kinds
		if len(objects) == 0 {
			list = &s.notes
		}
		list.add("%s", why)
		return nil
	}
	for _, object := range objects {
		o := &order{Key: keyOf(of.Export, object), Resource: resource, Object: object, present: object}
		o.workspace = s.saved.nameOf(o.Key.Cluster)
		if err := s.noteObstacle(o.String(), s.surveyOrder(ctx, of, o)); err != nil {
			return fmt.Errorf("%s: %w", o, err)
		}
	}
	return nil
}

func (s *agentSurvey) whyUnserved(kind oldKind, of *offer) string {
	switch {
	case of == nil && s.saved.Export == (v1alpha1.ExportKey{Cluster: s.cluster, Name: kind.String()}):
		return fmt.Sprintf("krop needs the name %s for its own APIExport. Publish the blueprint in another workspace, and run the command there with %s:%[1]s.",
			kind.GroupResource, s.path)
	case of == nil:
		return fmt.Sprintf("No published blueprint serves %s. Make one with krop import, from the CRD and its PublishedResource.", kind.GroupResource)
	case !slices.Contains(kind.versions, of.served.GVR().Version):
		return fmt.Sprintf("Blueprint %s serves the version %s, but consumers have %s.", of.Blueprint, of.served.GVR().Version, strings.Join(kind.versions, ", "))
	default:
		return ""
	}
}

// surveyOrder leaves a released order as it is, unless its consumer has changed it since.
func (s *agentSurvey) surveyOrder(ctx context.Context, of *offer, o *order) error {
	i := slices.IndexFunc(s.saved.Orders, func(known *order) bool { return known.Key == o.Key })
	if i >= 0 {
		known := s.saved.Orders[i]
		known.present = o.present
		if known.Phase == phaseReleased && known.Object.GetUID() == o.Object.GetUID() && known.Object.GetGeneration() == o.Object.GetGeneration() {
			return nil
		}
	}
	if o.Object.GetDeletionTimestamp() != nil {
		s.notes.add("%s is being deleted, perhaps only with its binding. It moves too: if it is no longer wanted, delete the instance afterwards.", o)
	}
	if err := s.fit(ctx, of, o); err != nil {
		return err
	}
	if i >= 0 {
		s.saved.Orders[i] = o
	} else {
		s.saved.Orders = append(s.saved.Orders, o)
	}
	return nil
}

// reviewSaved looks at the orders that only the file has now, and at the objects on the host that no order has.
func (s *agentSurvey) reviewSaved(ctx context.Context) error {
	var kept []*order
	for _, o := range s.saved.Orders {
		isWanted, err := s.isStillWanted(ctx, o)
		if err != nil {
			return fmt.Errorf("%s: %w", o, err)
		}
		if isWanted {
			kept = append(kept, o)
		}
		delete(s.running, o.Key.String())
	}
	s.saved.Orders = kept
	for _, key := range slices.Sorted(maps.Keys(s.running)) {
		for _, left := range s.running[key] {
			marks := left.live.GetAnnotations()
			switch {
			case engine.Marked(left.live), len(s.blockers) > 0:
			case marks[v1alpha1.AnnotationReleasedBy] != "":
				s.unsaved.add("%s in workspace %s, for %s", qualified(marks[agentNamespace], marks[agentObjectName]), s.saved.nameOf(logicalcluster.Name(v1alpha1.ParseInstanceKey(key).Cluster.String())), left)
			default:
				s.notes.add("%s on the host stays as it is: no consumer's object was found for it.", left)
			}
		}
	}
	return nil
}

func (s *agentSurvey) isStillWanted(ctx context.Context, o *order) (bool, error) {
	_, isBound := s.old.bindings[o.Key.Cluster]
	if o.present != nil || o.Phase == phaseArrived {
		return true, nil
	}
	if s.offers[o.Key.Export.Name] == nil && !s.unfit.Has(o.Key.Export.Name) {
		s.blockers.addOnce("No published blueprint serves " + o.Key.Export.Name + " any more. Apply it again.")
	}
	if o.Main == "" {
		return !isBound, nil
	}
	found, err := s.host.find(ctx, o.Handed[o.Main].gvk(), o.Handed[o.Main].Namespace, o.Handed[o.Main].Name)
	switch {
	case err != nil:
		return false, err
	case found == nil || found.live.GetDeletionTimestamp() != nil: // an instance would begin without its data
		s.changes.add("%s is given up, since its %s was deleted on the host.", o, o.Handed[o.Main])
		return false, nil
	case isBound:
		s.notes.add("%s was deleted in its workspace, and still runs on the host. It moves too: if it is no longer wanted, delete the instance afterwards.", o)
	}
	return true, nil
}

// successorOf is what users have written of a consumer's object. An owner may go with the old binding, and would take the instance along.
func successorOf(old *unstructured.Unstructured) *unstructured.Unstructured {
	object := creatable(old)
	object.SetOwnerReferences(nil)
	object.SetFinalizers(slices.DeleteFunc(object.GetFinalizers(), func(name string) bool {
		return name == agentFinalizer || name == metav1.FinalizerOrphanDependents || name == metav1.FinalizerDeleteDependents
	}))
	for key := range object.GetAnnotations() {
		if strings.HasPrefix(key, agentRelated) {
			removeAnnotation(object, key)
		}
	}
	return object
}
