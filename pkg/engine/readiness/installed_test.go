package readiness

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

func TestTheWorkloadsOfAReleaseCountLikeChildren(t *testing.T) {
	const kind, installed = "helm.toolkit.fluxcd.io/v2 HelmRelease", `status: {conditions: [{type: Ready, status: "True"}]}`
	workloads := func(statuses ...string) *Installed {
		all := &Installed{}
		for _, status := range statuses {
			all.Workloads = append(all.Workloads, objectOf(t, "apps/v1 Deployment", "status: {replicas: 1, updatedReplicas: 1, "+status+"}"))
		}
		return all
	}
	const (
		works   = `readyReplicas: 1, availableReplicas: 1, conditions: [{type: Available, status: "True"}]`
		crashes = "readyReplicas: 0"
		gaveUp  = `conditions: [{type: Progressing, status: "False", reason: ProgressDeadlineExceeded}]`
	)
	release := objectOf(t, kind, installed)
	for name, c := range map[string]struct {
		Input
		want Level
	}{
		"none":             {Input{Installed: &Installed{Workloads: []*unstructured.Unstructured{}}}, Ready},
		"all work":         {Input{Installed: workloads(works, works)}, Ready},
		"one crashes":      {Input{Installed: workloads(works, crashes)}, NotReady},
		"one has failed":   {Input{Installed: workloads(crashes, gaveUp, crashes)}, Failed},
		"readyWhen":        {Input{Installed: workloads(crashes), ReadyWhen: SaysReady}, Ready},
		"not looked at":    {Input{Installed: &Installed{Unchecked: "why"}}, Unchecked},
		"host is not read": {Input{Installed: &Installed{IsUnread: true}}, NotReady},
	} {
		c.Object, c.Known = release, knownkinds.Find(release.GroupVersionKind())
		if got := Of(c.Input); got.Level != c.want {
			t.Errorf("%s: got %+v, want level %d", name, got, c.want)
		}
	}
}

func TestAFirstInstallShowsItsReason(t *testing.T) {
	release := objectOf(t, "helm.toolkit.fluxcd.io/v2 HelmRelease",
		`status: {observedGeneration: -1, conditions: [{type: Ready, status: "False", reason: InstallFailed, observedGeneration: 1}]}`)
	release.SetGeneration(1)
	if got := Of(Input{Object: release, Known: knownkinds.Find(release.GroupVersionKind())}); got.Reason != "InstallFailed" || !got.IsOutdated {
		t.Errorf("got %+v", got)
	}
}

func TestAReleaseThatTriesAgainShowsWhyItHasFailed(t *testing.T) {
	release := objectOf(t, "helm.toolkit.fluxcd.io/v2 HelmRelease", `status: {conditions: [
		{type: Reconciling, status: "True", reason: ProgressingWithRetry, message: soon}, {type: Ready, status: "False", reason: InstallFailed}]}`)
	if got := Of(Input{Object: release, Known: knownkinds.Find(release.GroupVersionKind())}); got.Reason != "InstallFailed" || got.Level != NotReady {
		t.Errorf("got %+v", got)
	}
}
