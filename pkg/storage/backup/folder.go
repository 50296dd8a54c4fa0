package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// timeLayout sorts by time, and has no character that a file system or a shell minds.
const timeLayout = "20060102T150405Z"

// scheduledName has the time and the storage's id. Files with other names are somebody else's.
var scheduledName = regexp.MustCompile(`^krop-(\d{8}T\d{6}Z)-([0-9a-f-]{36})\.db$`)

func nameOf(taken time.Time, storage string) string {
	return "krop-" + taken.UTC().Format(timeLayout) + "-" + storage + ".db"
}

// File is a complete backup of a Schedule.
type File struct {
	Path string
	// Taken is from the name, which copying leaves as it is.
	Taken time.Time
	// Storage is the id of the storage that was saved.
	Storage string
	Bytes   int64
}

// List returns the scheduled backups of all storages in a folder, the oldest first.
func List(dir string) ([]File, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var files []File
	for _, entry := range entries {
		match := scheduledName.FindStringSubmatch(entry.Name())
		if match == nil || !entry.Type().IsRegular() {
			continue
		}
		taken, err := time.Parse(timeLayout, match[1])
		if err != nil {
			continue
		}
		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) { // a server has just deleted it
			continue
		}
		if err != nil {
			return nil, err
		}
		files = append(files, File{Path: filepath.Join(dir, entry.Name()), Taken: taken, Storage: match[2], Bytes: info.Size()})
	}
	return files, nil
}

// removePartial deletes what killed servers have left of their scheduled backups. The caller must hold the folder's lock.
func removePartial(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		name, isHidden := strings.CutPrefix(entry.Name(), ".")
		name, _, isPartial := strings.Cut(name, partialInfix)
		if isHidden && isPartial && scheduledName.MatchString(name) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, entry.Name())))
		}
	}
	return err
}
