package main

import (
	"fmt"
	"testing"

	"github.com/anishathalye/porcupine"
)

func findingsIn(t *testing.T, operations ...porcupine.Operation) []string {
	t.Helper()
	h := &history{operations: map[key][]porcupine.Operation{keys[0]: operations}}
	return h.check("consumer", t.TempDir())
}

func TestManyWritesWithoutAnswerOrEffectAreNoFinding(t *testing.T) {
	operations := []porcupine.Operation{none, created}
	for i := range int64(40) {
		operations = append(operations, at(4+i, never, input{verb: patch, value: fmt.Sprint(i)}, lost))
	}
	if wrong := findingsIn(t, append(operations, at(50, 51, input{verb: read}, shown("1", "a")))...); len(wrong) > 0 {
		t.Error(wrong)
	}
}

func TestAWriteWithoutAnswerExplainsOnlyItsOwnValue(t *testing.T) {
	unanswered := at(4, never, input{verb: patch, value: "b"}, lost)
	for text, want := range map[string]int{"a": 0, "b": 0, "c": 1} {
		if wrong := findingsIn(t, none, created, unanswered, at(5, 6, input{verb: read}, shown("1", text))); len(wrong) != want {
			t.Errorf("a read of %q: want %d findings, got %q", text, want, wrong)
		}
	}
}
