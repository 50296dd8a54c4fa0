package testcase

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"go.opendefense.cloud/krop/internal/manifest"
)

// snapshotHeader marks the only files that --update overwrites.
const snapshotHeader = "# Written by krop test --update.\n"

// CheckSnapshot compares the output of krop render with NAME.snap, or writes it there. A case needs that file if it checks nothing else.
func (c *Case) CheckSnapshot(rendered string, update bool) (updated bool, _ error) {
	stem, _ := manifest.CaseStem(c.path)
	path, text := stem+".snap", snapshotHeader+rendered
	file, err := manifest.ReadText(path)
	isMissing := errors.Is(err, fs.ErrNotExist)
	recorded := strings.TrimSuffix(file.Text, "\n") + "\n"
	switch {
	case isMissing && (c.Expect != nil || c.EarlierBlueprint != ""), recorded == text:
		return false, nil
	case isMissing && !update:
		return false, fmt.Errorf("the case expects nothing: add expect, or write %s with --update", path)
	case err != nil && !isMissing:
		return false, err
	case !update:
		return false, fmt.Errorf("%w\nto accept the change, add --update", diff(path, recorded, text))
	case isLink(path), file.Text != "" && !strings.HasPrefix(recorded, snapshotHeader):
		return false, fmt.Errorf("%s was not written by krop test: move it away first", path)
	default:
		return true, os.WriteFile(path, []byte(text), 0o644)
	}
}

func isLink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}
