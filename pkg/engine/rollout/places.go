package rollout

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This file says which stage an instance is in, and what the rollout is like there.

// Root is where an instance is or, if it is nested, its outermost parent.
type Root struct {
	Cluster   logicalcluster.Name
	Namespace string
}

// RootOf reads the marks of a nested instance.
func RootOf(instance metav1.Object) Root {
	marks := instance.GetAnnotations()
	parent := cmp.Or(marks[v1alpha1.AnnotationRootInstance], marks[v1alpha1.AnnotationInstance])
	if parent == "" || instance.GetLabels()[v1alpha1.LabelInstanceUID] == "" {
		return Root{Cluster: logicalcluster.From(instance), Namespace: instance.GetNamespace()}
	}
	key := v1alpha1.ParseInstanceKey(parent)
	return Root{Cluster: key.Cluster, Namespace: key.Namespace}
}

// Place is a Root with the path of its workspace, which is empty if it is unknown.
type Place struct {
	Root
	Path logicalcluster.Path
}

func (p Place) isIn(selector v1alpha1.StageSelector) bool {
	isInWorkspace := len(selector.Workspaces) == 0 || (!p.Path.Empty() && matchesAny(selector.Workspaces, p.Path.String()))
	return isInWorkspace && (len(selector.Namespaces) == 0 || matchesAny(selector.Namespaces, p.Namespace))
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(withSlashes(pattern), withSlashes(name)) // validateStages has checked the pattern
		return matches
	})
}

func withSlashes(workspace string) string { return strings.ReplaceAll(workspace, ":", "/") }

func selectsAll(selector v1alpha1.StageSelector) bool {
	return len(selector.Workspaces)+len(selector.Namespaces) == 0
}

// stageOf needs stages, the last of which has all that is left.
func stageOf(stages []v1alpha1.StageStatus, place Place) int {
	return slices.IndexFunc(stages, func(stage v1alpha1.StageStatus) bool { return place.isIn(stage.Selector) })
}

// Divide returns the stages of these settings with their members, and without a state. There are none with the strategy Manual.
func Divide(spec *v1alpha1.Rollout, instances []Instance) (stages []v1alpha1.StageStatus) {
	if spec == nil || len(spec.Stages) == 0 || spec.Strategy == v1alpha1.RolloutManual {
		return nil
	}
	for _, stage := range spec.Stages {
		stages = append(stages, v1alpha1.StageStatus{Name: stage.Name, Selector: stage.StageSelector})
	}
	if !selectsAll(stages[len(stages)-1].Selector) {
		stages = append(stages, v1alpha1.StageStatus{Name: v1alpha1.StageRest})
	}
	workspaces := make([]sets.Set[string], len(stages))
	for at := range workspaces {
		workspaces[at] = sets.New[string]()
	}
	for _, i := range instances {
		at := stageOf(stages, i.Place)
		stages[at].Instances++
		workspaces[at].Insert(cmp.Or(i.Place.Path.String(), i.Place.Cluster.String()))
	}
	for at, names := range workspaces {
		if len(names) > 0 {
			stages[at].Workspaces = sets.List(names)[:min(len(names), v1alpha1.MaxStageWorkspaces)]
		}
	}
	return stages
}

// Overtaking counts the instances that other settings would take from a stage that waits to one that has the rollout's revision.
func Overtaking(status *v1alpha1.RolloutStatus, spec *v1alpha1.Rollout, instances []Instance) (count int) {
	next := status.DeepCopy()
	arrangeStages(next, Situation{Settings: spec})
	if len(status.Stages) == 0 || len(next.Stages) == 0 {
		return 0
	}
	for _, i := range instances {
		if IsAhead(status.Stages[stageOf(status.Stages, i.Place)]) && !IsAhead(next.Stages[stageOf(next.Stages, i.Place)]) {
			count++
		}
	}
	return count
}

// In is the state of a rollout as if the stage of a place were all that the blueprint has. It is only Waiting if the rollout is on its way
// to that stage. The result shares its lists with status.
func In(status *v1alpha1.RolloutStatus, place Place) *v1alpha1.RolloutStatus {
	if len(status.Stages) == 0 {
		return status
	}
	stage := status.Stages[stageOf(status.Stages, place)]
	if hasBegun(stage) {
		own := *status
		own.Stages, own.CompletedRevision = nil, stage.CompletedRevision
		switch {
		case status.State != v1alpha1.RolloutWaiting:
		case stage.State == v1alpha1.StageUntried:
			own.State, own.Untried = v1alpha1.RolloutComplete, status.Position != positions
		default:
			own.State = v1alpha1.RolloutProgressing
		}
		return &own
	}
	own := v1alpha1.RolloutStatus{
		State: v1alpha1.RolloutStopped, Strategy: status.Strategy, Revision: status.Revision, CompletedRevision: stage.CompletedRevision,
	}
	switch {
	case stage.State == v1alpha1.StageComplete:
		own.State, own.FailedConsumers = v1alpha1.RolloutComplete, status.FailedConsumers
	case status.State == v1alpha1.RolloutProgressing, status.State == v1alpha1.RolloutWaiting:
		own.State = v1alpha1.RolloutWaiting
	}
	return &own
}

func validateStages(stages []v1alpha1.RolloutStage, list *field.Path) (errs field.ErrorList) {
	names := sets.New[string]()
	for i, stage := range stages {
		at := list.Index(i)
		switch problems := validation.IsDNS1123Label(stage.Name); {
		case len(problems) > 0:
			errs = append(errs, field.Invalid(at.Child("name"), stage.Name, problems[0]))
		case stage.Name == v1alpha1.StageRest:
			errs = append(errs, field.Invalid(at.Child("name"), stage.Name, "this is the name for the instances that match no stage: choose another"))
		case names.Has(stage.Name):
			errs = append(errs, field.Duplicate(at.Child("name"), stage.Name))
		}
		names.Insert(stage.Name)
		if selectsAll(stage.StageSelector) && i < len(stages)-1 {
			errs = append(errs, field.Required(at, "this stage would have all instances, and the later ones none: give it workspaces or namespaces"))
		}
		if stage.Soak != nil && stage.Soak.Duration < 0 {
			errs = append(errs, field.Invalid(at.Child("soak"), stage.Soak.Duration.String(), "must not be negative"))
		}
		errs = slices.Concat(errs, validatePatterns(stage.Workspaces, at.Child("workspaces"), ":"), validatePatterns(stage.Namespaces, at.Child("namespaces"), ""))
	}
	return errs
}

// validatePatterns allows only the wildcard *, so that a regular expression does not match nothing in silence.
func validatePatterns(patterns []string, list *field.Path, separator string) (errs field.ErrorList) {
	for i, pattern := range patterns {
		names := []string{pattern}
		if separator != "" {
			names = strings.Split(pattern, separator)
		}
		isInvalid := func(name string) bool {
			return strings.Contains(name, "**") || len(validation.IsDNS1123Label(strings.ReplaceAll(name, "*", "a"))) > 0
		}
		if slices.ContainsFunc(names, isInvalid) {
			errs = append(errs, field.Invalid(list.Index(i), pattern, "must be a name or a path in which * stands for any part of one name, such as test-* or root:*:staging"))
		}
	}
	return errs
}
