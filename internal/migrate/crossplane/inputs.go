package crossplane

import (
	gojson "encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/json"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The groups of the inputs that can be read without running their functions.
const (
	patchingGroup       = "pt.fn.crossplane.io"
	templatingGroup     = "gotemplating.fn.crossplane.io"
	environmentGroup    = "environmentconfigs.fn.crossplane.io"
	extraResourcesGroup = "extra-resources.fn.crossplane.io"
)

// findings are what the input of a step says about it.
type findings struct {
	// objects without a kind patch the object of an earlier step.
	objects []object
	reads   []requirement
	// complete says that the step produces and reads no other kinds.
	complete bool
	// connects says that it returns connection details, and neverReady that it calls no object ready.
	connects, neverReady bool
	// observesDetails says that it may read back the details that it has returned.
	observesDetails bool
	// advice is what the author has to do about the step.
	advice []string
}

// inspect reads the input of a step.
func inspect(s step) findings {
	if FunctionName(s.FunctionRef.Name) == v1alpha1.FunctionAutoReady {
		return findings{complete: true}
	}
	if s.onlyFilters() {
		return findings{complete: true, neverReady: true}
	}
	switch s.inputGroup() {
	case patchingGroup:
		if in, valid := inputOf[patchingInput](s); valid {
			return in.inspect(s.inputAt())
		}
	case templatingGroup:
		if in, valid := inputOf[templatingInput](s); valid {
			return in.inspect(s.inputAt())
		}
	case environmentGroup, extraResourcesGroup:
		if in, valid := inputOf[readingInput](s); valid {
			return in.inspect()
		}
	}
	return findings{}
}

// sequencingInput is the input of function-sequencer.
type sequencingInput struct {
	AddsUsages bool `json:"enableDeletionSequencing"`
}

// onlyFilters says that the step returns some of the objects that it gets, and no others.
func (s step) onlyFilters() bool {
	in, valid := inputOf[sequencingInput](s)
	return valid && !in.AddsUsages && slices.Contains([]string{"sequencer", "cel-filter"}, FunctionName(s.FunctionRef.Name))
}

func inputOf[T typeRef | sequencingInput | patchingInput | templatingInput | readingInput](s step) (in T, valid bool) {
	valid = s.Input != nil && json.UnmarshalCaseSensitivePreserveInts(s.Input.Raw, &in) == nil
	return in, valid
}

func (s step) inputGroup() string {
	in, _ := inputOf[typeRef](s)
	return in.gvk().Group
}

// inputAt is the path of the input in the Composition.
func (s step) inputAt() string {
	if s.converted {
		return "spec"
	}
	return s.at + ".input"
}

// withField returns a JSON object with one field replaced. The others stay as they are, also unknown ones.
func withField[T any](raw []byte, name string, value T) (*runtime.RawExtension, error) {
	var fields map[string]gojson.RawMessage
	err := gojson.Unmarshal(raw, &fields)
	if err != nil {
		return nil, err
	}
	if fields[name], err = gojson.Marshal(value); err != nil {
		return nil, err
	}
	raw, err = gojson.Marshal(fields)
	return &runtime.RawExtension{Raw: raw}, err
}

// inspectSteps finds the objects of all steps.
func (c *composition) inspectSteps() {
	for i := range c.Spec.Pipeline {
		s := &c.Spec.Pipeline[i]
		s.found = inspect(*s)
		for _, o := range s.found.objects {
			switch {
			case o.gvk == c.Spec.CompositeTypeRef.gvk() && o.key == "": // the composite's status
			case o.gvk.Kind != "":
				c.objects = append(c.objects, &o)
			default:
				if j := slices.IndexFunc(c.objects, func(earlier *object) bool { return earlier.key == o.key }); j >= 0 {
					c.objects[j].patch(o)
				}
			}
		}
	}
}
