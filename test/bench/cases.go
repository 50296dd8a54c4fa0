package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	manyCases = 100
	// casesAim is how many times as long as one case they may take.
	casesAim = 5
	// caseTurns is enough for a steady median of runs that take under a second.
	caseTurns = 15
)

// applicationCase renders all five children of examples/application, in four levels.
const applicationCase = `blueprint: %q
instance:
  apiVersion: apps.example.org/v1alpha1
  kind: Application
  metadata: {name: shop-%[2]d}
  spec: {image: "example.org/shop:%[2]d", databaseURL: "postgres://db.example.org/shop"}
statuses:
  migration: {succeeded: 1}
  deployment: {availableReplicas: 2}
`

// testCases times the command krop test with a hundred different cases and with one. Each has a snapshot.
func testCases(ctx context.Context, _ size) (_ []result, err error) {
	dir, err := os.MkdirTemp("", "krop-cases")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := writeCases(dir); err != nil {
		return nil, err
	}
	if err := timeCases(ctx, &sample{}, manyCases, dir, "--update"); err != nil {
		return nil, err
	}
	var many, one sample
	for range caseTurns {
		if err := errors.Join(timeCases(ctx, &many, manyCases, dir), timeCases(ctx, &one, 1, filepath.Join(dir, "0.case.yaml"))); err != nil {
			return nil, err
		}
	}
	return []result{many.eachAgainst(&one, "test-cases", casesAim, elapsed)}, nil
}

func writeCases(dir string) error {
	path, err := filepath.Abs("examples/application/blueprint.yaml")
	for i := 0; err == nil && i < manyCases; i++ {
		err = os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".case.yaml")), fmt.Appendf(nil, applicationCase, path, i), 0o600)
	}
	return err
}

// timeCases adds a turn, if so many cases pass.
func timeCases(ctx context.Context, s *sample, cases int, args ...string) error {
	command := exec.CommandContext(ctx, "bin/krop", append([]string{"test"}, args...)...)
	began := time.Now()
	said, err := command.CombinedOutput()
	took := time.Since(began)
	if err != nil || !strings.Contains(string(said), fmt.Sprintf("\n%d case", cases)) {
		return errors.Join(err, fmt.Errorf("%s: expected %d cases to pass:\n%s", command, cases, said))
	}
	s.turns = append(s.turns, turn{elapsed: took})
	return nil
}
