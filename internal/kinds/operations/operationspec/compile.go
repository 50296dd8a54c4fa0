// Package operationspec checks and parses the spec of an Operation, and says which scheduled time is due. It uses no client, clock or I/O, so
// that commands reject what the server would.
package operationspec

import (
	"cmp"
	"maps"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

var specPath = field.NewPath("spec")

// The kinds that runs treat specially.
var (
	JobKind    = batchv1.SchemeGroupVersion.WithKind(workloads.Job.Kind)
	PodKind    = corev1.SchemeGroupVersion.WithKind("Pod")
	SecretKind = corev1.SchemeGroupVersion.WithKind("Secret")
)

// Compiled is what is parsed of a spec. What the spec doesn't have is nil.
type Compiled struct {
	Schedule       *Schedule
	OnChange, When *kro.ObjectExpression
	Instances      labels.Selector
}

// compilation collects the errors of a spec.
type compilation struct {
	*v1alpha1.Operation
	Compiled
	limits budget.Limits
	errs   field.ErrorList
}

// Compile parses the spec. Parts with errors are nil.
func Compile(op *v1alpha1.Operation, limits budget.Limits) (Compiled, field.ErrorList) {
	c := &compilation{Operation: op, limits: limits}
	c.compileSchedule()
	c.compileChanges()
	c.compileInstances()
	for i, read := range op.Spec.Reads {
		at := specPath.Child("reads").Index(i)
		c.checkObjects(at, read.OperationObjects)
		c.forbid(read.Child != "" && op.Spec.For == nil, at.Child("child"), "it needs spec.for")
		c.forbid(read.Child != "" && read.Host != "", at.Child("host"), "a child is on the host of its instance")
		c.forbid(read.Child != "" && (read.Name != "" || read.Selector != nil), at.Child("child"), "set only one of child, name and selector")
	}
	for i, write := range op.Spec.Writes {
		at := specPath.Child("writes").Index(i)
		c.checkKind(at, write.OperationKind)
		c.forbid(write.Wait && KindOf(write.OperationKind) != JobKind, at.Child("wait"), "a run can only wait for Jobs")
	}
	c.checkSteps()
	return c.Compiled, c.errs
}

func (c *compilation) forbid(isWrong bool, at *field.Path, why string) {
	if isWrong {
		c.errs = append(c.errs, field.Forbidden(at, why))
	}
}

// check returns true if there is no error.
func (c *compilation) check(at *field.Path, value string, err error) bool {
	if err != nil {
		c.errs = append(c.errs, field.Invalid(at, value, err.Error()))
	}
	return err == nil
}

func (c *compilation) compileSchedule() {
	spec := &c.Spec
	if spec.Schedule == "" {
		c.forbid(spec.TimeZone != "", specPath.Child("timeZone"), "it needs spec.schedule")
		c.forbid(spec.StartingDeadlineSeconds != nil, specPath.Child("startingDeadlineSeconds"), "it needs spec.schedule")
		return
	}
	c.forbid(spec.OnChange != "" || spec.Watch != nil, specPath.Child("schedule"), "an Operation runs on a schedule or on changes, not both")
	zone, err := parseZone(spec.TimeZone)
	c.check(specPath.Child("timeZone"), spec.TimeZone, err)
	if schedule, err := ParseSchedule(spec.Schedule, zone); c.check(specPath.Child("schedule"), spec.Schedule, err) {
		c.Schedule = &schedule
	}
}

func (c *compilation) compileChanges() {
	expression := func(name, text string, isCondition bool) *kro.ObjectExpression {
		if text == "" {
			return nil
		}
		c.forbid(c.Spec.For == nil && c.Spec.Watch == nil, specPath.Child(name), "it needs spec.for or spec.watch")
		compiled, err := kro.CompileObjectExpression(text, isCondition, c.limits)
		c.check(specPath.Child(name), text, err)
		return compiled
	}
	c.OnChange, c.When = expression("onChange", c.Spec.OnChange, false), expression("when", c.Spec.When, true)
	c.forbid(len(c.Spec.WatchAlso) > 0 && c.Spec.Watch == nil, specPath.Child("watchAlso"), "it needs spec.watch")
	if watch, at := c.Spec.Watch, specPath.Child("watch"); watch != nil {
		c.checkObjects(at, *watch)
		c.forbid(watch.Target == v1alpha1.TargetConsumer && c.Spec.For != nil, at.Child("target"), "of consumers' objects, only instances can be watched: use onChange alone")
	}
}

func (c *compilation) compileInstances() {
	if c.Spec.For == nil {
		return
	}
	var err error
	c.Instances, err = SelectorOf(c.Spec.For.Selector)
	c.check(specPath.Child("for", "selector"), "", err)
	if most := c.Spec.For.MaxFailures; most != nil {
		if scaled, err := intstr.GetScaledValueFromIntOrPercent(most, 100, true); err != nil || scaled < 0 {
			c.errs = append(c.errs, field.Invalid(specPath.Child("for", "maxFailures"), most.String(), "expected a number or a percentage, such as 3 or 10%"))
		}
	}
}

func (c *compilation) checkKind(at *field.Path, of v1alpha1.OperationKind) {
	_, err := schema.ParseGroupVersion(of.APIVersion)
	c.check(at.Child("apiVersion"), of.APIVersion, err)
	c.forbid(of.Target == v1alpha1.TargetConsumer && c.Spec.For == nil, at.Child("target"), "it needs spec.for")
	c.forbid(of.Host != "" && of.Target != v1alpha1.TargetHost, at.Child("host"), "it needs the target host")
	if of.Host != "" && len(validation.IsDNS1123Subdomain(of.Host)) > 0 {
		c.errs = append(c.errs, field.Invalid(at.Child("host"), of.Host, "expected the name of a Host"))
	}
	c.forbid(of.Target == v1alpha1.TargetHost && engine.IsIsolatedNamespace(of.Namespace), at.Child("namespace"),
		"this namespace belongs to a consumer: leave it out to use the instance's own")
}

func (c *compilation) checkObjects(at *field.Path, of v1alpha1.OperationObjects) {
	c.checkKind(at, of.OperationKind)
	c.forbid(of.Name != "" && of.Selector != nil, at.Child("selector"), "set name or selector, not both")
	_, err := SelectorOf(of.Selector)
	c.check(at.Child("selector"), "", err)
}

func (c *compilation) checkSteps() {
	at := specPath.Child("steps")
	if most := c.limits.Of(budget.PipelineSteps); len(c.Spec.Steps) > most {
		c.errs = append(c.errs, field.TooMany(at, len(c.Spec.Steps), most))
		return
	}
	for i, step := range c.Spec.Steps {
		if len(validation.IsDNS1123Subdomain(step.Function)) > 0 {
			c.errs = append(c.errs, field.Invalid(at.Index(i).Child("function"), step.Function, "expected the name of a Function"))
		}
		c.checkIDs(at.Index(i).Child("requiredResources"), step.RequiredResources, "", func(v1alpha1.OperationRead) bool { return true })
		c.checkIDs(at.Index(i).Child("credentials"), step.Credentials, " that is a Secret with a name or a child", func(read v1alpha1.OperationRead) bool {
			return KindOf(read.OperationKind) == SecretKind && (read.Name != "" || read.Child != "")
		})
	}
}

func (c *compilation) checkIDs(at *field.Path, ids map[string]string, wanted string, fits func(v1alpha1.OperationRead) bool) {
	for _, name := range slices.Sorted(maps.Keys(ids)) {
		if !slices.ContainsFunc(c.Spec.Reads, func(read v1alpha1.OperationRead) bool { return read.ID == ids[name] && fits(read) }) {
			c.errs = append(c.errs, field.Invalid(at.Key(name), ids[name], "expected the id of an entry of spec.reads"+wanted))
		}
	}
}

// SelectorOf selects everything if there is no selector.
func SelectorOf(selector *metav1.LabelSelector) (labels.Selector, error) {
	return metav1.LabelSelectorAsSelector(cmp.Or(selector, &metav1.LabelSelector{}))
}

// KindOf is the kind of an entry.
func KindOf(of v1alpha1.OperationKind) schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(of.APIVersion, of.Kind)
}

// TargetOf is the plane of an entry.
func TargetOf(of v1alpha1.OperationKind) v1alpha1.Target {
	return cmp.Or(of.Target, v1alpha1.TargetProvider)
}

// HoldsData says whether the objects of an entry outlast their run.
func HoldsData(write v1alpha1.OperationWrite) bool {
	if write.HoldsData != nil {
		return *write.HoldsData
	}
	return KindOf(write.OperationKind) != JobKind && KindOf(write.OperationKind) != PodKind
}
