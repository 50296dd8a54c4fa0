package ui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// details are what the page shows of one object.
type details struct {
	YAML       string             `json:"yaml,omitempty"`
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	Events     []event            `json:"events,omitempty"`
	Members    []graph.Node       `json:"members,omitempty"`
	Note       string             `json:"note,omitempty"`
}

type event struct {
	Type     string      `json:"type"`
	Reason   string      `json:"reason"`
	Message  string      `json:"message"`
	Count    int32       `json:"count,omitempty"`
	LastSeen metav1.Time `json:"lastSeen"`
}

// object shows a node of an instance's graph, or the instance itself if no node is named.
func (s *Server) object(r *http.Request, f *follower) (func(context.Context) (any, error), error) {
	current, of, err := s.followInstance(r, f)
	if err != nil {
		return nil, err
	}
	id := r.URL.Query().Get("node")
	var child *objectFollower
	return func(ctx context.Context) (any, error) {
		instance, problem := current(ctx)
		if instance == nil {
			return nil, problem
		}
		wanted, err := nodeOf(instance, of.Resource, id)
		if err != nil {
			return nil, err
		}
		if out := withoutObject(instance, wanted); out != nil {
			return out, problem
		}
		if child == nil || !child.is(wanted) {
			child = s.followObject(f, wanted)
		}
		return child.details(ctx)
	}, nil
}

// nodeOf finds a node in the graph of an instance. Without an id it is the instance itself.
func nodeOf(instance *unstructured.Unstructured, resource, id string) (graph.Node, error) {
	drawn, err := graph.Of(instance, graph.Options{Resource: resource})
	if err != nil {
		return graph.Node{}, err
	}
	if of := drawn.Instance; id == "" {
		return graph.Node{
			Plane: v1alpha1.TargetConsumer, APIVersion: of.APIVersion, Kind: of.Kind, Resource: of.Resource, Namespace: of.Namespace, Name: of.Name,
		}, nil
	}
	i := slices.IndexFunc(drawn.Nodes, func(node graph.Node) bool { return node.ID == id })
	if i < 0 {
		return graph.Node{}, fmt.Errorf("%s no longer has %s", instance.GetName(), id)
	}
	return drawn.Nodes[i], nil
}

// withoutObject is what there is to say of nodes that stand for no object that the user can read. It is nil for others.
func withoutObject(instance *unstructured.Unstructured, node graph.Node) *details {
	switch {
	case node.Collection != nil && !node.External:
		return &details{Members: members(instance, node)}
	case node.Plane == v1alpha1.TargetProvider:
		return &details{Note: "This object is in the provider's workspace. Your kubeconfig does not lead there."}
	case node.Plane == v1alpha1.TargetHost:
		return &details{Note: "This object is on the host cluster. Your kubeconfig does not lead there."}
	case node.Name == "" || node.Resource == "":
		return &details{}
	default:
		return nil
	}
}

// members are the children that a folded node stands for.
func members(instance *unstructured.Unstructured, of graph.Node) []graph.Node {
	drawn, err := graph.Of(instance, graph.Options{Unfolded: true})
	if err != nil {
		return nil // the folded graph could be drawn
	}
	return slices.DeleteFunc(drawn.Nodes, func(node graph.Node) bool { return node.ResourceID != of.ResourceID })
}

// objectFollower follows an object of the user's workspace and its events.
type objectFollower struct {
	node           graph.Node
	object, events *followed
}

func (o *objectFollower) is(node graph.Node) bool {
	return o.node.APIVersion == node.APIVersion && o.node.Resource == node.Resource && o.node.Namespace == node.Namespace && o.node.Name == node.Name
}

func (s *Server) followObject(f *follower, node graph.Node) *objectFollower {
	gv, _ := schema.ParseGroupVersion(node.APIVersion) // the server has checked it
	objects := s.reader.Objects.Resource(gv.WithResource(node.Resource)).Namespace(node.Namespace)
	// Events of objects without a namespace are in the default one.
	events := s.reader.Objects.Resource(corev1.SchemeGroupVersion.WithResource("events")).Namespace(cmp.Or(node.Namespace, metav1.NamespaceDefault))
	ofObject := fields.Set{"involvedObject.name": node.Name, "involvedObject.kind": node.Kind}.String()
	return &objectFollower{
		node: node, object: f.follow(redact, source{client: objects, name: node.Name}), events: f.follow(nil, source{client: events, fields: ofObject}),
	}
}

func (o *objectFollower) details(ctx context.Context) (any, error) {
	found, err := onlyObject(ctx, o.object, o.node.Resource, o.node.Name)
	if found == nil {
		return nil, err
	}
	text, yamlErr := yaml.Marshal(found.Object)
	if yamlErr != nil {
		return nil, yamlErr
	}
	conditions, _ := engine.StatusConditions(found) // those of other controllers may have another form
	return details{YAML: string(text), Conditions: conditions, Events: o.recentEvents(ctx)}, err
}

// recentEvents has the newest first. It is empty if the user may not read events.
func (o *objectFollower) recentEvents(ctx context.Context) []event {
	found, _ := o.events.objects(ctx)
	out := make([]event, 0, len(found))
	for _, each := range found {
		var known corev1.Event
		if runtime.DefaultUnstructuredConverter.FromUnstructured(each.Object, &known) != nil {
			continue
		}
		seen := known.LastTimestamp
		if seen.IsZero() {
			seen = metav1.Time{Time: cmp.Or(known.EventTime.Time, known.CreationTimestamp.Time)}
		}
		out = append(out, event{known.Type, known.Reason, known.Message, known.Count, seen})
	}
	slices.SortFunc(out, func(a, b event) int { return b.LastSeen.Compare(a.LastSeen.Time) })
	return out
}

// hidden stands for the value of a Secret.
const hidden = "(hidden)"

// redact takes off the values of Secrets, also where kubectl apply has kept a copy.
func redact(object *unstructured.Unstructured) {
	annotations := object.GetAnnotations()
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	object.SetAnnotations(annotations)
	if object.GetKind() != "Secret" || object.GetAPIVersion() != "v1" {
		return
	}
	for _, field := range []string{"data", "stringData"} {
		values, _, _ := unstructured.NestedMap(object.Object, field)
		for key := range values {
			_ = unstructured.SetNestedField(object.Object, hidden, field, key) // fails only below something that is no map
		}
	}
}
