// Package migrate moves the blueprints and instances of one provider's workspace from krop-controller to krop.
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

type migration struct {
	Config
	*clients
	saved *saved
	findings
}

// Run shows the plan, and carries it out if the configuration says so.
func Run(ctx context.Context, config Config) (err error) {
	m := &migration{Config: config}
	if m.clients, err = connect(ctx, config); err != nil {
		return err
	}
	if m.saved, err = load(config.File, m.cluster); err != nil {
		return err
	}
	if err := m.survey(ctx); err != nil {
		return err
	}
	m.showPlan()
	switch {
	case len(m.blockers) > 0 || len(m.changes) > 0 && !m.AcceptChanges:
		return ErrBlocked
	case !m.Apply:
		m.say("Nothing was changed. Add --apply to carry out this plan.")
		return nil
	}
	if err := m.save(); err != nil {
		return err
	}
	if err := errors.Join(m.move(ctx), m.save()); err != nil {
		return fmt.Errorf("%w\nThe migration is not complete. Keep %s, and run the same command again", err, m.File)
	}
	m.say("The migration is complete. Uninstall krop-controller.")
	return nil
}

func (m *migration) save() error { return m.saved.write(m.File) }
