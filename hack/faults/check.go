package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// checkUnchanged runs the tests without a fault. One that fails anyway would catch every fault.
func checkUnchanged(ctx context.Context, faults []fault) error {
	var packages, tests []string
	for _, f := range faults {
		packages, tests = append(packages, "./"+f.Package), append(tests, f.Test)
	}
	if output, err := goTest(ctx, strings.Join(tests, "|"), packages...); err != nil {
		return fmt.Errorf("the tests fail without a fault: %w\n%s", err, output)
	}
	return nil
}

// checkCaught wants the named test itself to fail. A source that does not compile, or a server that does not start, catches nothing.
func checkCaught(ctx context.Context, f fault) error {
	dir, err := os.MkdirTemp("", "krop-fault-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	overlay, err := f.writeOverlay(dir)
	if err != nil {
		return err
	}
	output, _ := goTest(ctx, f.Test, "-overlay="+overlay, "./"+f.Package)
	if !strings.Contains(output, "--- FAIL: "+f.Test+" (") {
		return fmt.Errorf("%s has not failed:\n%s", f.Test, output)
	}
	return nil
}

func goTest(ctx context.Context, tests string, args ...string) (string, error) {
	command := exec.CommandContext(ctx, "go", append([]string{"test", "-count=1", "-vet=off", "-failfast", "-run=^(" + tests + ")$"}, args...)...)
	output, err := command.CombinedOutput()
	return string(output), err
}
