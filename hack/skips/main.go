// Command skips reads the events of go test -json, and fails if a test was skipped that has to run in CI.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// allowed are texts in the output of tests that may skip.
var allowed = []string{
	// Kubernetes' storage suite skips two cases for a watch cache, which ignores the limit at version 0.
	"SKIP: TestSlowUpstreamSuites/List/cache/test_List_with_limit_at_resource_version_0",
}

type test struct{ Package, Test string }

type event struct {
	test
	Action, Output string
}

func main() {
	if err := check(os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func check(events io.Reader) error {
	var skipped error
	output := map[test][]string{}
	for decoder := json.NewDecoder(events); decoder.More(); {
		var e event
		if err := decoder.Decode(&e); err != nil {
			return fmt.Errorf("read the events of go test: %w", err)
		}
		output[e.test] = append(output[e.test], e.Output)
		// An event without a test is about a package that has none.
		if e.Action == "skip" && e.Test != "" && !slices.ContainsFunc(output[e.test], isAllowed) {
			skipped = errors.Join(skipped, fmt.Errorf("%s of %s was skipped, and has to run in CI", e.Test, e.Package))
		}
	}
	return skipped
}

func isAllowed(line string) bool {
	return slices.ContainsFunc(allowed, func(message string) bool { return strings.Contains(line, message) })
}
