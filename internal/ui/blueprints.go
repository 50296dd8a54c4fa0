package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/engine/variables"
	"go.opendefense.cloud/krop/pkg/kcp"
)

var (
	blueprintResource = v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions")
	revisionResource  = v1alpha1.GroupVersion.WithResource("graphrevisions")
)

// blueprintSummary is a row in the list of blueprints.
type blueprintSummary struct {
	Name      string      `json:"name"`
	Kind      string      `json:"kind"`
	Export    string      `json:"export,omitempty"`
	Marks     []mark      `json:"marks"`
	Revision  int64       `json:"revision,omitempty"`
	Instances int64       `json:"instances"`
	CreatedAt metav1.Time `json:"createdAt"`
}

type blueprintList struct {
	Blueprints []blueprintSummary `json:"blueprints"`
}

// blueprintDetails are what the page of one blueprint shows.
type blueprintDetails struct {
	Steps      []pipelineStep     `json:"steps,omitempty"`
	Blueprint  blueprintSummary   `json:"blueprint"`
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	Nodes      []blueprintNode    `json:"nodes"`
	Edges      []graph.Edge       `json:"edges"`
	Revisions  []revision         `json:"revisions"`

	NotReady *v1alpha1.NotReadyInstances `json:"notReady,omitempty"`
	Stages   []shownStage                `json:"stages,omitempty"`
}

// shownStage is a stage of the rollout.
type shownStage struct {
	v1alpha1.StageStatus
	Mark mark `json:"mark"`
}

// blueprintNode is a resource of a blueprint.
type blueprintNode struct {
	ID          string          `json:"id"`
	Plane       v1alpha1.Target `json:"plane"`
	Host        string          `json:"host,omitempty"`
	APIVersion  string          `json:"apiVersion"`
	Kind        string          `json:"kind"`
	Name        string          `json:"name,omitempty"`
	External    bool            `json:"external,omitempty"`
	Collection  bool            `json:"collection,omitempty"`
	Conditional bool            `json:"conditional,omitempty"`
	Produced    bool            `json:"produced,omitempty"`
	YAML        string          `json:"yaml"`
}

// pipelineStep is a step without its input, which may be long.
type pipelineStep struct {
	Name        string `json:"name"`
	Function    string `json:"function"`
	Conditional bool   `json:"conditional,omitempty"`
}

// revision is one of a blueprint, with the number of instances that follow it: nil if the user may not count them.
type revision struct {
	Revision  int64       `json:"revision"`
	CreatedAt metav1.Time `json:"createdAt"`
	Instances *int        `json:"instances,omitempty"`
}

// blueprints lists the blueprints of the workspace.
func (s *Server) blueprints(_ *http.Request, f *follower) (func(context.Context) (any, error), error) {
	followed := f.follow(nil, source{client: s.reader.Objects.Resource(blueprintResource)})
	knownPaths := kcp.ConsumerPaths{}
	return func(ctx context.Context) (any, error) {
		found, problem := followed.objects(ctx)
		out := blueprintList{Blueprints: []blueprintSummary{}}
		for _, object := range found {
			known, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
			if err != nil {
				return nil, err
			}
			summary := summarize(known)
			s.pathsOf(ctx, knownPaths, func() *v1alpha1.ResourceGraphDefinition { return known }).inMarks(summary.Marks)
			out.Blueprints = append(out.Blueprints, summary)
		}
		slices.SortFunc(out.Blueprints, func(a, b blueprintSummary) int { return cmp.Compare(a.Name, b.Name) })
		return out, problem
	}, nil
}

func summarize(blueprint *v1alpha1.ResourceGraphDefinition) blueprintSummary {
	out := blueprintSummary{
		Name: blueprint.Name, Export: blueprint.Status.ExportedAPI, Revision: blueprint.Status.Revision,
		Marks: blueprintMarks(blueprint), Instances: blueprint.Status.Instances, CreatedAt: blueprint.CreationTimestamp,
	}
	if blueprint.Spec.Schema != nil {
		out.Kind = blueprint.Spec.Schema.Kind
	}
	return out
}

