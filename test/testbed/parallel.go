package testbed

import "flag"

// RunFewAtOnce lets four tests of a package run at once.
//
// Deprecated: the Makefile has one limit for all packages.
func RunFewAtOnce() error {
	flag.Parse()
	return flag.Set("test.parallel", "4")
}
