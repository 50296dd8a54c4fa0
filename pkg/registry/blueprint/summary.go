package blueprint

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/engine/variables"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// maxExamples is how many instances an answer describes in full.
	maxExamples = 5
	// maxExampleChildren bounds the children of each: an instance may have thousands.
	maxExampleChildren = 50
)

// summary adds up what an edit does to instances. It keeps only the worst ones.
type summary struct {
	v1alpha1.BlueprintChanges
	resources  map[v1alpha1.ResourceChanges]int // without their count
	lost       map[string]*loss
	lostStatus sets.Set[string]
	examples   []example
}

type example struct {
	v1alpha1.InstanceChanges
	severity int
}

func newSummary(candidates []candidate) *summary {
	s := &summary{resources: map[v1alpha1.ResourceChanges]int{}, lost: map[string]*loss{}, lostStatus: sets.New[string]()}
	workspaces := sets.New[logicalcluster.Name]()
	for _, each := range candidates {
		workspaces.Insert(logicalcluster.From(each.instance))
	}
	s.Instances, s.Workspaces = len(candidates), len(workspaces)
	return s
}

func (s *summary) add(e effect) {
	for _, id := range e.lost {
		of := s.lost[id]
		if of == nil {
			of = &loss{example: describeInstance(e.instance), pipelineError: e.pipelineError, rename: e.renamed[id]}
			of.isRun = slices.Contains(resourcesOf(e.runs), id)
			s.lost[id] = of
		}
		if slices.ContainsFunc(e.data, func(row v1alpha1.ComposedResource) bool { return row.ID == id && row.DeletionPolicy.Keeps() }) {
			of.isReleased = true
		}
		if e.changes != nil {
			of.certain++
		} else {
			of.possible++
			if !e.examined {
				of.unexamined++
			}
			if of.outage == nil {
				of.outage = e.outage()
			}
		}
	}
	if !e.examined {
		return
	}
	s.Examined++
	shown := example{InstanceChanges: v1alpha1.InstanceChanges{
		Workspace: logicalcluster.From(e.instance).String(), Namespace: e.instance.GetNamespace(), Name: e.instance.GetName(), LostData: e.lost,
	}}
	if e.failure != nil {
		s.Failed++
		shown.Message, shown.severity = budget.Cut(e.failure.Error(), 1), severityFailed
		s.keep(shown)
		return
	}
	shown.Changes = *e.changes
	s.lostStatus.Insert(e.lostStatus...)
	for _, child := range e.changes.Children {
		s.resources[v1alpha1.ResourceChanges{ID: child.ID, Target: child.Target, Kind: child.Kind, Action: child.Action}]++
		shown.severity = max(shown.severity, severities[child.Action])
	}
	if len(e.lost) > 0 {
		shown.severity = severityLost
	}
	if shown.severity > 0 {
		s.Affected++
		s.keep(shown)
	}
}

// doubtOf says why nobody can tell now whether a resource loses data, and what to do; empty if trying again would not tell more. In an
// outage it doesn't advise the annotation, which would also allow what nobody has seen.
func (s *summary) doubtOf(id string) string {
	const during = " while a function or a plane does not answer; try again when it does: "
	switch of := s.lost[id]; {
	case of.certain > 0:
		return ""
	case of.outage != nil:
		return during + engine.Truncated(of.outage.Error())
	case s.Examined == 0:
		return during + "no answer came in time"
	case of.unexamined == of.possible:
		// In a large fleet the time is always too short, so the annotation may be the only way.
		return fmt.Sprintf(": %.0f seconds were too short to look at %d of %s, and the others keep it. If a function or a plane was slow, try again. "+
			"If there are too many instances, add %q to the blueprint's annotation %s, which lets krop delete this data in those that it has not looked at",
			previewTime.Seconds(), of.unexamined, v1alpha1.Count(s.Instances, "instance"), id, v1alpha1.AnnotationAllowDataLoss)
	default:
		return ""
	}
}

// severities order examples: those that lose most come first.
var severities = map[v1alpha1.ChangeAction]int{
	v1alpha1.ActionCreate: 1, v1alpha1.ActionAdopt: 1, v1alpha1.ActionUpdate: 2, v1alpha1.ActionRelease: 3, v1alpha1.ActionDelete: 4, v1alpha1.ActionReplace: 4,
}

