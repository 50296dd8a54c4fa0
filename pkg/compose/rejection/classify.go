package rejection

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/lending"
	"go.opendefense.cloud/krop/pkg/sharedhost"
	"go.opendefense.cloud/krop/pkg/storage/members"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// Problem is a finding in words for the instance's user. Its cause is for the log, and may contain addresses of krop's servers.
type Problem struct {
	// subject is what the finding is about, and explanation what is wrong with it.
	subject string
	pass.Explanation
	// Code is that of a request that is rejected for it.
	Code int32
	// Causes of a child's API, by field of the child.
	Causes []metav1.StatusCause
	// withheld says that message has a reference to krop's log instead of the server's message.
	withheld bool
	cause    error
}

// Error names subject and message.
func (p *Problem) Error() string { return p.subject + ": " + p.Message }

// Unwrap is the cause.
func (p *Problem) Unwrap() error { return p.cause }

func newProblem(code int32, reason, message string) *Problem {
	return &Problem{Code: code, Explanation: pass.Explanation{Reason: reason, Message: message}}
}

func nameTaken(by v1alpha1.NameConflict, message string) *Problem {
	p := newProblem(http.StatusConflict, v1alpha1.ReasonNameTaken, message)
	p.Details = &v1alpha1.RowDetails{Conflict: by}
	return p
}

// Classify puts a finding into words for the instance's user.
func Classify(of pass.Instance, f Finding) *Problem {
	p := problemOf(of, f)
	p.subject, p.cause = f.subject(), f.Err
	// What a nested instance suggests may not help its parent.
	p.Message = strings.TrimSuffix(p.Message, v1alpha1.WaitForOthersHint)
	for i := range p.Causes {
		p.Causes[i].Message = strings.TrimSuffix(p.Causes[i].Message, v1alpha1.WaitForOthersHint)
	}
	if f.Advice != "" {
		p.Message += ". " + f.Advice
		if last := len(p.Causes) - 1; last >= 0 { // of a 422, kubectl only prints the causes
			p.Causes[last].Message += ". " + f.Advice
		}
	}
	return p
}

// problemOf describes a finding to the instance's user. It quotes errors from the consumer's own workspace. Other planes are shared
// with other tenants, so that their errors are withheld.
func problemOf(of pass.Instance, f Finding) *Problem {
	if refusal, isOfVolumes := errors.AsType[volumes.Refusal](f.Err); isOfVolumes {
		return ofVolumes(of, f, refusal)
	}
	var expression *engine.ExpressionError
	var exists *ExistsError
	var over *budget.Over
	var reference *lending.Error
	var closed *sharedhost.ClosedError
	var storage members.Error
	denial, denied := plane.DeniedBy(f.Err)
	answer := apierrors.APIStatus(nil)
	own := f.Key.Target == v1alpha1.TargetConsumer
	isOver := errors.As(f.Err, &over)
	full, isFull := apierrors.StatusCause(f.Err, budget.CauseFull)
	switch {
	case errors.As(f.Err, &storage):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonPlaneUnavailable, storage.Error())
	case engine.IsPipelineError(f.Err):
		return pipelineProblem(f.Err)
	case budget.IsBusy(f.Err):
		return newProblem(http.StatusTooManyRequests, v1alpha1.ReasonPlaneUnavailable, over.Error())
	case errors.As(f.Err, &expression):
		return newProblem(http.StatusUnprocessableEntity, v1alpha1.ReasonExpressionFailed, engine.Truncated(expression.Error()))
	case isOver, errors.As(f.Err, new(Irreplaceable)), errors.As(f.Err, new(volumes.Shrinkage)):
		return newProblem(http.StatusUnprocessableEntity, v1alpha1.ReasonChildRejected, f.Err.Error())
	case errors.As(f.Err, new(OtherData)):
		return newProblem(http.StatusUnprocessableEntity, v1alpha1.ReasonDataNameChanged, f.Err.Error())
	case errors.As(f.Err, new(KeepsData)):
		return newProblem(http.StatusForbidden, v1alpha1.ReasonChildRejected, f.Err.Error())
	case keepsData(f.Err):
		return newProblem(http.StatusForbidden, v1alpha1.ReasonChildRejected, "the revision would take protected data from it: end the protection to accept that")
	case errors.As(f.Err, &exists):
		return ofExisting(of, f.Key.Target, exists)
	case isInheritance(f.Err), errors.Is(f.Err, ErrNameReserved), errors.Is(f.Err, ErrNameOfSetup):
		return nameTaken(v1alpha1.NameReserved, f.Err.Error())
	case errors.Is(f.Err, ErrOvertaken):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonNotWritten, ErrOvertaken.Error())
	case errors.Is(f.Err, plane.ErrOutOfTime):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonNotWritten, "the time ended before krop could check it, since "+placeOf(of, f.Key.Target)+" is slow")
	case errors.As(f.Err, &reference) && plane.IsTransient(reference):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonPlaneUnavailable, reference.Status().Message)
	case errors.As(f.Err, &reference):
		return newProblem(http.StatusForbidden, v1alpha1.ReasonChildRejected, engine.Truncated(reference.Status().Message))
	case isFull && f.Key.Target == v1alpha1.TargetProvider:
		return newProblem(http.StatusForbidden, v1alpha1.ReasonChildRejected, engine.Truncated(full.Message))
	case errors.As(f.Err, &closed):
		return newProblem(http.StatusForbidden, v1alpha1.ReasonNamespaceClosed, closed.Error())
	case denied && own:
		p := newProblem(http.StatusForbidden, v1alpha1.ReasonClaimNotAccepted, permission(of, f, denial))
		p.Details = &v1alpha1.RowDetails{Claim: denial.Resource.String()}
		return p
	case denied:
		return newProblem(http.StatusForbidden, v1alpha1.ReasonPermissionMissing, permission(of, f, denial))
	case errors.Is(f.Err, plane.ErrNoHost):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonPlaneUnavailable, fmt.Sprintf("krop has no %s plane: %v", f.Key.Target, plane.ErrNoHost))
	case errors.Is(f.Err, plane.ErrHostGone):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonHostGivenUp, "the provider has given up "+placeOf(of, f.Key.Target))
	case plane.IsNotServed(f.Err):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonKindNotServed, notServed(f.Key))
	case errors.As(f.Err, &answer) && own && errors.Is(f.Err, plane.ErrIncomplete):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonClaimNotSynced, answer.Status().Message)
	case errors.As(f.Err, &answer) && own && plane.IsTransient(f.Err):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonPlaneUnavailable, answer.Status().Message)
	case errors.As(f.Err, &answer) && own:
		return quoted(answer.Status())
	case errors.As(f.Err, &answer) && !plane.IsTransient(f.Err):
		return ofSharedPlane(of, f.Key.Target, answer.Status())
	case errors.As(f.Err, &answer) && !errors.Is(f.Err, plane.ErrNotReachable):
		p := ofSharedPlane(of, f.Key.Target, answer.Status())
		p.Code, p.Reason = http.StatusServiceUnavailable, v1alpha1.ReasonPlaneUnavailable
		return p
	default:
		// What failed on the way says where krop's servers are, which is for logs only.
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonPlaneUnavailable, placeOf(of, f.Key.Target)+" can't be reached now")
	}
}

