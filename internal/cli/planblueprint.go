package cli

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// blueprint shows what an edit does to the instances of a blueprint.
func (t *planText) blueprint(changes *v1alpha1.BlueprintChanges) {
	if changes.Instances == 0 && !slices.ContainsFunc(changes.Stages, func(stage v1alpha1.StageStatus) bool { return stage.Instances > 0 }) {
		t.WriteString("\nThere are no instances that could change.\n")
		return
	}
	for _, example := range changes.Examples {
		t.example(example)
	}
	t.WriteString("\n")
	if slices.ContainsFunc(changes.Resources, func(of v1alpha1.ResourceChanges) bool { return of.Action != v1alpha1.ActionWait }) {
		t.WriteString("Total:\n")
	}
	width := 0
	for _, of := range changes.Resources {
		width = max(width, len(of.ID))
	}
	for _, of := range changes.Resources {
		if of.Action != v1alpha1.ActionWait {
			t.line(of.Action, strings.TrimRight(fmt.Sprintf("%-*s   %d × %s %s", width, of.ID, of.Count, strings.ToLower(of.Kind), places[of.Target]), " "))
		}
	}
	summary := *changes
	summary.Examples = nil // they are above
	for _, text := range summary.Describe() {
		fmt.Fprintf(t, "%s%s\n", strings.ToUpper(text[:1]), text[1:])
	}
	if len(changes.LostData) > 0 {
		fmt.Fprintf(t, "%s\n", t.paint(red, "This change deletes or overwrites data, and needs a consent for these resources: "+strings.Join(changes.LostData, ", ")))
	}
}

func (t *planText) example(of v1alpha1.InstanceChanges) {
	fmt.Fprintf(t, "\n%s in workspace %s", path.Join(of.Namespace, of.Name), cmp.Or(of.Path, of.Workspace))
	switch {
	case of.Message != "":
		fmt.Fprintf(t, " can't get the new revision: %s\n", of.Message)
		return
	case len(of.LostData) > 0:
		fmt.Fprintf(t, " would lose data: %s", strings.Join(of.LostData, ", "))
	}
	t.children(of.Children)
}
