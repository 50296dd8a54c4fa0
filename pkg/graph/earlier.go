package graph

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Releases before storage format 6 gave most rows only a message. Commands still meet such rows on a server that is not upgraded. This
// file translates the words of those releases, which can't change any more. Nothing is added to it for a new message.

// earlierWordings are tried in order.
var earlierWordings = []struct {
	words    string
	reason   string
	conflict v1alpha1.NameConflict
}{
	{words: "accept the permission claim", reason: v1alpha1.ReasonClaimNotAccepted},
	{words: "doesn't show all objects", reason: v1alpha1.ReasonClaimNotSynced},
	{words: "grant it to krop's user", reason: v1alpha1.ReasonPermissionMissing},
	{words: "exceeded quota", reason: v1alpha1.ReasonQuotaExceeded},
	{words: "a quota in ", reason: v1alpha1.ReasonQuotaExceeded},
	{words: "does not serve", reason: v1alpha1.ReasonKindNotServed},
	{words: "can't be reached", reason: v1alpha1.ReasonPlaneUnavailable},
	{words: "waits for finalizers", reason: v1alpha1.ReasonWaitsForFinalizers},
	{words: v1alpha1.AnnotationReleasedBy, reason: v1alpha1.ReasonNameTaken, conflict: v1alpha1.NameOfReleasableObject},
	{words: "it already exists", reason: v1alpha1.ReasonNameTaken, conflict: v1alpha1.NameOfObject},
	{words: "does not exist yet", reason: v1alpha1.ReasonReferenceMissing},
	{words: "is not written yet", reason: v1alpha1.ReasonNotWritten},
	{words: "will then be created again", reason: v1alpha1.ReasonNotWritten},
	{words: "is being deleted", reason: v1alpha1.ReasonDeleting},
}

var (
	earlierExpression = regexp.MustCompile(`expression ("(?:[^"\\]|\\.)*")`)
	earlierFields     = regexp.MustCompile(`\(reads ([^)]*)\)`)
	earlierClaim      = regexp.MustCompile(`accept the permission claim on (\S+) `)
	earlierLogEntry   = regexp.MustCompile(`krop's log has the details under (\S+)`)
)

// diagnosis is why a node is in its state.
type diagnosis struct {
	reason string
	v1alpha1.RowDetails
}

func (n Node) diagnosis() diagnosis {
	switch {
	case n.details != nil:
		return diagnosis{n.Reason, *n.details}
	case n.Reason == "", n.Reason == v1alpha1.ReasonNameTaken: // which always has details today
		return n.earlierDiagnosis()
	default:
		return diagnosis{reason: n.Reason}
	}
}

func (n Node) earlierDiagnosis() diagnosis {
	if n.State == v1alpha1.StateApplied || n.State == v1alpha1.StateUnhealthy { // the message may quote the child
		if strings.Contains(n.Message, " is not ready yet: needs ") {
			return diagnosis{reason: v1alpha1.ReasonReadyWhenFalse}
		}
		return diagnosis{reason: v1alpha1.ReasonNotReady}
	}
	find := func(part *regexp.Regexp) string {
		if match := part.FindStringSubmatch(n.Message); match != nil {
			return match[1]
		}
		return ""
	}
	d := diagnosis{n.Reason, v1alpha1.RowDetails{Claim: find(earlierClaim), LogReference: find(earlierLogEntry)}}
	if expression, err := strconv.Unquote(find(earlierExpression)); err == nil {
		d.reason, d.Expression = v1alpha1.ReasonExpressionFailed, expression
	}
	if fields := find(earlierFields); fields != "" {
		d.reason, d.Fields = v1alpha1.ReasonExpressionFailed, strings.Split(fields, ", ")
	}
	for _, wording := range earlierWordings {
		if strings.Contains(n.Message, wording.words) {
			d.reason, d.Conflict = wording.reason, wording.conflict
			break
		}
	}
	return d
}

// earlierAwaitedByStatus finds the node that the message of a ready instance names; nil if there is none.
func (g *Graph) earlierAwaitedByStatus() *Node {
	_, lacks, _ := strings.Cut(g.Instance.Message, "; fields of status are left out: ")
	if i := slices.IndexFunc(g.Nodes, func(node Node) bool { return strings.HasPrefix(lacks, node.describe()+" ") }); i >= 0 {
		return &g.Nodes[i]
	}
	return nil
}
