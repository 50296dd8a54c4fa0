//go:build coverage

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/coverage"
	"slices"
	"time"
)

// coveragePeriod is how much of its work a killed process may leave uncounted.
const coveragePeriod = time.Second

// Go writes the counters when a program exits, and tests kill krop. Only make test-coverage builds this file.
func init() {
	if dir := os.Getenv("GOCOVERDIR"); dir != "" {
		go writeCounters(dir)
	}
}

// writeCounters keeps one current file of counters for this process.
func writeCounters(dir string) {
	pattern := filepath.Join(dir, fmt.Sprintf("covcounters.*.%d.*", os.Getpid()))
	foreign, _ := filepath.Glob(pattern) // of earlier processes with this ID
	for range time.Tick(coveragePeriod) {
		outdated, _ := filepath.Glob(pattern)
		if coverage.WriteCountersDir(dir) != nil {
			continue
		}
		for _, file := range outdated {
			if !slices.Contains(foreign, file) {
				_ = os.Remove(file)
			}
		}
	}
}
