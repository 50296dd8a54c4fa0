package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// fitting finds out what an instance would make of the objects of one order.
type fitting struct {
	*agentSurvey
	*order
	of *offer
	// instance has its defaults.
	instance *unstructured.Unstructured
	main     *hostObject
}

// fit fills in the order.
func (s *agentSurvey) fit(ctx context.Context, of *offer, o *order) error {
	f := &fitting{agentSurvey: s, order: o, of: of}
	if err := f.makeInstance(ctx); err != nil {
		return err
	}
	f.findCopies()
	_, hasStatus := o.Object.Object["status"]
	switch running := s.running[o.Key.String()]; {
	case len(running) > 1:
		return blocked("Both %s and %s on the host are marked as its object. Remove the label %s from the wrong one.", running[0], running[1], agentCluster)
	case len(running) == 0 && hasStatus:
		return blocked("It has a status, but the host has no %s for it. Check --host-kubeconfig, or have the object deleted.", of.main().GVK.Kind)
	case len(running) == 0:
		s.changes.add("%s has no object on the host. krop will create one.", o)
		return nil
	case running[0].live.GetDeletionTimestamp() != nil:
		return blocked("Its %s is being deleted. Let api-syncagent finish that.", running[0])
	default:
		f.main = running[0]
		return f.handOver(ctx)
	}
}

func (f *fitting) makeInstance(ctx context.Context) error {
	f.Instance = successorOf(f.Object)
	f.Instance.SetGroupVersionKind(f.of.served.GVK())
	if len(f.of.Schema.From.Spec) > 0 && f.Instance.Object["spec"] == nil { // the top-level fields of such a kind are the instance's spec
		spec := maps.Clone(f.Instance.Object)
		maps.DeleteFunc(spec, func(name string, _ any) bool {
			return slices.Contains([]string{"apiVersion", "kind", "metadata"}, name)
		})
		maps.DeleteFunc(f.Instance.Object, func(name string, _ any) bool { return spec[name] != nil })
		f.Instance.Object["spec"] = spec
	}
	unknown, err := f.of.served.Prepare(f.Instance)
	if err != nil {
		return err
	}
	if len(unknown) > 0 {
		f.changes.add("%s loses fields that blueprint %s lacks. They keep their values on the host: %s.", f.order, f.of.Blueprint, listed(unknown))
	}
	if len(f.Object.GetOwnerReferences()) > 0 {
		f.changes.add("%s loses its owner references.", f.order)
	}
	f.instance = f.Instance.DeepCopy()
	if errs := f.of.served.Normalize(ctx, f.instance, nil); len(errs) > 0 {
		return blocked("The schema of blueprint %s rejects it: %v", f.of.Blueprint, errs.ToAggregate())
	}
	f.instance.SetUID(f.Object.GetUID())
	f.instance.SetCreationTimestamp(f.Object.GetCreationTimestamp())
	f.instance.SetGeneration(1)
	return nil
}

// findCopies keeps those that the blueprint may write. The consumer can edit the annotations, but they only lead into its own workspace.
func (f *fitting) findCopies() {
	annotations := f.Object.GetAnnotations()
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		var copied struct{ APIVersion, Kind, Namespace, Name string }
		if !strings.HasPrefix(key, agentRelated) || json.Unmarshal([]byte(annotations[key]), &copied) != nil {
			continue
		}
		if len(validation.IsDNS1123Subdomain(copied.Name))+len(validation.IsDNS1123Label(copied.Namespace)) > 0 {
			continue
		}
		i := slices.IndexFunc(f.of.Nodes, func(node engine.Node) bool {
			return node.Target == v1alpha1.TargetConsumer && !node.External && node.GVK.GroupVersion().String() == copied.APIVersion && node.GVK.Kind == copied.Kind
		})
		if i < 0 {
			f.changes.add("%s: its %s %s stays, and is no longer updated, since the blueprint has no copy of that kind.", f.order, copied.Kind, copied.Name)
			continue
		}
		f.Copies = append(f.Copies, location{v1alpha1.TargetConsumer, f.of.Nodes[i].GVR, copied.Namespace, copied.Name})
	}
}

func (f *fitting) handOver(ctx context.Context) error {
	if engine.IsIsolatedNamespace(f.main.Namespace) || engine.Marked(f.main.live) {
		return blocked("%s belongs to an instance of krop already.", f.main)
	}
	host, err := f.of.hostOf(f.instance, f.Key.Cluster)
	if err != nil {
		return err
	}
	f.Main, f.Handed = f.of.Schema.From.Resource, map[string]*original{}
	main := composite.HandedObject{
		APIVersion: f.main.live.GetAPIVersion(), Kind: f.main.Kind, Resource: f.main.Resource.Resource,
		Namespace: f.main.Namespace, Name: f.main.Name, UID: f.main.Metadata.UID,
	}
	// Only the operator's object counts: once that is gone, an instance of this name is a new order.
	f.Handover = &composite.Handover{
		Instance: f.Key.String(), Host: host, Objects: map[string]composite.HandedObject{f.Main: main},
		Composite: v1alpha1.CompositeIdentity{Name: f.main.Name, Namespace: f.main.Namespace, UID: f.main.Metadata.UID, Children: &map[string]string{}},
	}
	f.hand(f.Main, f.main)
	if err := cmp.Or(f.checkChosenReads(), f.keepReferredNames(ctx)); err != nil {
		return err
	}
	plan, live, err := f.plan(ctx)
	if err != nil {
		return err
	}
	for i := range plan.Nodes {
		if err := f.compare(plan, &plan.Nodes[i], live); err != nil {
			return err
		}
	}
	return nil
}

