package main

import "testing"

// TestARoundOfAFunction is make chaos ONLY=functions SEED=1 MINUTES=0.
func TestARoundOfAFunction(t *testing.T) {
	findings, err := functionChaos(t.Context(), options{seed: 1, rounds: 1, out: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range findings {
		t.Error(each)
	}
}
