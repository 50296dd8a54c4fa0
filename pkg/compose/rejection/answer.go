package rejection

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
)

// aboutChild begins the message of an API server that has rejected an object. It repeats which one that is.
var aboutChild = regexp.MustCompile(`^\S+ "[^"]*" is (?:forbidden|invalid): `)

func quoted(said metav1.Status) *Problem {
	message := aboutChild.ReplaceAllString(said.Message, "")
	p := newProblem(cmp.Or(said.Code, http.StatusInternalServerError), ReasonOfAnswer(said), engine.Truncated(message))
	if said.Details != nil {
		p.Causes = Distinct(said.Details.Causes)
	}
	return p
}

// ofSharedPlane describes an error from the provider's workspace or the host. It returns what the error says about the child's
// fields, and withholds everything else, which may name objects of other tenants.
func ofSharedPlane(of pass.Instance, target v1alpha1.Target, said metav1.Status) *Problem {
	if fields := FieldCauses(said); len(fields) > 0 {
		problems := make([]string, 0, len(fields))
		for _, cause := range fields {
			problems = append(problems, cause.Field+": "+cause.Message)
		}
		p := newProblem(http.StatusUnprocessableEntity, ReasonOfAnswer(said), engine.Truncated(strings.Join(problems, "; ")))
		p.Causes = fields
		return p
	}
	code, reason := cmp.Or(said.Code, http.StatusInternalServerError), ReasonOfAnswer(said)
	kind := fmt.Sprintf("the API server of %s answers %d %s", placeOf(of, target), code, http.StatusText(int(code)))
	switch {
	case reason == v1alpha1.ReasonQuotaExceeded:
		kind = fmt.Sprintf("a quota in %s is used up", placeOf(of, target))
	case code == http.StatusNotFound && said.Details != nil && said.Details.Kind == pass.Namespaces.Resource:
		kind = fmt.Sprintf("its namespace does not exist in %s", placeOf(of, target))
	case said.Details != nil && slices.ContainsFunc(said.Details.Causes, isOfTerminatingNamespace):
		kind = fmt.Sprintf("its namespace is being deleted in %s", placeOf(of, target))
	default:
		kind += admissionThatRefuses(said)
	}
	return withheld(of, newProblem(code, reason, kind))
}

// admissionThatRefuses says which kind of admission an answer comes from, without its name and its words. It is empty for other answers.
func admissionThatRefuses(said metav1.Status) string {
	switch message := aboutChild.ReplaceAllString(said.Message, ""); {
	case strings.HasPrefix(message, `admission webhook "`):
		return ", because an admission webhook denies the request"
	case strings.HasPrefix(message, "ValidatingAdmissionPolicy '"):
		return ", because an admission policy denies the request"
	case strings.HasPrefix(message, "Internal error occurred: failed calling webhook"):
		return ", because its call of an admission webhook fails"
	default:
		return ""
	}
}

// FieldCauses are the causes of a 422 that are about the object's own fields. A child that is itself an
// instance has also causes about its own children, as resources[id].
func FieldCauses(said metav1.Status) []metav1.StatusCause {
	if said.Code != http.StatusUnprocessableEntity || said.Details == nil {
		return nil
	}
	return slices.DeleteFunc(Distinct(said.Details.Causes), func(cause metav1.StatusCause) bool {
		return cause.Field == "" || cause.Message == "" || strings.HasPrefix(cause.Field, "resources[")
	})
}

// Distinct returns each cause once. API servers validate metadata several times, and list what they find each time.
func Distinct(causes []metav1.StatusCause) []metav1.StatusCause {
	known := sets.New[metav1.StatusCause]()
	return slices.DeleteFunc(slices.Clone(causes), func(cause metav1.StatusCause) bool {
		isKnown := known.Has(cause)
		known.Insert(cause)
		return isKnown || canWait(cause) // which repeats another
	})
}

// ReasonOfAnswer is the reason for which an API server has rejected a request. Kubernetes answers 403 without a cause for quotas,
// webhooks and policies alike, so only its text tells a quota.
func ReasonOfAnswer(said metav1.Status) string {
	switch {
	case said.Code == http.StatusForbidden && strings.Contains(said.Message, "exceeded quota"):
		return v1alpha1.ReasonQuotaExceeded
	case said.Details != nil && slices.ContainsFunc(said.Details.Causes, isOfOtherManager):
		return v1alpha1.ReasonFieldConflict
	case said.Details != nil && slices.ContainsFunc(said.Details.Causes, canWait):
		return v1alpha1.ReasonNestedBlocked
	default:
		return v1alpha1.ReasonChildRejected
	}
}

func canWait(cause metav1.StatusCause) bool { return cause.Type == v1alpha1.CauseTypeCanWait }

func isOfTerminatingNamespace(cause metav1.StatusCause) bool {
	return cause.Type == corev1.NamespaceTerminatingCause
}

func isOfOtherManager(cause metav1.StatusCause) bool {
	return cause.Type == metav1.CauseTypeFieldManagerConflict
}
