package process_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.opendefense.cloud/krop/test/testbed/process"
)

func TestAProcessWithoutNetworkHasANamespaceOfItsOwn(t *testing.T) {
	ours, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	for _, without := range []bool{false, true} {
		p, err := process.Start(process.Spec{
			Name: "sleep", Path: "sleep", Args: []string{"60"}, LogFile: filepath.Join(t.TempDir(), "log"), WithoutNetwork: without,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Kill)
		if its, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", p.PID())); err != nil || (its != ours) != without {
			t.Errorf("WithoutNetwork is %t: its namespace is %s, and ours %s (%v)", without, its, ours, err)
		}
	}
}
