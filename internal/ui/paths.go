package ui

import (
	"context"
	"maps"
	"regexp"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// workspacePaths names consumers by their paths, where the user may read these. It serves one read of a view.
type workspacePaths struct {
	// known lasts as long as the view, so that it asks once for each workspace.
	known kcp.ConsumerPaths
	// load adds the present consumers to known, and does so at most once.
	load func()
}

// pathsOf is for the consumers of a blueprint. find is only called for an unknown workspace, and may return nil.
func (s *Server) pathsOf(ctx context.Context, known kcp.ConsumerPaths, find func() *v1alpha1.ResourceGraphDefinition) workspacePaths {
	return workspacePaths{known: known, load: sync.OnceFunc(func() {
		if blueprint := find(); blueprint != nil && blueprint.Status.ExportedAPI != "" {
			maps.Copy(known, kcp.ConsumerPathsOf(ctx, s.rest, blueprint))
		}
	})}
}

// pathsOfOperation is for the consumers whose instances an operation runs for.
func (s *Server) pathsOfOperation(ctx context.Context, known kcp.ConsumerPaths, name string) workspacePaths {
	return s.pathsOf(ctx, known, func() *v1alpha1.ResourceGraphDefinition {
		_, blueprint := s.targetOf(ctx, name)
		return blueprint
	})
}

// targetOf says which instances an operation is for. The blueprint is nil if there is none, or if either can't be read.
func (s *Server) targetOf(ctx context.Context, name string) (*metav1.LabelSelector, *v1alpha1.ResourceGraphDefinition) {
	operation := readable[v1alpha1.Operation](ctx, s.named(operationResource, name))
	if operation == nil || operation.Spec.For == nil {
		return nil, nil
	}
	return operation.Spec.For.Selector, readable[v1alpha1.ResourceGraphDefinition](ctx, s.named(blueprintResource, operation.Spec.For.Blueprint))
}

// readable is nil if the object can't be read.
func readable[T any](ctx context.Context, named source) *T {
	object, err := named.client.Get(ctx, named.name, metav1.GetOptions{})
	if err != nil {
		return nil
	}
	decoded, err := v1alpha1.Decode[T](object)
	if err != nil {
		return nil
	}
	return decoded
}

// of is a workspace's path, or else its id.
func (p workspacePaths) of(id string) string {
	cluster := logicalcluster.Name(id)
	if _, isKnown := p.known[cluster]; !isKnown && id != "" {
		p.load()
		p.known[cluster] = p.known.Of(cluster)
	}
	return p.known[cluster].String()
}

var (
	// word includes dashes, dots and colons within it, so that the name of a namespace or a host that has an id in it stays as it is.
	word = regexp.MustCompile(`[\w-]+([.:][\w-]+)*`)
	// clusterID is the form of the ids that kcp makes.
	clusterID = regexp.MustCompile(`^[a-z0-9]{16}$`)
)

// in replaces the ids in a text.
func (p workspacePaths) in(text string) string {
	return word.ReplaceAllStringFunc(text, func(found string) string {
		if clusterID.MatchString(found) {
			return p.of(found)
		}
		return found
	})
}

func (p workspacePaths) inConditions(conditions []metav1.Condition) {
	for i := range conditions {
		conditions[i].Message = p.in(conditions[i].Message)
	}
}

func (p workspacePaths) inMarks(marks []mark) {
	for i := range marks {
		marks[i].Message = p.in(marks[i].Message)
	}
}

func (p workspacePaths) inRun(run *runSummary) {
	run.Message = p.in(run.Message)
	if run.Subject != nil {
		p.inObject(run.Subject)
	}
}

// inObject keeps the path that a run has stored, which outlasts the workspace's bindings and needs no right to read them.
func (p workspacePaths) inObject(object *v1alpha1.RunObject) {
	if object.Workspace == "" {
		object.Workspace = p.of(object.Cluster)
	}
}

func (p workspacePaths) inNotReady(notReady *v1alpha1.NotReadyInstances) {
	if notReady == nil {
		return
	}
	for i := range notReady.Instances {
		notReady.Instances[i].Workspace = p.of(notReady.Instances[i].Workspace)
	}
}
