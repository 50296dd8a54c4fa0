package main

import (
	"strings"
	"testing"
)

func TestOnlyListedSkipsPass(t *testing.T) {
	listed := `{"Action": "output", "Package": "a", "Test": "TestA", "Output": "` + allowed[0] + `"}`
	for events, passes := range map[string]bool{
		`{"Action": "pass", "Package": "a", "Test": "TestA"}`:          true,
		`{"Action": "skip", "Package": "a"}`:                           true,
		`{"Action": "skip", "Package": "a", "Test": "TestA"}`:          false,
		listed + `{"Action": "skip", "Package": "a", "Test": "TestA"}`: true,
		listed + `{"Action": "skip", "Package": "b", "Test": "TestA"}`: false,
		`{"Action": "sk`: false,
	} {
		if err := check(strings.NewReader(events)); (err == nil) != passes {
			t.Errorf("%s: error %v, want to pass: %v", events, err, passes)
		}
	}
}
