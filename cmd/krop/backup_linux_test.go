package main

import (
	"os"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/cli"
)

func TestABackupIsNotWrittenToATerminal(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = terminal.Close() })
	root := newRootCommand()
	root.SetOut(cli.ForTerminal(terminal))
	root.SetArgs([]string{"backup", "-", "--data-dir=" + t.TempDir()})
	if err := root.Execute(); err == nil || !strings.Contains(err.Error(), "would damage the backup") {
		t.Errorf("got %v", err)
	}
}
