package cli

import (
	"cmp"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/printers"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// noteChanges says what each revision has changed since the stored one before it. Scripts read the table of revisions, so this is for
// standard error.
func noteChanges(stderr io.Writer, newestFirst []v1alpha1.GraphRevision) error {
	if len(newestFirst) <= 1 {
		return nil
	}
	table := printers.GetNewTabWriter(stderr)
	fmt.Fprintln(table, "\nREVISION\tSINCE\tCHANGES")
	for i, before := range newestFirst[1:] {
		after := newestFirst[i].Spec
		fmt.Fprintf(table, "%d\t%d\t%s\n", after.Revision, before.Spec.Revision, printers.EscapeTerminal(describeChanges(before.Spec.Graph, after.Graph)))
	}
	return table.Flush()
}

// describeChanges names resources by their ids, and other parts by their fields.
func describeChanges(before, after v1alpha1.ResourceGraphDefinitionSpec) string {
	before, after = engine.Defaulted(before), engine.Defaulted(after)
	var added, changed, removed []string
	for _, resource := range after.Resources {
		if earlier := resourceOf(before, resource.ID); earlier.Resources == nil {
			added = append(added, resource.ID)
		} else if engine.SpecHash(earlier) != engine.SpecHash(resourceOf(after, resource.ID)) {
			changed = append(changed, resource.ID)
		}
	}
	for _, resource := range before.Resources {
		if resourceOf(after, resource.ID).Resources == nil {
			removed = append(removed, resource.ID)
		}
	}
	var parts []string
	for verb, names := range map[string][]string{"added": added, "changed": append(changed, changedFields(before, after)...), "removed": removed} {
		if len(names) > 0 {
			parts = append(parts, verb+" "+strings.Join(names, ", "))
		}
	}
	slices.Sort(parts)
	return cmp.Or(strings.Join(parts, "; "), "no resource or field")
}

// resourceOf is a spec with nothing but one resource. It has none if that is missing.
func resourceOf(spec v1alpha1.ResourceGraphDefinitionSpec, id string) (only v1alpha1.ResourceGraphDefinitionSpec) {
	for i := range spec.Resources {
		if spec.Resources[i].ID == id {
			only.Resources = spec.Resources[i : i+1]
		}
	}
	return only
}

// changedFields are those of the spec beside the resources.
func changedFields(before, after v1alpha1.ResourceGraphDefinitionSpec) (fields []string) {
	before.Resources, after.Resources = nil, nil
	was, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&before) // both came as JSON
	is, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&after)
	for _, name := range sets.List(sets.KeySet(was).Union(sets.KeySet(is))) {
		if !reflect.DeepEqual(was[name], is[name]) {
			fields = append(fields, "spec."+name)
		}
	}
	return fields
}
