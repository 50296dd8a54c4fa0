package testbed

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"go.opendefense.cloud/krop/internal/check"
)

// settleTime is how long krop may take, on a busy machine, for what it has still to do when a test ends. It includes its
// longer pauses between two tries.
const settleTime = time.Minute

// RunKrop runs one of krop's commands for administrators in the test bed's folder, with the flags of krop serve and more arguments.
func (b *Bed) RunKrop(ctx context.Context, name string, more ...string) (Output, error) {
	args, err := b.kropArgs(firstReplica)
	if err != nil {
		return Output{}, err
	}
	args = append(append(args, b.options.KropFlags...), more...)
	args[0] = name // in place of serve
	command := exec.CommandContext(ctx, b.options.binary(kropBinary), args...)
	var stdout, stderr bytes.Buffer
	command.Dir, command.Stdout, command.Stderr = b.Dir(), &stdout, &stderr
	if err = command.Run(); err != nil {
		err = fmt.Errorf("krop %s: %w: %s", name, err, stderr.String())
	}
	return Output{Stdout: stdout.String(), Stderr: stderr.String()}, err
}

// Check runs krop check with the flags of krop serve, and with more, and returns its report.
func (b *Bed) Check(ctx context.Context, flags ...string) (*check.Report, error) {
	output, failure := b.RunKrop(ctx, "check", append(slices.Clone(flags), "--output=json")...) // it also fails if something differs
	report := &check.Report{}
	if err := json.Unmarshal([]byte(output.Stdout), report); err != nil {
		return nil, cmp.Or(failure, err)
	}
	return report, nil
}

// Settled waits until krop check finds nothing. If something still differs after a minute, the error says what.
func (b *Bed) Settled(ctx context.Context) (*check.Report, error) {
	report, err := b.Check(ctx, "--wait="+settleTime.String())
	if err == nil && len(report.Differences) > 0 {
		err = fmt.Errorf("krop check:\n%s", report)
	}
	return report, err
}
