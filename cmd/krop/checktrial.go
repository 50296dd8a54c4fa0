package main

import (
	"cmp"
	"context"
	"io"
	"os/signal"
	"syscall"

	"go.opendefense.cloud/krop/internal/check/trial"
	"go.opendefense.cloud/krop/pkg/message/progress"
)

func (o checkOptions) runTrial(ctx context.Context, out, errOut io.Writer) error {
	setup, err := o.setupConfig()
	if err != nil {
		return err
	}
	config := trial.Config{Config: setup, Parent: o.trialParent, Out: out}
	if o.output != "" {
		config.Out = errOut
	}
	// The table shows the step that runs. Lines of progress would break its rows.
	progress.Pause(ctx)
	ctx, stopProgress := progress.Show(ctx, io.Discard, "")
	defer stopProgress()
	ctx, stop := outliveTerminal(ctx)
	defer stop()

	report, err := trial.Run(ctx, config)
	if report == nil {
		return err
	}
	if o.output != "" {
		err = cmp.Or(err, o.print(out, report))
	}
	return cmp.Or(err, failureOf(report))
}

// outliveTerminal lets the trial clean up when its terminal closes, and when Ctrl-C has also ended the reader of its output.
func outliveTerminal(ctx context.Context) (context.Context, context.CancelFunc) {
	signal.Ignore(syscall.SIGPIPE)
	if signal.Ignored(syscall.SIGHUP) { // as under nohup
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}
