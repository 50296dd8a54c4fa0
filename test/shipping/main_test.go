package shipping

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

var (
	bed *testbed.Bed
	// templating is the function of the database example.
	templating *testbed.Function
)

func TestMain(m *testing.M) {
	code, err := run(context.Background(), m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func run(ctx context.Context, m *testing.M) (code int, err error) {
	if bed, err = testbed.Start(ctx, testbed.Options{WithoutHost: true, PlainWorkspaces: true, KropFlags: []string{"--resync=1h"}}); err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, bed.Stop()) }()
	if templating, err = bed.StartFunction(ctx, testbed.FunctionOptions{Program: testbed.GoTemplating}); err != nil {
		return 1, err
	}
	if err := bed.Apply(ctx, testbed.Provider, templating.Manifest("go-templating")); err != nil { // as on the playground
		return 1, err
	}
	if code = m.Run(); code == 0 {
		_, err = bed.Settled(ctx)
	}
	return code, err
}