const (
	severityFailed = 5
	severityLost   = 6
)

func (s *summary) keep(next example) {
	slices.SortStableFunc(next.Children, func(a, b v1alpha1.ChildChange) int { return cmp.Compare(severities[b.Action], severities[a.Action]) })
	next.Children = next.Children[:min(len(next.Children), maxExampleChildren)]
	s.examples = append(s.examples, next)
	slices.SortStableFunc(s.examples, func(a, b example) int { return cmp.Compare(b.severity, a.severity) })
	s.examples = s.examples[:min(len(s.examples), maxExamples)]
}

func (s *summary) result() *v1alpha1.BlueprintChanges {
	out := s.BlueprintChanges
	for of, count := range s.resources {
		of.Count = count
		out.Resources = append(out.Resources, of)
	}
	slices.SortFunc(out.Resources, func(a, b v1alpha1.ResourceChanges) int {
		return cmp.Or(cmp.Compare(severities[b.Action], severities[a.Action]), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Action, b.Action))
	})
	out.LostData = slices.DeleteFunc(slices.Sorted(maps.Keys(s.lost)), func(id string) bool { return s.doubtOf(id) != "" })
	out.LostStatus = sets.List(s.lostStatus)
	for _, each := range s.examples {
		out.Examples = append(out.Examples, each.InstanceChanges)
	}
	return &out
}

// withChanges completes the answer of a dry run: the changes are in the status if the request asks for them, and otherwise in warnings.
func (w *write) withChanges(ctx context.Context, answer *unstructured.Unstructured) (runtime.Object, error) {
	if !registry.AsksForChanges(ctx) {
		w.warnOfChanges(ctx)
		return answer, nil
	}
	if w.changes == nil {
		w.changes = &v1alpha1.BlueprintChanges{} // it is new, or its graph stays as it is
	}
	var err error
	if w.changes.Stages, err = w.stagesOf(ctx, answer); err != nil {
		return nil, err
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(w.changes)
	if err != nil {
		return nil, err
	}
	answer = answer.DeepCopy()
	consent.Ask(answer, w.asks)
	return answer, unstructured.SetNestedMap(answer.Object, content, "status", v1alpha1.FieldChanges)
}

func (w *write) warnOfChanges(ctx context.Context) {
	if w.changes == nil {
		return
	}
	for _, text := range w.changes.Describe() {
		warning.AddWarning(ctx, "", text)
	}
}

// redactFor removes from a change what a provider must not see: names of objects outside of its workspace, and values there that are not
// in the blueprint.
func redactFor(blueprints ...*v1alpha1.ResourceGraphDefinition) func(v1alpha1.ChildChange) v1alpha1.ChildChange {
	written := map[string]map[string]bool{} // by resource
	for _, blueprint := range blueprints {
		for _, resource := range variables.Expanded(&blueprint.Spec).Resources {
			if written[resource.ID] == nil {
				written[resource.ID] = map[string]bool{}
			}
			for _, field := range constantsIn(resource) {
				written[resource.ID][fieldValue(field.Path, field.New)] = true
			}
		}
	}
	return func(change v1alpha1.ChildChange) v1alpha1.ChildChange {
		if change.Target == v1alpha1.TargetProvider {
			return change
		}
		change.Namespace, change.Name, change.Message = "", "", ""
		change.Fields = slices.Clone(change.Fields)
		for i := range change.Fields {
			field := &change.Fields[i]
			for _, value := range []*json.RawMessage{&field.Old, &field.New} {
				if len(*value) > 0 && !written[change.ID][fieldValue(field.Path, *value)] {
					*value = json.RawMessage(fmt.Sprintf("%q", v1alpha1.HiddenValue))
				}
			}
		}
		return change
	}
}

func fieldValue(path string, value json.RawMessage) string { return path + "=" + string(value) }

// constantsIn are the fields of a template that are the same for all instances.
func constantsIn(resource v1alpha1.Resource) []v1alpha1.FieldChange {
	template := &unstructured.Unstructured{}
	if err := json.Unmarshal(resource.Template.Raw, &template.Object); err != nil {
		return nil // an externalRef has none
	}
	return slices.DeleteFunc(engine.Diff(nil, template), func(field v1alpha1.FieldChange) bool { return strings.Contains(string(field.New), "${") })
}
