package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/orphantext"
	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// orphanTimeout is longer than krop's longest pause before it tries a deletion again.
	orphanTimeout = 2 * time.Minute
	// orphanPoll is the pause between two looks at the orphans that are being deleted.
	orphanPoll = 500 * time.Millisecond
)

// orphanDeletion is one run of krop orphans delete.
type orphanDeletion struct {
	orphans dynamic.ResourceInterface
	scope   *orphanScope
	out     io.Writer
	notes   io.Writer
	dryRun  bool
	timeout time.Duration
}

func newDeleteOrphansCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	scope, deletion := &orphanScope{kubectl: kubectl}, &orphanDeletion{}
	command := &cobra.Command{
		Use:   "delete NAME...",
		Short: "Delete orphans, with their data",
		Long: `Delete orphans, with their data, and wait until they are gone. This can't be undone. Children whose deletionPolicy or data
policy keeps them are released instead. If one of the names is unknown, nothing is deleted.`,
		Example: `  krop orphans delete NAME --dry-run
  krop orphans delete $(krop orphans --blueprint databases -o name)`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(command *cobra.Command, names []string) (err error) {
			if deletion.orphans, err = scope.client(); err != nil {
				return err
			}
			deletion.scope, deletion.out, deletion.notes = scope, command.OutOrStdout(), command.ErrOrStderr()
			return deletion.run(command.Context(), names)
		},
		ValidArgsFunction: scope.complete,
	}
	own := scope.flags()
	own.BoolFunc("dry-run", "Only show what would be deleted.", deletion.setDryRun)
	own.DurationVar(&deletion.timeout, "timeout", orphanTimeout, "How long to wait until the orphans are gone. 0 does not wait.")
	describe(command, own, kubectl)
	return command
}

// setDryRun also takes the values of kubectl's flag.
func (d *orphanDeletion) setDryRun(value string) (err error) {
	if d.dryRun = value == "server" || value == "client"; !d.dryRun && value != "none" {
		d.dryRun, err = strconv.ParseBool(value)
	}
	return err
}

func (s *orphanScope) complete(command *cobra.Command, _ []string, _ string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
	if list, err := s.list(command.Context()); err == nil {
		for _, each := range list.Items {
			names = append(names, cobra.CompletionWithDesc(each.Name, orphantext.Extent(each.Spec)))
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

func (d *orphanDeletion) run(ctx context.Context, names []string) error {
	chosen, err := d.read(ctx, names)
	if err != nil {
		return err
	}
	var errs []error
	var accepted []v1alpha1.Orphan
	for _, each := range chosen {
		if err := d.delete(ctx, each); err != nil {
			errs = append(errs, err)
			continue
		}
		accepted = append(accepted, each)
	}
	switch {
	case d.dryRun:
		d.print("would be deleted", accepted...)
		d.noteCompanions(ctx, accepted)
	case d.timeout <= 0:
		d.print("is being deleted", accepted...)
	default:
		errs = append(errs, d.await(ctx, accepted)...)
	}
	return utilerrors.NewAggregate(errs)
}

// read reads all orphans before the first is deleted, so that a mistyped command deletes nothing.
func (d *orphanDeletion) read(ctx context.Context, names []string) ([]v1alpha1.Orphan, error) {
	var chosen []v1alpha1.Orphan
	for _, name := range names {
		object, err := d.orphans.Get(ctx, strings.TrimPrefix(name, orphanPrefix), metav1.GetOptions{})
		if err != nil {
			return nil, explainUnservedOrphans(err)
		}
		orphan, err := asOrphan(object)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, orphan)
	}
	return chosen, nil
}

func (d *orphanDeletion) delete(ctx context.Context, orphan v1alpha1.Orphan) error {
	options := metav1.NewPreconditionDeleteOptions(string(orphan.UID))
	if d.dryRun {
		options.DryRun = []string{metav1.DryRunAll}
	}
	if err := d.orphans.Delete(ctx, orphan.Name, *options); !plane.IsGone(err) { // a child may have gone with its instance
		return err
	}
	return nil
}

// noteCompanions says nothing to a user who may delete orphans, but not list them.
func (d *orphanDeletion) noteCompanions(ctx context.Context, chosen []v1alpha1.Orphan) {
	all, err := d.scope.list(ctx)
	if err != nil {
		return
	}
	for _, each := range orphantext.Companions(chosen, all.Items) {
		_, _ = fmt.Fprintf(d.notes, "%s%s would go too, if only this data reads it: %s\n", orphanPrefix, each.Name, orphantext.Extent(each.Spec))
	}
}

// await prints each orphan when it is gone, and returns an error for each that stays.
func (d *orphanDeletion) await(ctx context.Context, left []v1alpha1.Orphan) (errs []error) {
	_ = wait.PollUntilContextTimeout(ctx, orphanPoll, d.timeout, true, func(ctx context.Context) (bool, error) {
		progress.Step(ctx, "Waiting for the deletion of "+v1alpha1.Count(len(left), "orphan"))
		left = slices.DeleteFunc(left, func(each v1alpha1.Orphan) bool {
			now, err := d.orphans.Get(ctx, each.Name, metav1.GetOptions{})
			gone := plane.IsGone(err) || err == nil && now.GetUID() != each.UID
			if gone {
				d.print("deleted", each)
			}
			return gone
		})
		return len(left) == 0, nil
	})
	for _, each := range left {
		errs = append(errs, fmt.Errorf("orphan %s is not gone yet, and krop keeps trying: look for data that reads it, a paused blueprint, a finalizer, or a plane that can't be reached. "+
			"A Secret also waits for the claims of a StatefulSet that has just gone: krop orphans lists them now", each.Name))
	}
	return errs
}

func (d *orphanDeletion) print(what string, orphans ...v1alpha1.Orphan) {
	for _, each := range orphans {
		_, _ = fmt.Fprintf(d.out, "%s%s %s: %s\n", orphanPrefix, each.Name, what, orphantext.Extent(each.Spec))
	}
}