// blueprint shows the resources of a blueprint, and how many instances follow each of its revisions.
func (s *Server) blueprint(r *http.Request, f *follower) (func(context.Context) (any, error), error) {
	name := r.URL.Query().Get("name")
	if name == "" {
		return nil, errors.New("the name of a blueprint is required")
	}
	blueprints := f.follow(nil, s.named(blueprintResource, name))
	revisions := f.follow(withoutGraph, source{client: s.reader.Objects.Resource(revisionResource)})
	var instances *followed
	knownPaths := kcp.ConsumerPaths{}
	return func(ctx context.Context) (any, error) {
		object, problem := onlyObject(ctx, blueprints, "blueprint", name)
		if object == nil {
			return nil, problem
		}
		blueprint, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
		if err != nil {
			return nil, err
		}
		out, err := draw(blueprint)
		if err != nil {
			return nil, err
		}
		paths := s.pathsOf(ctx, knownPaths, func() *v1alpha1.ResourceGraphDefinition { return blueprint })
		paths.inMarks(out.Blueprint.Marks)
		paths.inConditions(out.Conditions)
		paths.inNotReady(out.NotReady)
		if instances == nil && blueprint.Status.ExportedAPI != "" {
			if instances, err = s.followConsumers(f, blueprint); err != nil {
				return nil, err
			}
		}
		stored, err := revisions.objects(ctx)
		counts := count(ctx, instances)
		if counts == nil && blueprint.Status.Instances == 0 { // without a binding, kcp has no list to ask for
			counts = map[int64]int{}
		}
		out.Revisions = describeRevisions(name, stored, counts)
		return out, cmp.Or(problem, err)
	}, nil
}

// withoutGraph takes off what a list of revisions doesn't show.
func withoutGraph(revision *unstructured.Unstructured) {
	unstructured.RemoveNestedField(revision.Object, "spec", "graph")
	unstructured.RemoveNestedField(revision.Object, "spec", "kinds")
}

// draw makes the graph of a blueprint from its spec.
func draw(blueprint *v1alpha1.ResourceGraphDefinition) (*blueprintDetails, error) {
	g, err := graph.OfBlueprint(blueprint, kro.Reads(variables.Expanded(&blueprint.Spec).Resources))
	if err != nil {
		return nil, err
	}
	out := &blueprintDetails{
		Blueprint: summarize(blueprint), Conditions: g.Conditions, Nodes: []blueprintNode{}, Edges: g.Edges, NotReady: blueprint.Status.NotReady,
	}
	for i, resource := range blueprint.Spec.Resources {
		text, err := yaml.Marshal(resource)
		if err != nil {
			return nil, fmt.Errorf("resource %s: %w", resource.ID, err)
		}
		node := g.Nodes[i]
		out.Nodes = append(out.Nodes, blueprintNode{
			ID: node.ID, Plane: node.Plane, Host: node.Host, APIVersion: node.APIVersion, Kind: node.Kind, Name: node.Name, External: node.External,
			Collection: len(resource.ForEach) > 0, Conditional: len(resource.IncludeWhen) > 0, Produced: resource.Produced != nil, YAML: string(text),
		})
	}
	if rollout := blueprint.Status.Rollout; rollout != nil {
		for _, stage := range rollout.Stages {
			out.Stages = append(out.Stages, shownStage{StageStatus: stage, Mark: stageMark(stage.State)})
		}
	}
	if pipeline := blueprint.Spec.Pipeline; pipeline != nil {
		for _, step := range pipeline.Steps {
			out.Steps = append(out.Steps, pipelineStep{Name: step.Name, Function: step.Function, Conditional: len(step.IncludeWhen) > 0})
		}
	}
	return out, nil
}

// followConsumers follows the instances in all workspaces that have bound the blueprint's export.
func (s *Server) followConsumers(f *follower, blueprint *v1alpha1.ResourceGraphDefinition) (*followed, error) {
	instances, err := kcp.InstancesOf(s.rest, blueprint)
	if err != nil {
		return nil, err
	}
	return f.follow(onlyRevision, source{client: instances}), nil
}

// onlyRevision keeps what is counted. Instances of several workspaces may have one name, so that it gets the workspace in front.
func onlyRevision(instance *unstructured.Unstructured) {
	instance.SetName(logicalcluster.From(instance).String() + "/" + instance.GetName())
	revision := engine.RevisionOf(instance)
	unstructured.RemoveNestedField(instance.Object, "spec")
	instance.Object["status"] = map[string]any{"composition": map[string]any{"graphRevision": revision}}
}

// count returns how many instances follow each revision, and nil if the user may not know.
func count(ctx context.Context, instances *followed) map[int64]int {
	if instances == nil {
		return nil
	}
	found, err := instances.objects(ctx)
	if err != nil {
		return nil
	}
	out := map[int64]int{}
	for _, instance := range found {
		out[engine.RevisionOf(instance)]++
	}
	return out
}

// describeRevisions has the newest first.
func describeRevisions(blueprint string, stored []*unstructured.Unstructured, instances map[int64]int) []revision {
	out := []revision{}
	for _, object := range stored {
		known, err := v1alpha1.Decode[v1alpha1.GraphRevision](object)
		if err != nil || known.Spec.Blueprint != blueprint {
			continue
		}
		described := revision{Revision: known.Spec.Revision, CreatedAt: known.CreationTimestamp}
		if instances != nil {
			number := instances[known.Spec.Revision]
			described.Instances = &number
		}
		out = append(out, described)
	}
	slices.SortFunc(out, func(a, b revision) int { return cmp.Compare(b.Revision, a.Revision) })
	return out
}
