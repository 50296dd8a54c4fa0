package crossplane

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	operationGroup = "ops.crossplane.io"
	onceKind       = "Operation"
	cronKind       = "CronOperation"
	watchKind      = "WatchOperation"

	// defaultAttempts is Crossplane's default for retryLimit, which counts the first attempt too.
	defaultAttempts = 5
	// maxRetries and maxHistory are the bounds of krop's fields.
	maxRetries, maxHistory = 100, 30
)

func isOperation(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().Group == operationGroup && slices.Contains([]string{onceKind, cronKind, watchKind}, object.GetKind())
}

// operation has the fields of an Operation, a CronOperation and a WatchOperation.
type operation struct {
	Spec struct {
		operationWork
		Template struct {
			Metadata metav1.ObjectMeta `json:"metadata"`
			Spec     operationWork     `json:"spec"`
		} `json:"operationTemplate"`
		Schedule                string                     `json:"schedule"`
		StartingDeadlineSeconds *int32                     `json:"startingDeadlineSeconds"`
		Watch                   *requirement               `json:"watch"`
		ConcurrencyPolicy       v1alpha1.ConcurrencyPolicy `json:"concurrencyPolicy"`
		SuccessfulHistoryLimit  *int32                     `json:"successfulHistoryLimit"`
		FailedHistoryLimit      *int32                     `json:"failedHistoryLimit"`
	} `json:"spec"`
}

type operationWork struct {
	Mode       string `json:"mode"`
	Pipeline   []step `json:"pipeline"`
	RetryLimit *int32 `json:"retryLimit"`
}

// OperationOptions say what else is known when operations are converted.
type OperationOptions struct {
	Options
	// Produces are more kinds that the functions return.
	Produces []schema.GroupVersionKind
}

// operationBuilder makes one Operation of krop.
type operationBuilder struct {
	// inputs are all objects of the import.
	inputs []*unstructured.Unstructured
	OperationOptions
	object *unstructured.Unstructured
	spec   v1alpha1.OperationSpec
	notes  []Note
}

// Operations returns krop's Operation, as YAML, for each operation among the objects.
func Operations(objects []*unstructured.Unstructured, options OperationOptions) (texts []string, notes []Note, err error) {
	names := sets.New[string]()
	for _, object := range objects {
		if !isOperation(object) || isRun(object) {
			continue
		}
		b := &operationBuilder{inputs: objects, OperationOptions: options, object: object}
		problem := b.convert()
		if names.Has(object.GetName()) {
			problem = fatal(object, "metadata.name", "an earlier operation has this name too: rename one, since both become an Operation")
		}
		if names.Insert(object.GetName()); problem != nil {
			notes = append(notes, *problem)
			continue
		}
		text, err := write("Operation", object.GetName(), b.spec)
		if err != nil {
			return nil, nil, err
		}
		texts, notes = append(texts, text), append(notes, b.notes...)
	}
	return texts, notes, nil
}

// isRun says whether a CronOperation or WatchOperation has made the object.
func isRun(object *unstructured.Unstructured) bool {
	owner := metav1.GetControllerOf(object)
	return owner != nil && (owner.Kind == cronKind || owner.Kind == watchKind)
}

func (b *operationBuilder) note(at, format string, args ...any) {
	b.notes = append(b.notes, Note{Object: b.object, Field: at, Message: fmt.Sprintf(format, args...)})
}

func (b *operationBuilder) convert() *Note {
	from, unknown, problem := decode[operation](b.object)
	if problem != nil {
		return problem
	}
	work, at := from.Spec.Template.Spec, "spec.operationTemplate.spec"
	switch kind := b.object.GetKind(); {
	case kind == onceKind:
		work, at = from.Spec.operationWork, "spec"
	case kind == cronKind && from.Spec.Schedule == "":
		return fatal(b.object, "spec.schedule", "expected a schedule")
	case kind == watchKind && from.Spec.Watch == nil:
		return fatal(b.object, "spec.watch", "expected the apiVersion and the kind to watch")
	}
	if len(work.Pipeline) == 0 {
		return fatal(b.object, at+".pipeline", "expected at least one step")
	}
	for _, path := range unknown {
		b.note(path, "this field is not carried over")
	}
	b.setTrigger(from)
	b.setLimits(from, ptr.Deref(work.RetryLimit, defaultAttempts))
	for i, s := range work.Pipeline {
		s.nameImage(b.inputs)
		b.addStep(fmt.Sprintf("%s.pipeline[%d]", at, i), s)
	}
	for _, gvk := range b.Produces {
		b.addWrite(gvk)
	}
	b.place(at + ".pipeline")
	return nil
}

var zonedSchedule = regexp.MustCompile(`^(?:CRON_)?TZ=(\S+)\s+(.*)$`)

func (b *operationBuilder) setTrigger(from *operation) {
	b.spec.Schedule, b.spec.StartingDeadlineSeconds, b.spec.ConcurrencyPolicy = from.Spec.Schedule, from.Spec.StartingDeadlineSeconds, from.Spec.ConcurrencyPolicy
	if match := zonedSchedule.FindStringSubmatch(b.spec.Schedule); match != nil {
		b.spec.TimeZone, b.spec.Schedule = match[1], match[2]
	}
	if from.Spec.Watch != nil {
		b.setWatch(*from.Spec.Watch)
	}
	b.spec.Suspend = b.object.GetAnnotations()["crossplane.io/paused"] == "true"
	if conditions, _, _ := unstructured.NestedSlice(b.object.Object, "status", "conditions"); len(conditions) > 0 && b.object.GetKind() == onceKind {
		b.spec.Suspend = true
		b.note("status", "Crossplane has started this Operation already, so it is suspended: remove spec.suspend to run it again")
	}
}

func (b *operationBuilder) setWatch(watched requirement) {
	objects := selectedBy(watched)
	b.spec.ConcurrencyPolicy = cmp.Or(b.spec.ConcurrencyPolicy, v1alpha1.ConcurrencyAllow)
	i := slices.IndexFunc(b.APIs, func(a *API) bool { return a.GVK().GroupKind() == watched.gvk().GroupKind() })
	if i < 0 {
		b.spec.Watch, b.spec.WatchAlso = &objects, []v1alpha1.WatchedState{v1alpha1.WatchedExisting, v1alpha1.WatchedDeleted}
		return
	}
	b.spec.For, b.spec.OnChange = &v1alpha1.OperationInstances{Blueprint: b.APIs[i].name(), Selector: objects.Selector}, "${object.spec}"
	if watched.Namespace != "" && b.APIs[i].namespaced() {
		b.spec.When = fmt.Sprintf("${object.metadata.namespace == %q}", watched.Namespace)
	}
	b.note("spec.watch", "a run starts when an instance's spec changes, but not when it is created or deleted: check spec.onChange")
}

func (b *operationBuilder) setLimits(from *operation, attempts int32) {
	history := func(limit *int32) int32 {
		if limit == nil {
			return 0
		}
		return min(max(*limit, 1), maxHistory)
	}
	b.spec.SuccessfulRunsHistoryLimit, b.spec.FailedRunsHistoryLimit = history(from.Spec.SuccessfulHistoryLimit), history(from.Spec.FailedHistoryLimit)
	b.spec.BackoffLimit = new(min(max(attempts, 1)-1, maxRetries))
	b.spec.Suspend = b.spec.Suspend || attempts < 1 // Crossplane never runs it
}
