package trial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/internal/client/discovered"
	"go.opendefense.cloud/krop/internal/client/offerings"
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

// The texts of instances.
const (
	orderedText = "ordered"
	editedText  = "edited"
	// invalidText fits the instance's schema, and is no value for a label.
	invalidText = "not a label"
)

const repairWrites = "Check that krop reaches this shard's virtual workspaces, and that no admission policy rejects its ConfigMaps. Read krop's log."

// order is the life of an API for the two consumers at one site. Its provider is at the same site, or at another.
type order struct {
	*trial
	at, from      *site
	first, second *consumer
}

func newOrder(at, from *site) *order {
	return &order{trial: at.trial, at: at, from: from, first: newConsumer(at.consumer, from), second: newConsumer(at.neighbour, from)}
}

// subject follows the name of each step.
func (o *order) subject() string {
	if o.at == o.from {
		return o.at.shard
	}
	return o.at.shard + " from " + o.from.shard
}

func (o *order) steps() []step {
	steps := []step{
		{name: "bind", run: o.bind, action: o.repairBinding()},
		{name: "discovery", run: o.discover, isIndependent: true, action: discovered.Repair},
		{name: "reject", run: o.reject, action: repairWrites},
		{name: "create", run: o.create, action: repairWrites},
		{
			name: "watch", run: o.watch, isIndependent: true,
			action: "Check krop's --watch-redirect, and that no proxy between you, kcp and krop buffers answers or cuts them off.",
		},
		{
			name: "drift", run: o.drift, isIndependent: true,
			action: "krop does not notice changes of children. Look for failed watches in its log, and check that no proxy between krop and kcp buffers them.",
		},
		{name: "edit", run: o.edit, isIndependent: true, action: repairWrites},
		{name: "log", run: o.readLog, isIndependent: true, action: "Check that this command has the version of krop's server, and read krop's log."},
		{
			name: "second-api", run: o.useSecondAPI, isIndependent: true,
			action: "Most likely this kcp brings only one endpoint slice of a workspace to its cache server. See " + aboutSlices,
		},
		{name: "requests", run: o.checkSteady, isIndependent: true, action: repairSteady},
		{name: "isolation", run: o.checkIsolation, isIndependent: true, action: "The step could not tell what a consumer sees. Read krop's log, and run the trial again."},
		{
			name: "claim", run: o.checkClaim, isIndependent: true,
			action: "A leak is not ruled out, since a claim on one of krop's kinds does not work. Read the logs of krop and of kcp's virtual workspaces.",
		},
		{
			name: "impostor", run: o.checkImpostor, isIndependent: true,
			action: "A leak is not ruled out, since an export with virtual storage does not work. Check that kcp's cache server runs, and read the shard's log.",
		},
		{name: "delete", run: o.delete, action: repairWrites},
		{
			name: "namespace", run: o.deleteNamespace, isIndependent: true,
			action: "Read the logs of krop and of the consumers' shard, whose controller for namespaces has to list and delete instances.",
		},
	}
	return slices.DeleteFunc(steps, func(s step) bool { return s.name == "impostor" && o.at != o.from }) // a site has one outsider
}

func (o *order) repairBinding() string {
	if o.at == o.from {
		return "Most likely the shard cannot read the export's endpoint slice. Check that kcp's cache server runs, and read the shard's log."
	}
	return "If the step passes within each shard, this kcp finds the export's endpoint slice only on the provider's shard, " +
		"or the shards have no common cache server. See " + aboutSlices
}

func (o *order) bind(ctx context.Context) (success, error) {
	return success{message: "both consumers bind the API, and reach krop"}, o.await(ctx,
		func() error { return o.first.bind(ctx, trials, offerings.Options{}) },
		func() error { return o.second.bind(ctx, trials, offerings.Options{}) },
		func() error { return o.first.checkBound(ctx, trials) },
		func() error { return o.second.checkBound(ctx, trials) },
		func() error { return o.first.checkServed(ctx, trials) },
		func() error { return o.second.checkServed(ctx, trials) },
	)
}

func (o *order) reject(ctx context.Context) (success, error) {
	if err := o.await(ctx, func() error { return o.first.checkAccepts(ctx) }, func() error { return o.second.checkAccepts(ctx) }); err != nil {
		return success{}, err
	}
	stored := finalError{errors.New("krop has stored an instance whose child is invalid")}
	return success{message: "krop rejects an instance whose child is invalid"}, o.until(ctx,
		func() error { return wantError(o.first.create(ctx, invalidText), apierrors.IsInvalid, stored) },
		func() error { return o.first.instance().checkAbsent(ctx, stored) },
	)
}

