package ui

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

var runStart = metav1.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// followedInstances makes instances from CLUSTER/NAME. The name is the UID too. Only "new" is newer than the run, and only "other" has a label.
func followedInstances(names string) *followed {
	var items []unstructured.Unstructured
	for each := range strings.FieldsSeq(names) {
		cluster, name, _ := strings.Cut(each, "/")
		instance := unstructured.Unstructured{}
		instance.SetAnnotations(map[string]string{logicalcluster.AnnotationKey: cluster})
		instance.SetNamespace("default")
		instance.SetName(name)
		instance.SetUID(types.UID(name))
		instance.SetCreationTimestamp(runStart)
		switch name {
		case "new":
			instance.SetCreationTimestamp(metav1.NewTime(runStart.Add(time.Second)))
		case "other":
			instance.SetLabels(map[string]string{"other": "true"})
		}
		items = append(items, instance)
	}
	out := &followed{trim: onlyRevision, changed: func() {}, tried: make(chan struct{})}
	out.replace(0, items)
	return out
}

func TestARunNamesTheInstancesThatItHasSkipped(t *testing.T) {
	t.Parallel()
	selector, err := labels.Parse("!other")
	if err != nil {
		t.Fatal(err)
	}
	done := runSummary{State: v1alpha1.RunSucceeded, Subject: &v1alpha1.RunObject{UID: "done"}}
	stored := runSummary{State: v1alpha1.RunSkipped, Subject: &v1alpha1.RunObject{UID: "shop"}}
	parts := []runSummary{done}
	const all = "a/done a/shop b/blog a/new a/other"
	for name, c := range map[string]struct {
		state     v1alpha1.RunState
		parts     []runSummary
		instances string
		want      string
	}{
		"by path":                 {v1alpha1.RunSucceeded, parts, all, "2 root:east/default/blog root:west/default/shop"},
		"one has a part":          {v1alpha1.RunSucceeded, []runSummary{done, stored}, all, "1 root:east/default/blog"},
		"one is deleted":          {v1alpha1.RunSucceeded, parts, "a/done a/shop", "2 root:west/default/shop"},
		"one has gained a label":  {v1alpha1.RunSucceeded, parts, all + " b/late", "2"},
		"a part is deleted":       {v1alpha1.RunSucceeded, nil, "a/done a/shop", "2"},
		"none may be read":        {v1alpha1.RunSucceeded, parts, "", "2"},
		"their turn may yet come": {v1alpha1.RunRunning, parts, all, ""},
	} {
		run := runSummary{State: c.state, Started: &runStart, Instances: &v1alpha1.RunProgress{Total: 3, Succeeded: 1, Skipped: 2}}
		selected := &selection{selector: selector, all: followedInstances(c.instances)}
		skipped := skippedBy(run, c.parts, func() []*unstructured.Unstructured { return selected.instances(t.Context(), "backup") })
		known := kcp.ConsumerPaths{"a": logicalcluster.NewPath("root:west"), "b": logicalcluster.NewPath("root:east")}
		workspacePaths{known: known}.inSkipped(skipped)
		if got := describeSkipped(skipped); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func describeSkipped(skipped *skippedInstances) string {
	if skipped == nil {
		return ""
	}
	words := []string{fmt.Sprint(skipped.Count)}
	for _, each := range skipped.Instances {
		words = append(words, path.Join(each.Workspace, each.Namespace, each.Name))
	}
	return strings.Join(words, " ")
}
