package apiserver

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"
)

// By default, a restore loses an hour at most, and can go back a day.
const (
	defaultBackupInterval = time.Hour
	defaultBackupKeep     = 24
)

func (o *Options) addBackups(flags *pflag.FlagSet) {
	flags.StringVar(&o.BackupDir, "backup-dir", o.BackupDir,
		"Directory in which the server saves backups on a schedule. Put it on another volume than --data-dir. Replicas may share it. By default, the server takes no backups.")
	flags.DurationVar(&o.BackupInterval, "backup-interval", o.BackupInterval,
		"Time between two scheduled backups. It counts from the newest one, also after a restart.")
	flags.IntVar(&o.BackupKeep, "backup-keep", o.BackupKeep,
		"How many scheduled backups stay. Older ones are deleted once a new one is complete, but never those of another storage.")
}

func (o *Options) validateBackups() (problems []error) {
	if o.BackupDir == "" {
		return nil
	}
	if o.BackupInterval < time.Second {
		problems = append(problems, fmt.Errorf("--backup-interval is %s, and must be at least 1s", o.BackupInterval))
	}
	if o.BackupKeep < 1 {
		problems = append(problems, fmt.Errorf("--backup-keep is %d, and must be at least 1", o.BackupKeep))
	}
	info, err := os.Stat(o.BackupDir)
	if err == nil && !info.IsDir() {
		problems = append(problems, fmt.Errorf("--backup-dir %s is not a directory", o.BackupDir))
	}
	if len(o.Etcd.Servers) == 0 && isWithin(o.BackupDir, o.Etcd.DataDir) {
		problems = append(problems, fmt.Errorf("--backup-dir %s is in --data-dir, so the backups would be lost with the data", o.BackupDir))
	}
	return problems
}

func isWithin(path, dir string) bool {
	path, pathErr := filepath.Abs(path)
	dir, dirErr := filepath.Abs(dir)
	relative, err := filepath.Rel(dir, path)
	return pathErr == nil && dirErr == nil && err == nil && filepath.IsLocal(relative)
}
