package main

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/test/testbed"
)

// TestARoundOfPlantedData is make chaos ONLY=data SEED=1 MINUTES=0.
func TestARoundOfPlantedData(t *testing.T) {
	findings, err := dataChaos(t.Context(), options{seed: 1, rounds: 1, out: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range findings {
		t.Error(each)
	}
}

func TestOutcomesFindLostDataAndSharedSecrets(t *testing.T) {
	claim, secret := datum{"a", "default/claim"}, map[string]string{"key": "private"}
	for _, each := range []struct {
		name  string
		then  func(*outcomes)
		wrong bool
	}{
		{"data stays", func(o *outcomes) { o.sawData(map[types.UID]datum{"1": claim}) }, false},
		{"data is replaced", func(o *outcomes) { o.sawData(map[types.UID]datum{"2": claim}) }, true},
		{"data goes on request", func(o *outcomes) { o.giveUp("a"); o.sawData(nil) }, false},
		{"data goes before the request", func(o *outcomes) { o.sawData(nil); o.giveUp("a") }, true},
		{"data goes on another's request", func(o *outcomes) { o.giveUp("b"); o.sawData(nil) }, true},
		{"a password is rotated", func(o *outcomes) { o.sawPassword(rotation{"a", "r2"}, "new") }, false},
		{"a password changes", func(o *outcomes) { o.sawPassword(rotation{"a", "r1"}, "new") }, true},
		{"a consumer has a value twice", func(o *outcomes) { o.sawSecret(testbed.Consumer, "two", secret) }, false},
		{"the other consumer has it", func(o *outcomes) { o.sawSecret(testbed.Consumer2, "two", secret) }, true},
	} {
		o := newOutcomes()
		o.sawData(map[types.UID]datum{"1": claim})
		o.sawPassword(rotation{"a", "r1"}, "old")
		o.sawSecret(testbed.Consumer, "one", secret)
		each.then(o)
		if err := o.wrong(); (err != nil) != each.wrong {
			t.Errorf("%s: %v, want a finding: %t", each.name, err, each.wrong)
		}
	}
}

func TestEachCarelessEditChangesOnePlace(t *testing.T) {
	for _, each := range depotEdits[1:] {
		if places := strings.Count(depotsBlueprint, each.replace[0]); places != 1 {
			t.Errorf("%s: depots.yaml has %q %d times", each.name, each.replace[0], places)
		}
	}
}
