package trial

import (
	"context"
	"errors"
	"strings"
	"time"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

// stepTimeout is many times what a busy kcp takes for a workspace or a binding. Config.Wait is added to it.
const stepTimeout = 2 * time.Minute

// step is a line of the report.
type step struct {
	name string
	run  func(context.Context) (success, error)
	// action names the likely cause of a failure, unless that is a diagnosedError.
	action string
	// isIndependent lets later steps run after a failure, so that a small fault does not hide a leak.
	isIndependent bool
}

// success is what a step has shown. It only counts without an error.
type success struct{ message, warning string }

// diagnosedError is a failure whose cause is known better than that of its step.
type diagnosedError struct {
	error
	action string
}

func (e diagnosedError) Unwrap() error { return e.error }

// play runs steps in their order, and says whether others can build on them.
func (t *trial) play(ctx context.Context, subject string, steps []step) bool {
	isBlocked := false
	for _, s := range steps {
		if t.isInterrupted {
			return false
		}
		t.record(s.name, subject, func() setupcheck.Outcome {
			if isBlocked {
				return setupcheck.Outcome{Result: setupcheck.NotChecked, Message: "an earlier step failed"}
			}
			outcome := t.attempt(ctx, s)
			isBlocked = outcome.Result != setupcheck.OK && !s.isIndependent
			return outcome
		})
	}
	return !isBlocked
}

func (t *trial) record(name, subject string, run func() setupcheck.Outcome) {
	line := setupcheck.Step{Name: name, Subject: subject}
	t.table.begin(line.Title())
	line.Outcome = run()
	t.table.end(line.Outcome)
	t.report.Steps = append(t.report.Steps, line)
}

func (t *trial) attempt(ctx context.Context, s step) setupcheck.Outcome {
	bounded, cancel := context.WithTimeout(ctx, stepTimeout+t.Wait)
	defer cancel()
	shown, err := s.run(bounded)
	switch {
	case err == nil:
		return setupcheck.Outcome{Result: setupcheck.OK, Message: shown.message, Warning: shown.warning}
	case ctx.Err() != nil:
		t.isInterrupted = true
		return setupcheck.Outcome{Result: setupcheck.NotChecked, Message: "interrupted"}
	default:
		return failed(err, s.action)
	}
}

func failed(err error, action string) setupcheck.Outcome {
	if diagnosed, ok := errors.AsType[diagnosedError](err); ok {
		action = diagnosed.action
	}
	return setupcheck.Outcome{Result: setupcheck.Failed, Message: quoted(err), Action: action}
}

// maxWords holds krop's explanation and kcp's reason after it, which quote.Text alone would cut off.
const maxWords = 150

// quoted makes one printable line of an error, which may have a server's words.
func quoted(err error) string {
	words := strings.Fields(wire.HideSecrets(err.Error()))
	if len(words) > maxWords {
		words = append(words[:maxWords], "…")
	}
	for i, word := range words {
		words[i] = quote.Text(word)
	}
	return strings.Join(words, " ")
}
