package shipping

import (
	"context"
	"os"
	"testing"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

var (
	bed *fixture.Bed
	// templating is the function of the database example.
	templating *testbed.Function
)

func TestMain(m *testing.M) {
	os.Exit(fixture.Suite{
		Options: testbed.Options{WithoutHost: true, PlainWorkspaces: true, KropFlags: []string{"--resync=1h"}},
		Prepare: startFunction,
		Settles: true,
	}.Run(m, &bed))
}

func startFunction(ctx context.Context) (err error) {
	if templating, err = bed.StartFunction(ctx, testbed.FunctionOptions{Program: testbed.GoTemplating}); err != nil {
		return err
	}
	return bed.Apply(ctx, testbed.Provider, templating.Manifest("go-templating")) // as on the playground
}