func (o *order) create(ctx context.Context) (success, error) {
	return success{message: "instances get children at the consumer and at the provider"}, o.until(ctx,
		func() error { return o.first.create(ctx, orderedText) },
		func() error { return o.second.create(ctx, orderedText) },
		func() error { return o.first.checkComposed(ctx, orderedText) },
		func() error { return o.second.checkComposed(ctx, orderedText) },
	)
}

// watch makes its change once the watch is open, so that only a live stream can have it.
func (o *order) watch(ctx context.Context) (success, error) {
	return success{message: "a watch shows a change of an instance"}, o.until(ctx, func() error {
		list, err := get[instanceList](ctx, o.first.instances())
		if err != nil {
			return err
		}
		events, err := o.first.instances().Watch(ctx, list.ResourceVersion)
		if err != nil {
			return err
		}
		defer events.Close()
		mark := list.ResourceVersion // which makes it a change in each attempt
		if err := o.first.instance().Patch(ctx, fmt.Sprintf(`{"metadata":{"annotations":{"watched":%q}}}`, mark)); err != nil {
			return err
		}
		return awaitMark(events, mark)
	})
}

func awaitMark(events io.Reader, mark string) error {
	for decoder := json.NewDecoder(events); ; {
		var event struct {
			Type   watch.EventType `json:"type"`
			Object struct {
				metav1.ObjectMeta `json:"metadata"`
				Message           string `json:"message"`
			} `json:"object"`
		}
		err := decoder.Decode(&event)
		switch {
		case err != nil:
			return fmt.Errorf("the watch has not shown the change: %w", err)
		case event.Type == watch.Error:
			return fmt.Errorf("the watch has failed: %s", event.Object.Message)
		case event.Object.Annotations["watched"] == mark:
			return nil
		}
	}
}

// drift changes one child at a time: the pass for one would also repair the other, and hide a watch that does not work.
func (o *order) drift(ctx context.Context) (success, error) {
	const change = `{"data":{"text":"drifted"}}`
	return success{message: "krop reverts a change of each child"}, o.until(ctx,
		func() error { return o.second.note().Patch(ctx, change) },
		func() error { return o.second.checkComposed(ctx, orderedText) },
		func() error { return o.first.record().Patch(ctx, change) },
		func() error { return o.first.checkComposed(ctx, orderedText) },
	)
}

func (o *order) edit(ctx context.Context) (success, error) {
	return success{message: "an edit of an instance reaches its children"}, o.until(ctx,
		func() error { return o.first.instance().Patch(ctx, `{"spec":{"text":"`+editedText+`"}}`) },
		func() error { return o.first.checkComposed(ctx, editedText) },
	)
}

// readLog wants krop's 400, which says that the blueprint exposes no logs. Real ones would need a host.
func (o *order) readLog(ctx context.Context) (success, error) {
	err := o.until(ctx, func() error {
		err := discard(o.first.instance().named(wire.LogSubresource).open(ctx))
		return wantError(err, apierrors.IsBadRequest, errors.New("a request for logs that do not exist succeeds"))
	})
	return success{message: "kcp forwards the subresource log to krop"}, err
}

// useSecondAPI is needed since a newer kcp caches the slice of each export by itself, and may do so only once in a workspace.
func (o *order) useSecondAPI(ctx context.Context) (success, error) {
	if err := o.from.publish(ctx, claimants); err != nil {
		return success{}, err
	}
	return success{message: "a second blueprint of the provider is served too"}, o.await(ctx,
		func() error { return o.first.bind(ctx, claimants, offerings.Options{Reject: []string{"*"}}) },
		func() error { return o.first.checkBound(ctx, claimants) },
		func() error { return o.first.checkServed(ctx, claimants) },
		func() error { return o.first.findKind(ctx, claimants) },
	)
}

func (o *order) delete(ctx context.Context) (success, error) {
	return success{message: "deleted instances take their children with them"}, o.until(ctx,
		func() error { return o.first.deleteInstance(ctx) },
		func() error { return o.second.deleteInstance(ctx) },
	)
}
