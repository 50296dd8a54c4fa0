package ui

import (
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

func TestMessagesNameWorkspacesByPathAndLeaveOtherNames(t *testing.T) {
	t.Parallel()
	const id, unknown = "2o4t0e6yb8v52yzp", "1111111111111111"
	known, loads := kcp.ConsumerPaths{}, 0
	paths := workspacePaths{known: known, load: func() {
		known[id] = logicalcluster.NewPath("root:team")
		loads++
	}}
	for text, want := range map[string]string{
		"shop in workspace " + id + ": it fails": "shop in workspace root:team: it fails",
		"failed for " + id + "/default/shop":     "failed for root:team/default/shop",
		"in " + id + ".":                         "in root:team.",
		"the namespace krop-" + id:               "the namespace krop-" + id,
		"the host db." + id + ".svc":             "the host db." + id + ".svc",
	} {
		if got := paths.in(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for range 2 {
		if got := paths.of(unknown); got != unknown {
			t.Errorf("a workspace without a path is called %q", got)
		}
	}
	if loads != 2 {
		t.Errorf("the paths were read %d times, want once for each workspace", loads)
	}
}

func TestARunKeepsThePathOfAWorkspaceThatHasLeft(t *testing.T) {
	t.Parallel()
	paths := workspacePaths{known: kcp.ConsumerPaths{"bound": logicalcluster.NewPath("root:bound")}, load: func() {}}
	for subject, want := range map[v1alpha1.RunObject]string{
		{Cluster: "left", Workspace: "root:left"}: "root:left",
		{Cluster: "bound"}:                        "root:bound",
		{Cluster: "unknown"}:                      "unknown",
		{Name: "watched"}:                         "",
	} {
		paths.inRun(&runSummary{Subject: &subject})
		if subject.Workspace != want {
			t.Errorf("got %+v, want the workspace %q", subject, want)
		}
	}
}
