package process_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.opendefense.cloud/krop/test/testbed/process"
)

func TestALauncherStartsTheProgramUnderTheSamePID(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	child, err := process.Start(process.Spec{
		Name: "sh", Launcher: []string{"env", "BY=launcher"}, Path: "sh", Args: []string{"-c", "echo $BY $$"}, LogFile: log,
	})
	if err != nil {
		t.Fatal(err)
	}
	<-child.Exited()
	got, err := os.ReadFile(log)
	if want := fmt.Sprintln("launcher", child.PID()); err != nil || string(got) != want {
		t.Errorf("it printed %q (%v), want %q", got, err, want)
	}
}
