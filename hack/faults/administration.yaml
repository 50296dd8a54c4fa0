- name: administration-backups-of-another-storage
  breaks: 'docs/admin/back-up-and-restore.md: krop never deletes a backup of another storage'
  file: pkg/storage/backup/schedule.go
  replace: 'file.Storage != s.Storage || '
  with: ''
  package: pkg/storage/backup
  test: TestBackupsOfALostVolumeStayAndDoNotCount

- name: administration-backup-fails
  breaks: 'docs/admin/back-up-and-restore.md: old backups go only after a complete one'
  file: pkg/storage/backup/schedule.go
  replace: 'return errors.Join(err, notRemoved)'
  with: 'notRemoved = err'
  package: pkg/storage/backup
  test: TestAFailedBackupDeletesNothingAndIsTriedAgain

- name: administration-audit-user
  breaks: 'docs/admin/monitor.md: a client cannot choose its name in an audit event'
  file: pkg/apiserver/access.go
  replace: ' && a.kcp.IsKnownToNameUsers()'
  with: ''
  package: pkg/apiserver
  test: TestAuditNamesOnlyAUserWhomTheShardVouchesFor
