package blueprint_test

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func TestAddingACompositeOverInstancesIsRejectedWithTheFlagOfImport(t *testing.T) {
	withComposite := strings.Replace(piped, "  pipeline:\n", "  pipeline:\n    composite: {}\n", 1)
	for name, c := range map[string]struct {
		before, after string
		advisesEdit   bool
	}{
		"added":   {piped, withComposite, true},
		"removed": {withComposite, piped, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			s.functions = functions{"one", "two"}
			s.create(t, c.before)
			s.addInstance(t)
			const allowsBreaking = true
			_, err := s.edit(t, allowsBreaking, sized, c.after)
			found := causes(err)
			if !apierrors.IsInvalid(err) || len(found) != 1 || found[0].Field != "spec.pipeline.composite" {
				t.Fatalf("%v, want Invalid for the composite", err)
			}
			if strings.Contains(found[0].Message, "edit it by hand") != c.advisesEdit {
				t.Errorf("%s, want it to advise an edit by hand: %t", found[0].Message, c.advisesEdit)
			}
		})
	}
}
