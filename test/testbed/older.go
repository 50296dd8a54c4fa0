package testbed

import (
	"errors"
	"os"
	"path/filepath"
)

// WithKropOf makes an empty folder a value for Options.Checkout: it gets the krop and the manifests of an older checkout, and the other
// binaries of this one.
func WithKropOf(older, checkout, dir string) error {
	binaries, err := filepath.Glob(filepath.Join(checkout, "bin", "*"))
	err = errors.Join(err, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	for _, binary := range binaries {
		if name := filepath.Base(binary); name != kropBinary {
			err = errors.Join(err, os.Symlink(binary, filepath.Join(dir, "bin", name)))
		}
	}
	for _, part := range []string{filepath.Join("bin", kropBinary), "manifests"} {
		err = errors.Join(err, os.Symlink(filepath.Join(older, part), filepath.Join(dir, part)))
	}
	return err
}
