// Package setupcheck tests an installation from outside, for krop check --setup. It stores nothing, and sends the user's credentials
// only to the server of the kubeconfig.
package setupcheck

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// requestTimeout is far more than a busy kcp needs, and less than the minute for which it waits for a krop that hangs.
	requestTimeout = 15 * time.Second
	// stepTimeout bounds a step with many slow requests.
	stepTimeout = time.Minute
	// retryPause is the time between two attempts.
	retryPause = 2 * time.Second
)

// Config says what to check.
type Config struct {
	// REST is an administrator of kcp. The workspace in its host is ignored.
	REST *rest.Config
	// Home is the path of krop's own workspace. Empty means kcp.DefaultHome.
	Home string
	// KropUser is the name of krop's user in kcp.
	KropUser string
	// Providers are paths of providers' workspaces.
	Providers []string
	// Kinds are those that krop bootstrap publishes.
	Kinds []kcp.OwnKind
	// Wait is how long a failed check is started again.
	Wait time.Duration
}

// Run checks an installation up to its first fault. That fault is in the report, and is no error.
func Run(ctx context.Context, config Config) (*Report, error) {
	config.Home = cmp.Or(config.Home, kcp.DefaultHome.String())
	for _, name := range config.workspaces() {
		if path := logicalcluster.NewPath(name); !path.IsValid() || path == logicalcluster.Wildcard {
			return nil, fmt.Errorf("%q is not the path of a workspace, such as root:provider", name)
		}
	}
	defer progress.Step(ctx, "Checking the installation")()
	for deadline := time.Now().Add(config.Wait); ; {
		a, err := newAttempt(config)
		if err != nil {
			return nil, err
		}
		a.run(ctx)
		if a.report.Failure() == nil || time.Until(deadline) < retryPause {
			return &a.report, ctx.Err()
		}
		if err := concurrent.Sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}

func (c Config) workspaces() []string { return slices.Concat([]string{c.Home}, c.Providers) }

// attempt is one pass over all steps.
type attempt struct {
	Config
	client *kcp.Client
	http   *http.Client
	report Report

	probes    map[string]answer  // by workspace
	export    v1alpha1.ExportKey // set by checkBootstrap
	endpoints []endpoint         // set by checkBootstrap
	routes    []*route           // set by checkShards

	sliceGroup string // of the endpoint slice of krop's own export; set by checkBootstrap
}

func newAttempt(config Config) (_ *attempt, err error) {
	a := &attempt{Config: config, probes: map[string]answer{}}
	if a.REST, err = plane.KcpUser(config.REST); err != nil {
		return nil, fmt.Errorf("kubeconfig: %w", err)
	}
	a.REST.Timeout = requestTimeout
	transport, err := rest.TransportFor(a.REST)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig: %w", err)
	}
	a.http = &http.Client{Transport: transport, Timeout: requestTimeout, CheckRedirect: refuseRedirect}
	a.client, err = kcp.New(kcp.Config{REST: a.REST, Home: logicalcluster.NewPath(a.Home)})
	return a, err
}

// run orders the steps so that a cause comes before its effects.
func (a *attempt) run(ctx context.Context) {
	a.step(ctx, "kcp", "", a.checkKcp)
	a.step(ctx, "feature-gate", "", a.checkFeatureGate)
	a.step(ctx, "bootstrap", "", a.checkBootstrap)
	a.step(ctx, "rights", "", binders{a}.warnAfter(a.checkOwnRights))
	a.step(ctx, "shards", "", a.checkShards)
	if len(a.routes) == 0 {
		a.routes = []*route{a.routeOf(kcp.Shard{}, a.Home)}
	}
	for _, r := range a.routes {
		a.step(ctx, "certificates", r.shard, r.checkCertificates)
		a.step(ctx, "route", r.shard, r.checkRoute)
	}
	for _, path := range a.Providers {
		a.step(ctx, "provider", path, func(ctx context.Context) Outcome { return a.checkProvider(ctx, path) })
	}
	if len(a.Providers) == 0 {
		a.step(ctx, "provider", "", func(context.Context) Outcome { return notChecked("name a provider's workspace with --provider") })
	}
	a.step(ctx, "watches", "", a.checkWatches)
	a.step(ctx, "forwarding", "", func(context.Context) Outcome {
		return notChecked("if krop is in front of kcp's virtual workspaces, test a controller that uses them")
	})
}

func (a *attempt) step(ctx context.Context, name, subject string, check func(context.Context) Outcome) {
	step := Step{Name: name, Subject: subject, Outcome: notChecked("an earlier step failed")}
	if a.report.Failure() == nil {
		ctx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		step.Outcome = check(ctx)
	}
	a.report.Steps = append(a.report.Steps, step)
}
