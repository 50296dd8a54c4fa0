package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/printers"

	"go.opendefense.cloud/krop/pkg/storage/backup"
)

const kibibyte = 1 << 10

// listBackups stands in for ls, which krop's image lacks. It opens no storage, since that may be lost.
func listBackups(dir string, args []string, out io.Writer) error {
	if len(args) > 0 {
		return errors.New("--list takes no FILE: name the directory with --backup-dir")
	}
	if dir == "" {
		return errors.New("--list needs --backup-dir, which the chart sets with backup.enabled")
	}
	files, err := backup.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--backup-dir: %w; the server creates it with its first backup, a minute after its start", err)
	}
	if err != nil {
		return fmt.Errorf("--backup-dir: %w", err)
	}
	if len(files) == 0 {
		return fmt.Errorf("%s has no scheduled backup: krop takes the first a minute after its start, or logs why it cannot", dir)
	}
	table := printers.GetNewTabWriter(out)
	fmt.Fprintln(table, "FILE\tSIZE\tAGE")
	for _, file := range files {
		fmt.Fprintf(table, "%s\t%dKi\t%s\n", file.Path, file.Bytes/kibibyte, duration.HumanDuration(time.Since(file.Taken)))
	}
	return table.Flush()
}
