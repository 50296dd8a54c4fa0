package main

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestCommandsWithProgressExist(t *testing.T) {
	for path := range longCommands {
		if command, rest, err := newRootCommand().Find(strings.Fields(path)); err != nil || len(rest) > 0 || command.RunE == nil {
			t.Errorf("there is no command krop %s: %v", path, err)
		}
	}
}

func TestASlowCommandShowsProgressOnStderrOnly(t *testing.T) {
	root := newRootCommand()
	root.SetArgs([]string{"restore", "-", "--data-dir=" + t.TempDir()})
	var stdout, stderr strings.Builder
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	synctest.Test(t, func(t *testing.T) {
		stdin, sender := io.Pipe()
		root.SetIn(stdin)
		go func() {
			_, err := sender.Write(make([]byte, 2<<20))
			time.Sleep(3 * time.Second)
			_ = sender.CloseWithError(err)
		}()
		if root.Execute() == nil {
			t.Error("zeros are restored as a backup")
		}
	})
	if stdout.Len() > 0 || stderr.String() != "Reading the backup: 2 MiB (2s)\n" {
		t.Errorf("stdout is %q, and stderr %q", &stdout, &stderr)
	}
}
