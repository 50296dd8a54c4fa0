// Command faults plants the faults of this folder's YAML files in krop's sources, one at a time, and checks that a named test fails for
// each. It changes no file: the compiler gets an overlay. It runs at the root of the checkout.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"
)

func main() {
	only := flag.String("only", "", "a regular expression for the names of the faults to plant")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *only)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, only string) error {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("--only: %w", err)
	}
	faults, err := load()
	if err != nil {
		return err
	}
	faults = slices.DeleteFunc(faults, func(f fault) bool { return !pattern.MatchString(f.Name) })
	if len(faults) == 0 {
		return fmt.Errorf("no fault in %s has a name that matches %q", faultFiles, only)
	}
	fmt.Println("Running the tests without a fault.")
	if err := checkUnchanged(ctx, faults); err != nil {
		return err
	}
	return plantEach(ctx, faults)
}

func plantEach(ctx context.Context, faults []fault) error {
	missed := 0
	for _, f := range faults {
		err := checkCaught(ctx, f)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			missed++
			fmt.Printf("MISSED  %s: %v\n", f.Name, err)
		default:
			fmt.Printf("caught  %s, by %s\n", f.Name, f.Test)
		}
	}
	if missed > 0 {
		return fmt.Errorf("%d of %d faults were missed", missed, len(faults))
	}
	fmt.Printf("%d of %d faults were caught.\n", len(faults), len(faults))
	return nil
}
