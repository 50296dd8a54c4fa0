package owners

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestAPolicyIsOnlyReportedIfTheWatchHasSeenIt(t *testing.T) {
	// A step with finalizers after the colon is about an object that is being deleted.
	for steps, want := range map[string]string{
		"list delete":                             "Background",
		"list update:x":                           "",
		"list update:x delete:x":                  "Background",
		"list update:orphan delete:orphan":        "Orphan",
		"list update:orphan,x update:x delete:x":  "Orphan",
		"list update:x update:orphan,x delete:x":  "Orphan",
		"list update:foregroundDeletion delete:x": "Foreground",
		"list:orphan,x delete:x":                  "Orphan",
		"list:x update:x delete:x":                "",
		"list update:x list:x delete:x":           "",
		"empty add:x update:x delete:x":           "",
		"list empty":                              "",
	} {
		var got []string
		seen := &deletions{listed: func() {}, report: func(_ metav1.Object, policy metav1.DeletionPropagation) { got = append(got, string(policy)) }}
		events := map[string]func(metav1.Object){
			"add": seen.Added, "update": seen.Modified, "delete": seen.Deleted,
			"list":  func(object metav1.Object) { seen.Replace([]metav1.Object{object}) },
			"empty": func(metav1.Object) { seen.Replace(nil) },
		}
		for step := range strings.FieldsSeq(steps) {
			object := &metav1.ObjectMeta{UID: "owner"}
			event, finalizers, deleting := strings.Cut(step, ":")
			if deleting {
				object.DeletionTimestamp, object.Finalizers = new(metav1.Now()), strings.Split(finalizers, ",")
			}
			events[event](object)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: reported %v, want %q", steps, got, want)
		}
	}
}
