package testcase

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"
	"sigs.k8s.io/yaml"
)

// diffContext is the number of unchanged lines around a change, as in diff -u.
const diffContext = 3

// Outcome is what comes of an instance, or the part of it that a case expects.
type Outcome struct {
	// Children has for each id an object, a list for forEach, or a map by key for a produced resource. An empty list means none.
	Children Fields `json:"children,omitzero"`
	// Waiting says what each id waits for.
	Waiting Fields `json:"waiting,omitzero"`
	Status  Fields `json:"status,omitzero"`
	// Conditions are by type.
	Conditions Fields `json:"conditions,omitzero"`
	// Error is why the instance is rejected, or fails. The other fields are nil then.
	Error string `json:"error,omitzero"`
}

func (o Outcome) hasResult() bool {
	return o.Children != nil || o.Waiting != nil || o.Status != nil || o.Conditions != nil
}

// Check compares an outcome with expect. An error that the case doesn't name is a failure.
func (c *Case) Check(got Outcome) error {
	want := Outcome{}
	if c.Expect != nil {
		want = *c.Expect
	}
	if want.Error != "" || got.Error != "" {
		return compareErrors(want.Error, got.Error)
	}
	expected, err := yaml.Marshal(want)
	if err != nil {
		return err
	}
	actual, err := yaml.Marshal(Outcome{
		Children: fieldsLike(want.Children, got.Children), Waiting: fieldsLike(want.Waiting, got.Waiting),
		Status: fieldsLike(want.Status, got.Status), Conditions: fieldsLike(want.Conditions, got.Conditions),
	})
	if err != nil {
		return err
	}
	return diff("expected", string(expected), string(actual))
}

func compareErrors(want, got string) error {
	switch want = strings.TrimSpace(want); {
	case got == "":
		return fmt.Errorf("expected an error with %q, but there is none", want)
	case want == "":
		return errors.New(got)
	case !strings.Contains(got, want):
		return diff("expected error", want+"\n", got+"\n")
	default:
		return nil
	}
}

// fieldsLike leaves out the fields that want doesn't name. An empty want gets all, so that it only equals an empty map.
// A null in want equals an absent field.
func fieldsLike(want, got Fields) Fields {
	if want == nil {
		return nil
	}
	out := Fields{}
	for name, wanted := range want {
		if wanted == nil {
			out[name] = nil
		}
	}
	for name, value := range got {
		if wanted, isNamed := want[name]; isNamed || len(want) == 0 {
			out[name] = valueLike(wanted, value)
		}
	}
	return out
}

func valueLike(want, got any) any {
	switch got := got.(type) {
	case Fields:
		if want, is := want.(Fields); is {
			return fieldsLike(want, got)
		}
	case []any:
		want, _ := want.([]any)
		items := slices.Clone(got)
		for i := range min(len(want), len(got)) {
			items[i] = valueLike(want[i], got[i])
		}
		return items
	}
	return got
}

// diff is nil for equal texts.
func diff(name, want, got string) error {
	if want == got {
		return nil
	}
	lines := func(text string) []string { return difflib.SplitLines(strings.TrimSuffix(text, "\n")) }
	text, err := difflib.GetUnifiedDiffString(difflib.UnifiedDiff{A: lines(want), B: lines(got), FromFile: name, ToFile: "actual", Context: diffContext})
	return errors.Join(err, errors.New(strings.TrimSuffix(text, "\n")))
}
