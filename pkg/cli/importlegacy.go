package cli

import (
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/internal/commands/crossplane"
)

// legacyConversion is that of release a99e00fc. It knows no claims and no operations.
type legacyConversion struct{ *crossplaneImport }

func (c legacyConversion) read() []crossplane.Note {
	apis, notes := crossplane.ReadLegacy(objectsOf(c.in.documents), objectsOf(slices.Concat(c.examples, c.in.documents)))
	for _, api := range apis {
		c.addAPI(api)
	}
	return notes
}

func (legacyConversion) addComposites() {}

func (legacyConversion) operations() ([]string, []crossplane.Note, error) { return nil, nil, nil }

func (legacyConversion) builtInFunctions() []string { return nil }

func (c legacyConversion) unused() (warnings []problem) {
	for _, d := range c.in.documents {
		if !crossplane.LegacyConverts(d.Object) && !d.definesKind() && !c.options.Composites.Has(d.Object.GroupVersionKind().GroupKind()) {
			warnings = append(warnings, d.warning("", d.title()+" is not converted: it is no definition, Composition or Function of Crossplane"))
		}
	}
	return warnings
}

func (c legacyConversion) decisions(result *draft) (problems []problem) {
	for _, d := range result.compiled.documents {
		b := result.compiled.blueprintIn(d)
		problems = append(problems, result.compiled.decisions(b)...)
		for _, used := range b.usedKinds() {
			if _, err := c.in.kinds.Resolve(used.target, used.gvk); err != nil && !c.options.Composites.Has(used.gvk.GroupKind()) {
				problems = append(problems, b.warning(used.field, fmt.Sprintf(
					"the scope of %s is guessed, and its objects are not checked: give the file that defines it by --schemas", used.gvk.GroupKind())))
			}
		}
	}
	return problems
}
