package main

import "testing"

// TestARoundOfTheAgent is make chaos ONLY=agent SEED=1 MINUTES=0.
func TestARoundOfTheAgent(t *testing.T) {
	findings, err := agentChaos(t.Context(), options{seed: 1, rounds: 1, out: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range findings {
		t.Error(each)
	}
}
