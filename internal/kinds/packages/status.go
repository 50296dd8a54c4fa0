package packages

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/events"
)

// maxCommand keeps a condition readable. A longer command is only in its object's row.
const maxCommand = 2048

// summarize sets the conditions from the rows.
func summarize(p *v1alpha1.Package) {
	for _, row := range rowsIn(p, v1alpha1.ObjectNotReady) {
		if hasStopped(row.Message) && len(rowsIn(p, v1alpha1.ObjectBlocked)) == 0 {
			setReady(p, v1alpha1.ReasonRolloutStopped, describeRow(row))
			return
		}
	}
	for _, state := range []v1alpha1.PackageObjectState{v1alpha1.ObjectBlocked, v1alpha1.ObjectNotReady, v1alpha1.ObjectPending} {
		if rows := rowsIn(p, state); len(rows) > 0 {
			reason := v1alpha1.ReasonInstalling
			if state == v1alpha1.ObjectBlocked {
				reason = v1alpha1.ReasonBlocked
			}
			setReady(p, reason, describeRow(rows[0])+andMore(len(rows)-1))
			return
		}
	}
	root := p.Status.Current().Root()
	message := fmt.Sprintf("%s %s is installed", root.Name, root.Version)
	for _, state := range []v1alpha1.PackageObjectState{v1alpha1.ObjectModified, v1alpha1.ObjectKept} {
		if rows := rowsIn(p, state); len(rows) > 0 {
			message += fmt.Sprintf("; %s: %s%s", strings.ToLower(string(state)), keyOfRow(rows[0]), andMore(len(rows)-1))
		}
	}
	setReady(p, v1alpha1.ReasonInstalled, message)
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

// setReady also tells Helm and Flux whether to wait or to fail.
func setReady(p *v1alpha1.Package, reason, message string) {
	ready := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: p.Generation, Reason: reason, Message: message}
	abnormal := ready
	abnormal.Type, abnormal.Status = v1alpha1.ConditionReconciling, metav1.ConditionTrue
	switch reason {
	case v1alpha1.ReasonInstalled:
		ready.Status, abnormal.Type = metav1.ConditionTrue, ""
	case v1alpha1.ReasonBlocked, v1alpha1.ReasonVersionConflict, v1alpha1.ReasonRolloutStopped:
		abnormal.Type = v1alpha1.ConditionStalled
	}
	p.Status.ObservedGeneration = p.Generation
	p.Status.Conditions = slices.DeleteFunc(p.Status.Conditions, func(c metav1.Condition) bool { return c.Type != ready.Type && c.Type != abnormal.Type })
	meta.SetStatusCondition(&p.Status.Conditions, ready)
	if abnormal.Type != "" {
		meta.SetStatusCondition(&p.Status.Conditions, abnormal)
	}
}

func readyOf(p *v1alpha1.Package) metav1.Condition {
	if ready := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.ConditionReady); ready != nil {
		return *ready
	}
	return metav1.Condition{}
}

func setStatus(object *unstructured.Unstructured, status v1alpha1.PackageStatus) (err error) {
	object.Object["status"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(&status)
	return err
}

// save stores the status of p if it differs. It fails if the Package was written since it was read: a request may have added a revision.
func (c *Controller) save(ctx context.Context, p *v1alpha1.Package) error {
	stored, err := c.Packages.Get(ctx, keyOf(p))
	if err != nil {
		return err
	}
	before, err := ownkind.Decode[v1alpha1.Package](stored)
	switch {
	case err != nil:
		return err
	case before.ResourceVersion != p.ResourceVersion:
		return errChanged
	case equality.Semantic.DeepEqual(before.Status, p.Status):
		return nil
	}
	next := stored.DeepCopy()
	if err := setStatus(next, p.Status); err != nil {
		return err
	}
	if stored, err = c.Packages.Record(ctx, stored, next); err != nil {
		return err
	}
	p.ResourceVersion = stored.GetResourceVersion()
	for i := range p.Status.Conditions { // as they are stored
		p.Status.Conditions[i].LastTransitionTime = p.Status.Conditions[i].LastTransitionTime.Rfc3339Copy()
	}
	if ready := readyOf(p); ready.Reason != readyOf(before).Reason {
		at := events.Place{Target: v1alpha1.TargetProvider, Export: v1alpha1.ExportKey{Cluster: logicalcluster.From(p)}}
		isStalled := meta.IsStatusConditionTrue(p.Status.Conditions, v1alpha1.ConditionStalled)
		c.Events.Record(at, stored, events.Event{Warning: isStalled, Reason: ready.Reason, Message: ready.Message})
	}
	return nil
}
