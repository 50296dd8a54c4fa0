package server

import (
	"context"

	"go.opendefense.cloud/krop/pkg/storage/backup"
)

// takeBackups runs until ctx ends, if the flags ask for scheduled backups.
func (k *krop) takeBackups(ctx context.Context) {
	options := k.config.Options
	if options.BackupDir == "" {
		return
	}
	backup.Schedule{
		Dir: options.BackupDir, Interval: options.BackupInterval, Keep: options.BackupKeep,
		From: k.storage.Client(), Prefix: k.storage.Prefix(), Storage: k.storage.Installation,
	}.Run(ctx)
}
