// Package migrate moves the blueprints and instances of one provider's workspace from krop-controller to krop, and hands the
// resources of Crossplane's composites and the objects of api-syncagent to instances.
//
// It acts as the provider, through the APIs that any provider may use. Children are handed over like those that an instance has
// orphaned: an annotation on the child names the one instance that may take it.
//
// Nothing is removed before it is in the file, and every step can be repeated. So a migration can be interrupted anywhere.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/kcp"
)

// Config describes a migration.
type Config struct {
	// SetupConfig has an administrator of the provider's workspace.
	kcp.SetupConfig
	// Host may list and update the children on the host; nil if no blueprint uses one.
	Host *rest.Config
	// File keeps what is changed, and the progress.
	File string
	// Apply carries out the plan. Otherwise it is only shown.
	Apply bool
	// AcceptChanges goes on although the plan lists things that will not stay as they are.
	AcceptChanges bool
	// Patience is how long failing steps are repeated.
	Patience time.Duration
	Out      io.Writer
}

// ErrBlocked says that the plan lists something that has to be done first.
var ErrBlocked = errors.New("the migration cannot go on yet; this run has changed nothing")

// runner has what migrations from all sources need.
type runner struct {
	Config
	*clients
	findings
}

type migration struct {
	runner
	saved *saved
}

// Run shows the plan, and carries it out if the configuration says so.
func Run(ctx context.Context, config Config) (err error) {
	m := &migration{runner: runner{Config: config}}
	if m.clients, err = connect(ctx, config); err != nil {
		return err
	}
	if m.saved, err = load(config.File, m.cluster); err != nil {
		return err
	}
	if err := m.survey(ctx); err != nil {
		return err
	}
	return m.carryOut(m.planned(), m.save, func() (string, error) {
		return "The migration is complete. Uninstall krop-controller.", m.move(ctx)
	})
}

// carryOut shows the plan, and calls move if nothing is in the way.
func (m *runner) carryOut(plan lines, save func() error, move func() (result string, _ error)) error {
	m.showPlan(plan)
	switch {
	case len(m.blockers) > 0 || len(m.changes) > 0 && !m.AcceptChanges:
		return ErrBlocked
	case !m.Apply:
		m.say("Nothing was changed. Add --apply to carry out this plan.")
		return nil
	}
	if err := save(); err != nil {
		return err
	}
	result, err := move()
	if err := errors.Join(err, save()); err != nil {
		return fmt.Errorf("%w\nThe migration is not complete. Keep %s, and run the same command again", err, m.File)
	}
	m.say("%s", result)
	return nil
}

func (m *migration) save() error { return m.saved.write(m.File) }
