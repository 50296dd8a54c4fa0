package cli

import (
	"fmt"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// packages shows what a write of a Package does to the versions, objects and instances of its workspace.
func (t *planText) packages(changes *v1alpha1.PackageChanges) {
	if len(changes.WaitsFor) > 0 {
		fmt.Fprintf(t, "\nThe following waits until you also change package/%s.\n", strings.Join(changes.WaitsFor, ", package/"))
	}
	if len(changes.Others) > 0 {
		fmt.Fprintf(t, "\nThis also changes package/%s.\n", strings.Join(changes.Others, ", package/"))
	}
	if len(changes.Packages) > 0 {
		t.WriteString("\nPackages:\n")
	}
	for _, of := range changes.Packages {
		switch {
		case of.From == "":
			t.line(v1alpha1.ActionCreate, of.Name+" "+of.To)
		case of.To == "":
			t.line(v1alpha1.ActionRelease, of.Name+" "+of.From)
		default:
			t.line(v1alpha1.ActionUpdate, strings.TrimSuffix(of.Name+" "+of.From+" → "+of.To+": "+of.Message, ": "))
		}
	}
	if len(changes.Objects) == 0 {
		t.WriteString("\nNo object would change.\n")
		return
	}
	t.WriteString("\nObjects:\n")
	for _, object := range changes.Objects {
		t.line(object.Action, strings.TrimSuffix(nameOfObject(object)+": "+object.Message, ": "))
		t.fields("      ", object.Fields, 0)
	}
	for _, object := range changes.Objects {
		if object.Instances != nil && object.Instances.Instances > 0 {
			fmt.Fprintf(t, "\nInstances of %s:\n", nameOfObject(object))
			t.blueprint(object.Instances)
		}
	}
}

func nameOfObject(object v1alpha1.ObjectChange) string {
	if object.Kind == "ResourceGraphDefinition" {
		return "rgd/" + object.Name
	}
	return strings.ToLower(object.Kind) + "/" + object.Name
}
