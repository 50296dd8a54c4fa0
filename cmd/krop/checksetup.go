package main

import (
	"context"
	"fmt"
	"io"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/internal/server"
)

func (o checkOptions) runSetup(ctx context.Context, out io.Writer) error {
	config, err := o.setupConfig()
	if err != nil {
		return err
	}
	report, err := setupcheck.Run(ctx, config)
	if err != nil {
		return err
	}
	if err := o.print(out, report); err != nil {
		return err
	}
	return failureOf(report)
}

func (o checkOptions) setupConfig() (setupcheck.Config, error) {
	admin, err := loadKubeconfig(o.Kubeconfig)
	return setupcheck.Config{
		REST: admin, Home: o.Workspace, KropUser: o.kropUser, Providers: o.providers, Kinds: server.PublishedKinds(), Wait: o.wait,
	}, err
}

func failureOf(report *setupcheck.Report) error {
	if failure := report.Failure(); failure != nil {
		return fmt.Errorf("the step %q has failed", failure.Title())
	}
	return nil
}
