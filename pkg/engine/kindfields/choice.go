package kindfields

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// choice is what the paths say of one field.
type choice struct {
	// whole chooses all subfields that are not left out.
	whole, leftOut bool
	below          map[string]*choice
	// at and text are the first path that leads through the field.
	at   *field.Path
	text string
}

func (c *choice) step(name string, at *field.Path, text string) *choice {
	if c.below == nil {
		c.below = map[string]*choice{}
	}
	if c.below[name] == nil {
		c.below[name] = &choice{at: at, text: text}
	}
	return c.below[name]
}

// maxSteps bounds a path. Below an object that keeps unknown fields, any path exists, and costs the square of its length.
const maxSteps = 32

// rejectsAsTooLong reports a path with too many steps.
func (c *cutter) rejectsAsTooLong(text string, at *field.Path) bool {
	isTooLong := len(knownkinds.ParsePath(text)) > maxSteps
	if isTooLong {
		c.errs = append(c.errs, field.Invalid(at, field.OmitValueType{}, fmt.Sprintf("a path can have at most %d steps", maxSteps)))
	}
	return isTooLong
}

func (c *cutter) choose(paths []string, at *field.Path) *choice {
	root := &choice{}
	for i, text := range paths {
		if c.rejectsAsTooLong(text, at.Index(i)) {
			continue
		}
		path, last := knownkinds.ParsePath(text), root
		if path == nil && text != All {
			c.errs = append(c.errs, field.Invalid(at.Index(i), text, `expected a path, such as storage.size, users[*].name or labels["example.org/team"]`))
			continue
		}
		for _, name := range path {
			last = last.step(name, at.Index(i), text)
		}
		last.whole = true
	}
	return root
}

func (c *cutter) leaveOut(root *choice, paths []string, at *field.Path) {
	for i, text := range paths {
		if c.rejectsAsTooLong(text, at.Index(i)) {
			continue
		}
		last, isChosen := root, false
		for _, name := range knownkinds.ParsePath(text) {
			isChosen = isChosen || last.whole
			last = last.step(name, at.Index(i), text)
		}
		if !isChosen {
			c.errs = append(c.errs, field.Invalid(at.Index(i), text, "expected a path inside a chosen field, beginning with spec or status"))
		}
		last.leftOut = isChosen
	}
}