// ofVolumes describes an error of a StatefulSet's claim. Its causes would pass for fields of the StatefulSet.
func ofVolumes(of pass.Instance, f Finding, refusal volumes.Refusal) *Problem {
	f.Err = refusal.Err
	p := newProblem(http.StatusForbidden, v1alpha1.ReasonChildRejected, volumes.ErrNotExpandable.Error())
	if !errors.Is(f.Err, volumes.ErrNotExpandable) {
		p = problemOf(of, f)
	}
	p.Message, p.Causes = refusal.Subject()+p.Message, nil
	return p
}

// ofExisting says no more of an object on a shared plane than its marks show to be the consumer's.
func ofExisting(of pass.Instance, target v1alpha1.Target, exists *ExistsError) *Problem {
	isReleasedByKey := exists.Object.GetAnnotations()[v1alpha1.AnnotationReleasedBy] == of.Key().String()
	switch {
	case target == v1alpha1.TargetConsumer, exists.Public:
		return nameTaken(exists.takenBy(), exists.advice())
	case exists.IsRetained() && isReleasedByKey:
		return nameTaken(v1alpha1.NameReserved, fmt.Sprintf("data of a deleted instance of this name is retained on the %s plane: use another name, or ask the provider to release it", target))
	case exists.Object.GetLabels()[v1alpha1.LabelConsumerCluster] == of.Consumer.String():
		return nameTaken(v1alpha1.NameReserved, "an object of this name exists already, as a child of another instance in this workspace")
	default:
		return withheld(of, nameTaken(v1alpha1.NameReserved, "an object of this name exists already"))
	}
}

// pipelineProblem describes an error of the pipeline to the instance's user.
func pipelineProblem(err error) *Problem {
	switch {
	case budget.IsBusy(err):
		return newProblem(http.StatusTooManyRequests, v1alpha1.ReasonFunctionUnavailable, engine.Truncated(err.Error()))
	case engine.IsUnavailable(err):
		return newProblem(http.StatusServiceUnavailable, v1alpha1.ReasonFunctionUnavailable, engine.Truncated(err.Error()))
	default:
		return newProblem(http.StatusUnprocessableEntity, v1alpha1.ReasonPipelineFailed, engine.Truncated(err.Error()))
	}
}

// placeOf is place, with the name of the instance's Host.
func placeOf(of pass.Instance, target v1alpha1.Target) string {
	if host := of.HostKey().Name; target == v1alpha1.TargetHost && host != "" {
		return place(target) + " " + strconv.Quote(host)
	}
	return place(target)
}

// place is where a plane's objects are, as the instance's user knows it.
func place(target v1alpha1.Target) string {
	switch target {
	case v1alpha1.TargetProvider:
		return "the provider's workspace"
	case v1alpha1.TargetHost:
		return "the host cluster"
	default:
		return "this workspace"
	}
}

// notServed says that a kind is missing. In a consumer's workspace, it may have to be bound.
func notServed(key v1alpha1.ObjectKey) string {
	lacks := fmt.Sprintf("%s does not serve %s now", place(key.Target), key.GroupResource)
	if key.Target != v1alpha1.TargetConsumer || key.GroupResource.Group == "" {
		return lacks
	}
	return lacks + ": if it stays so, bind the APIExport that offers it"
}

// withheld returns a problem whose details are only in krop's log. The instance's UID identifies the log line.
func withheld(of pass.Instance, p *Problem) *Problem {
	p.Details = cmp.Or(p.Details, &v1alpha1.RowDetails{})
	p.Details.LogReference = string(of.Object.GetUID())
	p.Message = fmt.Sprintf("%s; krop's log has the details under %s", p.Message, p.Details.LogReference)
	p.withheld = true
	return p
}
