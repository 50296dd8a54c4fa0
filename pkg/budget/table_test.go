package budget

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func TestBoundsAreComplete(t *testing.T) {
	names := map[string]bool{}
	for _, bound := range All() {
		if bound.Name == "" || bound.Of == "" || bound.Why == "" || bound.Answer == "" || bound.Default <= 0 {
			t.Errorf("%+v lacks something", bound)
		}
		if _, err := strconv.Atoi(bound.Answer); err == nil && bound.advice == "" {
			t.Errorf("%s rejects requests, and does not say what to do", bound.Name)
		}
		if !strings.HasPrefix(bound.Of, "the ") {
			t.Errorf("%q cannot begin the sentence of a message", bound.Of)
		}
		if names[bound.Name] || names[bound.Of] {
			t.Errorf("there are two of %s", bound.Name)
		}
		names[bound.Name], names[bound.Of] = true, true
		if bound.Most > 0 && bound.Default > bound.Most {
			t.Errorf("the default of %s is more than it may be", bound.Name)
		}
	}
}

func TestEveryRefusalNamesItsBound(t *testing.T) {
	limits := Limits{Resources: 2}
	if err := limits.Check(Resources, 2); err != nil {
		t.Errorf("as much as is allowed: %v", err)
	}
	for err, want := range map[error]string{
		limits.Check(Resources, 3):                                       "the number of resources in the blueprint is 3, but the limit is 2. Split the blueprint, or ask krop's administrator to raise --max-resources",
		limits.More(ChildBytes):                                          "the size of the child exceeds the limit of 1,048,576 bytes. Put less data into it, or ask krop's administrator to raise --max-child-bytes",
		limits.Exceeded(CPUSeconds, "all are busy"):                      "the time to wait for a free CPU exceeds the limit of 5 seconds (all are busy). Try again later",
		Limits{BlueprintBytes: BlueprintBytes.Most}.More(BlueprintBytes): "the size of the blueprint exceeds the limit of 1,048,576 bytes. Split the blueprint",
	} {
		if err == nil || err.Error() != Prefix+want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if !IsBusy(fmt.Errorf("wrapped: %w", limits.More(Writes))) || IsBusy(limits.More(Resources)) {
		t.Error("what may be had a moment later is told from what may not")
	}
}
