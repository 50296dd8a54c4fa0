//go:build !linux

package resident

// ReleaseBinary does nothing on this system.
func ReleaseBinary() error { return nil }