func (f *fitting) hand(id string, object *hostObject) {
	f.Handed[id], (*f.Handover.Composite.Children)[id], f.given[object.key()] = object.original, object.Name, f.order
}

func (f *fitting) sharesNamespace() bool {
	return f.main.Namespace != "" && len(f.tenants[f.main.Namespace]) > 1
}

// checkChosenReads keeps a consumer from reading the objects of others by their names.
func (f *fitting) checkChosenReads() error {
	ownNames := strings.NewReplacer("${"+f.Main+".metadata.name}", "", "${schema.metadata.name}", "", "${uniqueName}", "")
	for _, r := range f.of.resources {
		node := f.of.node(r.ID)
		if r.ExternalRef == nil || node == nil || !node.Isolated || !f.sharesNamespace() {
			continue
		}
		if node.Selects || strings.Contains(ownNames.Replace(r.ExternalRef.Metadata.Name), "${") {
			return f.refuseChosen(node)
		}
	}
	return nil
}

func (f *fitting) refuseChosen(node *engine.Node) error {
	return blocked("Several consumers share its namespace %s on the host, and choose the name of the %s of resource %q. One could get another's. "+
		"Import blueprint %s again, without the flag or the related entry for it.", f.main.Namespace, node.GVK.Kind, node.ID, f.of.Blueprint)
}

// node is nil if the program has none of this id.
func (o *offer) node(id string) *engine.Node {
	if i := slices.IndexFunc(o.Nodes, func(node engine.Node) bool { return string(node.ID) == id }); i >= 0 {
		return &o.Nodes[i]
	}
	return nil
}

// nameOfSibling matches the expression with which a template refers to another child.
var nameOfSibling = regexp.MustCompile(`^\$\{(\w+)\.\??metadata\.\??name\}$`)

// keepReferredNames gives the copies the names under which the operator's object refers to them now. Another name could restart Pods.
func (f *fitting) keepReferredNames(ctx context.Context) error {
	var template map[string]any
	main := f.of.resources[slices.IndexFunc(f.of.resources, func(r v1alpha1.Resource) bool { return r.ID == f.Main })]
	if err := json.Unmarshal(main.Template.Raw, &template); err != nil {
		return err
	}
	delete(template, "metadata")
	referred := referredNames(template, f.main.live.Object)
	for _, id := range slices.Sorted(maps.Keys(referred)) {
		node := f.of.node(id)
		if node == nil || !f.of.isCopy(node) {
			continue
		}
		if f.sharesNamespace() {
			return f.refuseChosen(node)
		}
		at := location{v1alpha1.TargetHost, node.GVR, f.main.Namespace, referred[id]}
		found, err := f.host.find(ctx, node.GVK, at.Namespace, at.Name)
		if err != nil {
			return err
		}
		// A copy belongs to one instance. The others get their own, which shows as a change of their references.
		if f.given[at.key()] == nil && (found == nil || f.isFree(found)) {
			(*f.Handover.Composite.Children)[id], f.given[at.key()] = at.Name, f.order
		}
	}
	return nil
}

// referredNames has the values that an object has where its template names a resource, by the id of that.
func referredNames(template, live map[string]any) map[string]string {
	names := map[string]string{}
	for key, value := range template {
		text, _ := value.(string)
		present, _ := live[key].(string)
		if match := nameOfSibling.FindStringSubmatch(text); match != nil && present != "" {
			names[match[1]] = present
		}
		below, _ := value.(map[string]any)
		if liveBelow, isObject := live[key].(map[string]any); isObject {
			maps.Copy(names, referredNames(below, liveBelow))
		}
	}
	return names
}

// isCopy says whether a node writes one object to the host that it has read in the consumer's workspace.
func (o *offer) isCopy(node *engine.Node) bool {
	return node.Isolated && !node.External && !node.Collection && slices.ContainsFunc(node.DependsOn, func(id v1alpha1.NodeID) bool {
		source := o.node(string(id))
		return source.External && source.Target == v1alpha1.TargetConsumer && source.GVK == node.GVK
	})
}

func (f *fitting) isFree(object *hostObject) bool {
	return !engine.Marked(object.live) && checkNotOthers(object.live, f.Key) == nil
}

// compare hands over the copies that exist, and reports what the first pass would change on the host.
func (f *fitting) compare(plan *engine.Plan, node *engine.NodePlan, live engine.Observed) error {
	id := string(node.ID)
	switch {
	case node.Err != nil:
		return blocked("Blueprint %s fails for it: %v", f.of.Blueprint, node.Err)
	case id == f.Main && node.Waiting != nil && len(node.Children) == 0:
		return blocked("Its instance could not take %s yet: %s.", f.main, plan.Explain(node.Waiting))
	case id == f.Main && (len(node.Children) != 1 || node.Children[0].Key != f.main.key()):
		return blocked("Blueprint %s would not write %s. Its resource %q needs isolated namespaces, and no namespace of its own.", f.of.Blueprint, f.main, id)
	}
	for _, child := range node.Children {
		if live[child.Key] == nil {
			continue
		}
		found := &hostObject{originalOf(node.GVR, live[child.Key]), live[child.Key]}
		isOthers := cmp.Or(f.given[child.Key], f.order) != f.order
		if id != f.Main && (!f.of.isCopy(node.Node) || !f.isFree(found) || isOthers) {
			return blocked("%s on the host has the name of its resource %q.", found, id)
		}
		f.hand(id, found)
		if paths := changedFields(engine.WithData(child.Object).Object, found.live.Object); len(paths) > 0 {
			f.changes.add("%s: krop will change %s of %s. Its operator may restart Pods.", f.order, listed(paths), found)
		}
	}
	return nil
}
