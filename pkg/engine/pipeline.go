package engine

import (
	"fmt"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// PlanInput is what a plan is made from, besides the instance.
type PlanInput struct {
	// Observed and Read are the arguments of Plan. A produced child is sent to functions under the key in its row of the instance's
	// inventory or, without a row, in its annotation v1alpha1.AnnotationProducedKey.
	Observed Observed
	Read     ReadResults
	// Replies are those to the calls of earlier plans, by Call.Hash.
	Replies map[string]Reply
	// Unread are children that may exist but could not be read. If one of them is produced, the plan has no Call: a function would
	// take the child for missing.
	Unread []v1alpha1.ObjectKey
	// Adoptions are existing objects that the instance is about to take for produced children, by key. Functions get them like children,
	// so that they keep values such as passwords. Without a pipeline, they are those for the children of templates, by any key.
	Adoptions map[string]Adoption
	// StandIns are objects of others in the places of lost children. Expressions and readiness read them instead. They are no children.
	StandIns Observed
	// Found are the workloads as they were before the work wrote them, or tried to.
	Found Observed
	// Installed has an entry for each observed child that is a release. Without one, only the release's own status counts.
	Installed map[v1alpha1.ObjectKey]*readiness.Installed
	// HandedDetails are the connection details of a composite that was taken over. Functions get those that the instance's Secret lacks.
	HandedDetails map[string][]byte
	// Status has the author's status fields that functions get instead of the stored ones; nil for the stored ones.
	Status map[string]any
	// Abandoned says whether nobody waits for the plan any more. Costly expressions then fail as if no CPU were free. May be nil.
	Abandoned func() bool
	// DryRun says that the children are only checked. A child is then rendered although it would wait for an outdated status, since
	// every edit makes a status outdated.
	DryRun bool
	// AcceptEmpty says that somebody has asked for an answer without objects. Otherwise, such an answer is an error while the
	// instance has produced children.
	AcceptEmpty bool
	// Host is where an instance goes that has no host yet; empty for the one that it selects.
	Host string
	// Before is the stored instance, if the plan is for a user's edit. That must not select another host.
	Before *unstructured.Unstructured
	// Deleting is the inventory, if the plan is that of the instance's deletion. Only nodes with BeforeDeletion have children then.
	Deleting []v1alpha1.ComposedResource
	// FromFiles says that an author has supplied the objects. A connection Secret then needs no controller.
	FromFiles bool
	// Create returns what a child that doesn't exist is going to be. With it, a simulation needs no plan for each level of dependencies.
	// May be nil.
	Create func(node *NodePlan, child int) *unstructured.Unstructured

	// rekeyed are existing children that an answer has returned under these keys, which their rows don't have.
	rekeyed map[string]v1alpha1.ObjectKey
}

// Adoption is an object that exists under the name of a child, and that the instance may take.
type Adoption struct {
	Child v1alpha1.ObjectKey
	// Object is nil if only the child's name is given.
	Object *unstructured.Unstructured
}

// existing is the object that functions get for a key; nil if there is none. The dry run of an adoption has neither UID nor status.
func (in PlanInput) existing(key string, child v1alpha1.ObjectKey) *unstructured.Unstructured {
	observed, adoption := in.Observed[child], in.Adoptions[key]
	if adoption.Child == child && adoption.Object != nil && (observed == nil || observed.GetUID() == "") {
		return adoption.Object
	}
	return observed
}

// Reply is what came of a call: an answer or an error.
type Reply struct {
	Answer *Answer
	Err    error
}

// Call is one run of a pipeline for one instance. It has all that functions may see. It shares its objects with the planner, so
// nobody may change it.
type Call struct {
	// Export is the blueprint's. The Functions are in its cluster.
	Export v1alpha1.ExportKey
	// Consumer is the instance's logical cluster.
	Consumer logicalcluster.Name
	// Steps are those that are included, in order. There is at least one.
	Steps []Step
	// Instance is the observed composite resource, ready to be sent.
	Instance *unstructured.Unstructured
	// Children are the produced children that exist, by key, ready to be sent.
	Children map[string]*unstructured.Unstructured
	// ChildDetails are the connection details of these children, by key. Details are the instance's own.
	ChildDetails map[string]map[string][]byte
	Details      map[string][]byte
	// Reads are the objects that functions may ask for, sorted by namespace and name. Each kind of pipeline.reads has an entry, even
	// without objects. Asking for another kind is a BadAnswerError.
	Reads map[schema.GroupVersionKind][]*unstructured.Unstructured
	// Schemas are those of the instance's kind and of all resources of the blueprint. They have no references.
	Schemas map[schema.GroupVersionKind]*spec.Schema
	// Fresh says that no earlier answer may be reused.
	Fresh bool
	// Hash is the same for calls that can share an answer. It covers what functions see, except for the conditions and the state in the
	// instance's status and for Details, which follow from the answer.
	Hash string
}

// Step is one step of a call.
type Step struct {
	// Name is the step's, and Function the name of a Function.
	Name, Function string
	// BuiltIn says that the step is auto-ready in a pipeline with a composite. It needs no Function.
	BuiltIn bool
	// Input is a JSON object; nil if the step has none.
	Input []byte
	// Credentials has the data of a Secret for each name.
	Credentials map[string]map[string][]byte
	// RequiredResources and RequiredSchemas are sent without being asked for, by the name of the requirement. An entry without
	// objects means that none was found.
	RequiredResources map[string][]*unstructured.Unstructured
	RequiredSchemas   map[string]*spec.Schema
}

// Answer is the outcome of all steps of a call. It may be shared, so nobody may change it. Its objects and status hold JSON values;
// whole numbers may be float64.
type Answer struct {
	// Objects are the desired resources of the last step, by key.
	Objects map[string]DesiredObject
	// Status is that of the last step's desired composite resource; may be nil.
	Status map[string]any
	// Details are the connection details of that resource.
	Details map[string][]byte
	// Ready is what the last step says of the composite resource.
	Ready Verdict
	// Conditions are those of all steps, in order. Of several with one type, the last counts.
	Conditions []Condition
	// Results are those of all steps, in order. None is fatal.
	Results []StepResult
	// TTL is the smallest positive one of all steps; 0 if there is none.
	TTL time.Duration
}

// DesiredObject is an object as a function has returned it.
type DesiredObject struct {
	Object *unstructured.Unstructured
	Ready  Verdict
}

// Verdict is what a function says about readiness.
type Verdict int

const (
	// VerdictNone leaves it to krop.
	VerdictNone Verdict = iota
	// VerdictReady is the protocol's READY_TRUE.
	VerdictReady
	// VerdictNotReady is the protocol's READY_FALSE.
	VerdictNotReady
)

// StepResult is a message of a function that doesn't stop the pipeline.
type StepResult struct {
	// Step is the name of the step. Reason may be empty.
	Step, Reason, Message string
	// Warning is set for all severities but normal.
	Warning bool
	// ForConsumer is set if the result is meant for end users. Others only go to krop's log.
	ForConsumer bool
}

// FatalError is a fatal result of a function. It rejects a write with 422, and the consumer sees the message.
type FatalError struct{ Step, Message string }

// Error names the step.
func (e *FatalError) Error() string { return ofStep(e.Step, e.Message) }

// BadAnswerError says that an answer can't be used, and that trying again is unlikely to help. It rejects a write with 422, and the
// consumer sees the message.
type BadAnswerError struct {
	// Step is empty if the error is about the pipeline as a whole.
	Step, Message string
}

// Error names the step.
func (e *BadAnswerError) Error() string { return ofStep(e.Step, e.Message) }

// UnavailableError says that a function has not answered. It rejects a write with 503, and the controller tries again.
type UnavailableError struct {
	// Step is empty if the error is about the pipeline as a whole.
	Step string
	// Message is for the consumer, and has no address: function "x" did not answer within 5s.
	Message string
	// Cause is for krop's log; may be nil. If budget.IsBusy holds for it, the write is rejected with 429.
	Cause error
}

// Error names the step, and leaves out the cause.
func (e *UnavailableError) Error() string { return ofStep(e.Step, e.Message) }

// Unwrap gives the cause.
func (e *UnavailableError) Unwrap() error { return e.Cause }

func ofStep(step, message string) string {
	if step == "" {
		return "pipeline: " + message
	}
	return fmt.Sprintf("step %q: %s", step, message)
}
