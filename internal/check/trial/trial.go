// Package trial proves an installation by using it, for krop check --trial. It plays a provider, two consumers and an impostor on each
// shard. It writes only in workspaces that it has made, and deletes them at its end.
package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/rand"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

// ErrInterrupted says that the trial has left out steps, and so proves nothing.
var ErrInterrupted = errors.New("the trial was interrupted")

// idLength gives more than 10¹¹ ids, so that trials can share a parent.
const idLength = 8

// Config says where to run the trial.
type Config struct {
	// Config is for the first step, which checks the setup. Its Wait is also how long later steps bear failures while they wait for something
	// to appear.
	setupcheck.Config
	// Parent is the path of the workspace below which the trial makes its own.
	Parent string
	// Out gets a table of the steps while they run.
	Out io.Writer
}

// trial is one run.
type trial struct {
	Config
	id     string
	server *server
	table  table
	report setupcheck.Report
	sites  []*site // set by findShards
	// isInterrupted is set by the step that was cut short, so that the report always shows it.
	isInterrupted bool
}

// Run plays all steps. Faults are in the report, and are no error. If ctx ends, Run still cleans up, and returns the report so far
// with ErrInterrupted.
func Run(ctx context.Context, config Config) (*setupcheck.Report, error) {
	t, err := newTrial(config)
	if err != nil {
		return nil, err
	}
	if t.play(ctx, "", t.preconditions()) {
		t.playOnShards(ctx)
	}
	if t.isInterrupted {
		err = ErrInterrupted
	}
	if len(t.requestedWorkspaces()) > 0 {
		t.record("cleanup", "", func() setupcheck.Outcome { return t.cleanUp(context.WithoutCancel(ctx)) })
	}
	return &t.report, err
}

func newTrial(config Config) (_ *trial, err error) {
	path := logicalcluster.NewPath(config.Parent)
	if !path.IsValid() || path == logicalcluster.Wildcard {
		return nil, fmt.Errorf("--trial: %q is not the path of a workspace, such as root", config.Parent)
	}
	t := &trial{Config: config, id: rand.String(idLength), table: table{out: config.Out}}
	t.Home = cmp.Or(config.Home, kcp.DefaultHome.String())
	t.REST, err = plane.KcpUser(config.REST)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig: %w", err)
	}
	t.REST.Timeout = requestTimeout
	t.server, err = newServer(t.REST)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig: %w", err)
	}
	return t, nil
}

func (t *trial) preconditions() []step {
	return []step{
		{name: "setup", run: t.checkSetup, action: "Run krop check --setup."},
		{name: "shards", run: t.findShards, action: "Use the kubeconfig of an administrator of kcp, who may list the shards in root."},
	}
}

// playOnShards lets the consumers of each shard order from their own shard, and from the next one: some versions of kcp find krop
// only on the provider's shard. So each shard plays each part, without a run for each pair.
func (t *trial) playOnShards(ctx context.Context) {
	var publishing []*site
	var working []*order
	playOrder := func(o *order) {
		if t.play(ctx, o.subject(), o.steps()) {
			working = append(working, o)
		}
	}
	for _, s := range t.sites {
		if t.play(ctx, s.shard, s.steps()) {
			publishing = append(publishing, s)
			playOrder(newOrder(s, s))
		}
	}
	for i, s := range publishing {
		if next := publishing[(i+1)%len(publishing)]; next != s {
			playOrder(newOrder(s, next))
		}
	}
	for _, o := range working {
		t.play(ctx, o.subject(), o.lastSteps())
	}
}

// checkSetup comes first, since it tells more causes apart, and needs no workspace that a broken installation could not delete.
func (t *trial) checkSetup(ctx context.Context) (success, error) {
	report, err := setupcheck.Run(ctx, t.Config.Config)
	if err != nil {
		return success{}, err
	}
	var warnings []string
	for _, each := range report.Steps {
		if each.Warning != "" && !slices.Contains(warnings, each.Warning) {
			warnings = append(warnings, each.Warning)
		}
	}
	return success{message: "krop check --setup passes", warning: strings.Join(warnings, " ")}, failureIn(report)
}

func failureIn(report *setupcheck.Report) error {
	if failure := report.Failure(); failure != nil {
		return diagnosedError{fmt.Errorf("%s: %s", failure.Title(), failure.Message), failure.Action}
	}
	return nil
}
