package main

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// TestARoundOfDefaultInstancesAndLastSteps is make chaos ONLY=life SEED=1 MINUTES=0.
func TestARoundOfDefaultInstancesAndLastSteps(t *testing.T) {
	findings, err := lifeChaos(t.Context(), options{seed: 1, rounds: 1, out: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range findings {
		t.Error(each)
	}
}

func TestBackupsFindUnsavedDataAndWrongSteps(t *testing.T) {
	object := func(uid types.UID, source string) *unstructured.Unstructured {
		made := &unstructured.Unstructured{Object: map[string]any{"data": map[string]any{"source": source}}}
		made.SetUID(uid)
		made.SetLabels(map[string]string{lockerLabel: "a"})
		return made
	}
	for _, each := range []struct {
		name  string
		then  func(*backups)
		wrong bool
	}{
		{"data goes after its step", func(b *backups) { b.giveUp("a"); b.sawStep(object("1", "data")); b.sawData(nil) }, false},
		{"data goes before its step", func(b *backups) { b.giveUp("a"); b.sawData(nil); b.sawStep(object("1", "data")) }, true},
		{"the step saves other data", func(b *backups) { b.giveUp("a"); b.sawStep(object("1", "other")); b.sawData(nil) }, true},
		{"a step runs twice", func(b *backups) { b.giveUp("a"); b.sawStep(object("1", "data")); b.sawStep(object("2", "data")) }, true},
		{"a step runs for a living instance", func(b *backups) { b.sawStep(object("1", "data")) }, true},
	} {
		b := newBackups(nil)
		b.sawData([]unstructured.Unstructured{*object("data", "")})
		each.then(b)
		if err := b.wrong(); (err != nil) != each.wrong {
			t.Errorf("%s: %v, want a finding: %t", each.name, err, each.wrong)
		}
	}
}
