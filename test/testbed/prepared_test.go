package testbed_test

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// Both beds get the lowest free ports, and so the same prepared folder, unless another package is faster.
func TestATestBedFindsNothingOfAnEarlierOne(t *testing.T) {
	for range 2 {
		bed := start(t, testbed.Options{WithoutKrop: true, WithoutHost: true})
		created, err := bed.Kubectl(testbed.Consumer).Run(t.Context(), "create", "configmap", "once")
		if err != nil || !strings.Contains(created.Stdout, "created") {
			t.Fatalf("%+v: %v", created, err)
		}
		if err := bed.Stop(); err != nil {
			t.Fatal(err)
		}
	}
}
