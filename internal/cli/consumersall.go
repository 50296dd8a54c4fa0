package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericclioptions"
)

// allConsumers is krop consumers without a name.
type allConsumers struct {
	kubectl      *genericclioptions.ConfigFlags
	out, stderr  io.Writer
	output       string
	onlyNotReady bool
}

// report goes on after a blueprint that can't be read, and fails at the end.
func (a allConsumers) report(ctx context.Context) error {
	byBlueprint, unread := a.read(ctx)
	if a.output != "" || len(byBlueprint) == 0 {
		if unread != nil && len(byBlueprint) == 0 {
			return unread // "no instances" would be a guess
		}
		return errors.Join(reportConsumers(a.out, a.stderr, slices.Concat(byBlueprint...), a.output, a.onlyNotReady), unread)
	}
	for i, consumers := range byBlueprint {
		if i > 0 {
			fmt.Fprintln(a.out)
		}
		fmt.Fprintf(a.out, "rgd/%s\n", consumers[0].Blueprint)
		if err := reportConsumers(a.out, a.stderr, consumers, "", a.onlyNotReady); err != nil {
			return err
		}
	}
	return unread
}

// read leaves out the blueprints of which there is nothing to say.
func (a allConsumers) read(ctx context.Context) (byBlueprint [][]*consumer, unread error) {
	found, _, err := find(a.kubectl, []string{blueprints.GroupResource().String()})
	if err != nil {
		return nil, err
	}
	for _, info := range found {
		object, _ := info.Object.(*unstructured.Unstructured)
		consumers, err := a.readOne(ctx, object)
		if err != nil {
			unread = errors.Join(unread, fmt.Errorf("rgd/%s: %w", info.Name, err))
		} else if slices.ContainsFunc(consumers, a.isListed) {
			byBlueprint = append(byBlueprint, consumers)
		}
	}
	return byBlueprint, unread
}

func (a allConsumers) readOne(ctx context.Context, object *unstructured.Unstructured) ([]*consumer, error) {
	blueprint, err := asBlueprint(object)
	if err != nil || blueprint.Status.ExportedAPI == "" {
		return nil, err
	}
	consumers, err := consumersOf(ctx, a.kubectl, blueprint)
	if apierrors.IsNotFound(err) { // nobody has bound it
		return nil, nil
	}
	for _, each := range consumers {
		each.Blueprint = blueprint.Name
	}
	return consumers, err
}

func (a allConsumers) isListed(c *consumer) bool {
	return !a.onlyNotReady || len(c.NotReady)+len(c.Warnings) > 0
}
