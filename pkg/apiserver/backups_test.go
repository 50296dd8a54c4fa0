package apiserver

import (
	"strings"
	"testing"
)

func TestBackupsNeedADirectoryThatOutlivesTheData(t *testing.T) {
	for dir, want := range map[string]string{
		"data-backups": "", "data": "--data-dir", "./data/backups/": "--data-dir", "backups.go": "not a directory",
	} {
		options := NewOptions()
		options.Etcd.DataDir, options.BackupDir = "data", dir
		problems := options.validateBackups()
		if (len(problems) == 0) != (want == "") {
			t.Errorf("%s: got %v, want %q", dir, problems, want)
		}
		for _, problem := range problems {
			if !strings.Contains(problem.Error(), want) {
				t.Errorf("%s: got %v, want %q", dir, problem, want)
			}
		}
	}
}
