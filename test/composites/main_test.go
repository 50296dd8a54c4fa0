package composites

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

var bed *testbed.Bed

// The provider has the Functions go-templating and patch-and-transform. A test that disturbs a function starts its own.
var shared = map[string]testbed.FunctionProgram{"go-templating": testbed.GoTemplating, "patch-and-transform": testbed.PatchAndTransform}

// functionManifests register them in a provider's workspace.
var functionManifests []string

func TestMain(m *testing.M) {
	code, err := run(context.Background(), m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func run(ctx context.Context, m *testing.M) (code int, err error) {
	if err := testbed.RunFewAtOnce(); err != nil {
		return 1, err
	}
	if bed, err = testbed.Start(ctx, testbed.Options{Workloads: true, ManagedResources: true, PlainWorkspaces: true, AuditHost: true, KropFlags: []string{"--resync=1h"}}); err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, bed.Stop()) }()
	for name, program := range shared {
		function, err := bed.StartFunction(ctx, testbed.FunctionOptions{Program: program})
		if err != nil {
			return 1, err
		}
		functionManifests = append(functionManifests, function.Manifest(name))
		if err := bed.Apply(ctx, testbed.Provider, function.Manifest(name)); err != nil {
			return 1, err
		}
	}
	if code = m.Run(); code == 0 {
		_, err = bed.Settled(ctx)
	}
	return code, err
}
