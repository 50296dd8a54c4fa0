package cli

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestTheRolloutOfAPackageEndsWhenItIsReadyOrStalled(t *testing.T) {
	for _, c := range []struct {
		reason, want   string
		ready, stalled metav1.ConditionStatus
		observed       int64
		waits, fails   bool
	}{
		{reason: v1alpha1.ReasonInstalled, ready: "True", observed: 2, want: "package/db successfully rolled out: why"},
		{reason: v1alpha1.ReasonInstalled, ready: "True", observed: 1, want: "Waiting", waits: true},
		{reason: v1alpha1.ReasonInstalling, observed: 2, want: "Rolling out revision 3: why", waits: true},
		{reason: v1alpha1.ReasonBlocked, stalled: "True", observed: 2, want: "is blocked: why", fails: true},
		{reason: v1alpha1.ReasonBlocked, observed: 2, want: "is blocked: why", fails: true},
		{reason: v1alpha1.ReasonWaitingForPackages, observed: 2, want: "why", waits: true},
		{reason: v1alpha1.ReasonRolloutStopped, stalled: "True", observed: 2, want: "krop rollback package/db", fails: true},
	} {
		p := &v1alpha1.Package{ObjectMeta: metav1.ObjectMeta{Name: "db", Generation: 2}}
		p.Status.Revision, p.Status.ObservedGeneration = 3, c.observed
		p.Status.Conditions = []metav1.Condition{
			{Type: v1alpha1.ConditionReady, Status: c.ready, Reason: c.reason, Message: "why"}, {Type: v1alpha1.ConditionStalled, Status: c.stalled},
		}
		var out strings.Builder
		said, err := packageRollout{}.print(&out, p, "")
		if c.waits != (said != "") || c.fails != (err != nil) || !strings.Contains(fmt.Sprint(out.String(), err), c.want) {
			t.Errorf("%+v: printed %q, waits for %q, %v", c, out.String(), said, err)
		}
	}
}

func TestTheRolloutOfAPackageNamesItsBlueprintsWithSkippedInstances(t *testing.T) {
	behind := []v1alpha1.RevisionInstances{{Revision: 1, Ready: 2}, {Revision: 2, Ready: 5}}
	rollouts := map[string]*v1alpha1.RolloutStatus{
		"pinned":   {State: v1alpha1.RolloutComplete, Revision: 2, Instances: behind},
		"kept":     {State: v1alpha1.RolloutComplete, Revision: 2, Instances: behind},
		"manual":   {State: v1alpha1.RolloutComplete, Revision: 2, Instances: behind, Strategy: v1alpha1.RolloutManual},
		"complete": {State: v1alpha1.RolloutComplete, Revision: 2, Instances: behind[1:]},
		"new":      nil,
	}
	rollout := packageRollout{blueprint: func(name string) (*v1alpha1.ResourceGraphDefinition, error) {
		state, mayRead := rollouts[name]
		if !mayRead {
			return nil, errors.New("forbidden")
		}
		return &v1alpha1.ResourceGraphDefinition{Status: v1alpha1.ResourceGraphDefinitionStatus{Rollout: state}}, nil
	}}
	p := &v1alpha1.Package{ObjectMeta: metav1.ObjectMeta{Name: "db"}}
	p.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: "True", Message: "db 2.0.0 is installed"}}
	p.Status.Objects = []v1alpha1.PackageObject{{Kind: "Function", Name: "pinned"}, {Kind: "ResourceGraphDefinition", Name: "kept", State: v1alpha1.ObjectKept}}
	for _, name := range []string{"unreadable", "complete", "manual", "new", "pinned"} {
		p.Status.Objects = append(p.Status.Objects, v1alpha1.PackageObject{Kind: "ResourceGraphDefinition", Name: name, State: v1alpha1.ObjectInstalled})
	}

	var out strings.Builder
	const want = `package/db successfully rolled out: db 2.0.0 is installed
rgd/pinned: The rollout has skipped 2 instances. It skips those that are pinned, paused, held or orphaned, those whose protected data it would take, and those that can't get the revision.
See in which workspaces: krop consumers rgd/pinned
`
	if said, err := rollout.print(&out, p, ""); said != "" || err != nil || out.String() != want {
		t.Errorf("printed %q, waits for %q, %v", out.String(), said, err)
	}
}
