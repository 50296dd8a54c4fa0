package composites

import (
	"context"
	"os"
	"testing"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

var bed *fixture.Bed

// The provider has the Functions go-templating and patch-and-transform. A test that disturbs a function starts its own.
var shared = map[string]testbed.FunctionProgram{"go-templating": testbed.GoTemplating, "patch-and-transform": testbed.PatchAndTransform}

// functionManifests register them in a provider's workspace.
var functionManifests []string

func TestMain(m *testing.M) {
	os.Exit(fixture.Suite{
		Options: testbed.Options{Workloads: true, ManagedResources: true, PlainWorkspaces: true, AuditHost: true, KropFlags: []string{"--resync=1h"}},
		Prepare: startFunctions,
		Settles: true,
	}.Run(m, &bed))
}

func startFunctions(ctx context.Context) error {
	for name, program := range shared {
		function, err := bed.StartFunction(ctx, testbed.FunctionOptions{Program: program})
		if err != nil {
			return err
		}
		functionManifests = append(functionManifests, function.Manifest(name))
		if err := bed.Apply(ctx, testbed.Provider, function.Manifest(name)); err != nil {
			return err
		}
	}
	return nil
}
