package packages

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// maxCommand keeps a condition readable. A longer command is only in its object's row.
const maxCommand = 2048

// awaited are the reasons of a blocked object for which krop keeps trying, since what is missing often comes a moment later.
var awaited = []string{v1alpha1.ReasonNeedsRight, v1alpha1.ReasonNeedsCRD, v1alpha1.ReasonNeedsBinding}

// summarize sets the conditions from the rows.
func (w *workspace) summarize(p *v1alpha1.Package) {
	blocked, notReady := rowsIn(p, v1alpha1.ObjectBlocked), rowsIn(p, v1alpha1.ObjectNotReady)
	rejected := slices.IndexFunc(blocked, func(row v1alpha1.PackageObject) bool { return !slices.Contains(awaited, row.Reason) })
	stopped := indexOfReason(notReady, v1alpha1.ReasonRolloutStopped)
	switch unfinished := slices.Concat(notReady, rowsIn(p, v1alpha1.ObjectPending)); {
	case p.Status.Pending != nil:
		setState(p, kinds.Reconciling, v1alpha1.ReasonWaitingForPackages, w.pendingMove(p).describeWait())
	case rejected >= 0:
		setState(p, kinds.Stalled, v1alpha1.ReasonBlocked, describeRow(blocked[rejected])+andMore(len(blocked)-1))
	case stopped >= 0:
		setState(p, kinds.Stalled, v1alpha1.ReasonRolloutStopped, describeRow(notReady[stopped]))
	case len(blocked) > 0:
		setState(p, kinds.Reconciling, v1alpha1.ReasonBlocked, describeRow(blocked[0])+andMore(len(blocked)-1))
	case len(unfinished) > 0:
		setState(p, kinds.Reconciling, v1alpha1.ReasonInstalling, describeRow(unfinished[0])+andMore(len(unfinished)-1))
	default:
		setState(p, kinds.Ready, v1alpha1.ReasonInstalled, describeInstalled(p))
	}
}

func describeInstalled(p *v1alpha1.Package) string {
	root := p.Status.Current().Root()
	message := fmt.Sprintf("%s %s is installed", root.Name, root.Version)
	for _, state := range []v1alpha1.PackageObjectState{v1alpha1.ObjectModified, v1alpha1.ObjectKept} {
		if rows := rowsIn(p, state); len(rows) > 0 {
			message += fmt.Sprintf("; %s: %s%s", strings.ToLower(string(state)), keyOfRow(rows[0]), andMore(len(rows)-1))
		}
	}
	if missing := p.Status.MissingCRDs; len(missing) > 0 {
		message += fmt.Sprintf(", without %s: %s", v1alpha1.Count(len(missing), "CRD"), describeRow(missing[0]))
	}
	return message
}

// lacksAnything says whether a Package that is written lacks something of whose arrival no event tells.
func lacksAnything(p *v1alpha1.Package) bool {
	return len(p.Status.MissingCRDs) > 0 || indexOfReason(p.Status.Objects, v1alpha1.ReasonNeedsRight) >= 0
}

func isRollingOut(p *v1alpha1.Package) bool {
	return indexOfReason(p.Status.Objects, v1alpha1.ReasonRolloutProgressing) >= 0
}

func indexOfReason(rows []v1alpha1.PackageObject, reason string) int {
	return slices.IndexFunc(rows, func(row v1alpha1.PackageObject) bool { return row.Reason == reason })
}

func rowsIn(p *v1alpha1.Package, state v1alpha1.PackageObjectState) []v1alpha1.PackageObject {
	return slices.DeleteFunc(slices.Clone(p.Status.Objects), func(row v1alpha1.PackageObject) bool { return row.State != state })
}

func describeRow(row v1alpha1.PackageObject) string {
	text := keyOfRow(row).String() + ": " + row.Message
	if row.Message == "" {
		text += "it is not written yet"
	}
	if row.Command != "" && len(row.Command) <= maxCommand {
		text += ". Run there: " + row.Command
	}
	return text
}

func andMore(count int) string {
	if count == 0 {
		return ""
	}
	return fmt.Sprintf(" (and %d more in status.objects)", count)
}

func setState(p *v1alpha1.Package, state kinds.State, reason, message string) {
	p.Status.ObservedGeneration = p.Generation
	kinds.SetState(&p.Status.Conditions, p.Generation, state, reason, message)
}

func setInstalling(p *v1alpha1.Package) {
	root := p.Status.Current().Root()
	setState(p, kinds.Reconciling, v1alpha1.ReasonInstalling, fmt.Sprintf("krop installs %s %s", root.Name, root.Version))
}

func readyOf(p *v1alpha1.Package) metav1.Condition { return kinds.ReadyOf(p.Status.Conditions) }
