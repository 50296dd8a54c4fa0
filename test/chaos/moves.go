package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// move is something that a consumer does to its workspace, or a provider to its offering, while instances are written.
type move string

const (
	accept        move = "accept all claims"
	reject        move = "reject a claim"
	rebind        move = "bind the gadgets of a provider anew"
	dropNamespace move = "delete a namespace"
	dropWorkspace move = "delete the workspace"
	pauseInstance move = "pause an instance"
	pin           move = "choose the revision of an instance"
	keepData      move = "choose what happens to the data of an instance"
	use           move = "declare that an instance is used"
	meddle        move = "change a child"
	provide       move = "create an object for an instance to adopt"
	resettle      move = "replace what instances read"
	// those of a provider
	editBlueprint  move = "edit the blueprint"
	preview        move = "preview an edit"
	rollBack       move = "roll the blueprint back"
	pauseBlueprint move = "pause the blueprint"
	withdraw       move = "delete the blueprint with all instances"
	dropProvider   move = "delete the provider's workspace"
)

// consumerMoves and providerMoves are what is done, and how often beside the others. What deletes many instances, or makes a
// workspace, which takes kcp seconds, is rare, so that there is something to lose.
var (
	consumerMoves = slices.Concat(
		slices.Repeat([]move{accept}, 6), slices.Repeat([]move{reject, dropNamespace}, 3), slices.Repeat([]move{rebind}, 2), []move{dropWorkspace},
		slices.Repeat([]move{pauseInstance, pin, keepData, use, meddle, provide, resettle}, 4))
	providerMoves = slices.Concat(
		slices.Repeat([]move{editBlueprint}, 32), slices.Repeat([]move{preview, rollBack}, 4), slices.Repeat([]move{pauseBlueprint}, 2),
		[]move{withdraw, dropProvider})
)

// planned is a move with what it needs, so that nothing is left to chance once a round has begun.
type planned struct {
	move
	pause time.Duration // before it
	// design of an edit, resource of a claim that is rejected, and the provider that is bound.
	design   design
	resource string
	provider *provider
	// key of an instance, the one that uses it, what happens to its data, and which of several things is chosen.
	key    key
	by     key
	policy string
	number int
}

const (
	// longestCalm is the longest between two moves of a consumer or a provider.
	longestCalm = 5 * time.Second
	// patience is for a move that has to get through all faults of a round.
	patience = 3 * time.Minute
	// retryMove is how often a step of a move is tried.
	retryMove = 250 * time.Millisecond
)

// until tries something until it succeeds, and returns what was wrong last when it takes too long.
func until(ctx context.Context, patience time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var last error
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil || last == nil {
			last = err // and not that there is no time left
		}
		if !sleep(ctx, retryMove) {
			return last
		}
	}
}

// moves are what a consumer does in a round.
func (r *run) consumerMoves(random *rand.Rand, count int) []planned {
	all := make([]planned, count)
	for i := range all {
		all[i] = planned{
			move: pick(random, consumerMoves), pause: upTo(random, longestCalm),
			resource: pick(random, childKinds).resource, provider: pick(random, r.providers),
			key: pick(random, keysIn("default")), by: pick(random, keysIn("default")), policy: pick(random, []string{"Orphan", "Retain"}), number: random.IntN(many),
		}
	}
	return all
}

// providerMoves are what a provider does in a round, beginning with the design that it has.
func (r *run) providerMoves(random *rand.Rand, count int, now design) []planned {
	all := make([]planned, count)
	for i := range all {
		now = now.edited(random)
		all[i] = planned{move: pick(random, providerMoves), pause: upTo(random, longestCalm), design: now, number: random.IntN(many)}
	}
	return all
}

// many is more than there are things to choose from.
const many = 1000

// moveConsumer does what a consumer does in a round.
func (r *run) moveConsumer(ctx context.Context, c *consumer, all []planned) error {
	for _, each := range all {
		if !sleep(ctx, each.pause) {
			return nil
		}
		if r.skips(string(each.move)) {
			continue
		}
		r.say("%s: %s", c.user, each.move)
		c.moving.Lock()
		err := r.moveConsumerOnce(ctx, c, each)
		c.moving.Unlock()
		r.tally.moved(each.move)
		if err != nil {
			return fmt.Errorf("%s can't %s: %w", c.user, each.move, err)
		}
	}
	return nil
}

func (r *run) moveConsumerOnce(ctx context.Context, c *consumer, next planned) error {
	switch next.move {
	case accept:
		return c.acceptAll(ctx)
	case reject:
		c.reluctant = true
		_ = c.accept(ctx, next.resource) // it may be rejected a moment later, or not at all
		return nil
	case pauseInstance, pin, keepData, meddle:
		return until(ctx, patience, func(ctx context.Context) error { return r.moveInstance(ctx, c, next) })
	case use:
		return r.use(ctx, c, next.key, next.by)
	case resettle:
		return c.replaceSettings(ctx, fmt.Sprint(next.number))
	case provide:
		return until(ctx, patience, func(ctx context.Context) error { return r.provide(ctx, c, next.key) })
	case rebind:
		c.uproot()
		defer c.note(settle, keys)
		defer r.ledger.ask(ofConsumer(c))()
		return c.rebind(ctx, next.provider)
	case dropNamespace:
		c.note(disturb, keysIn(passing))
		defer c.note(settle, keysIn(passing))
		defer r.ledger.ask(ofKeys(c, keysIn(passing)...))()
		c.emptied = true
		return c.dropNamespace(ctx)
	default:
		c.uproot()
		defer c.note(settle, keys)
		defer r.ledger.ask(ofConsumer(c))()
		return r.dropWorkspace(ctx, c, next.provider)
	}
}

// uproot records that all instances may go now, with all that belongs to them.
func (c *consumer) uproot() {
	c.note(disturb, keys)
	c.moved = true
	c.standing.clear()
}

// note records what happens to instances without a request for them.
func (c *consumer) note(what verb, these []key) {
	for _, k := range these {
		c.history.record(k, 0, clock(), input{verb: what}, output{})
	}
}

func keysIn(namespace string) (these []key) {
	for _, k := range keys {
		if k.namespace == namespace {
			these = append(these, k)
		}
	}
	return these
}

// rebind deletes the binding, and binds the gadgets of a provider.
func (c *consumer) rebind(ctx context.Context, to *provider) error {
	if err := until(ctx, patience, c.unbind); err != nil {
		return err
	}
	c.from, c.reluctant = to, false
	return until(ctx, patience, func(ctx context.Context) error { return c.bind(ctx, to) })
}

// acceptAll accepts all claims. What is behind a claim that is rejected can't be deleted, so this comes before deletions.
func (c *consumer) acceptAll(ctx context.Context) error {
	c.reluctant = false
	return until(ctx, patience, func(ctx context.Context) error { return c.accept(ctx, "") })
}

// dropNamespace deletes a namespace with its instances, and makes another one of the same name.
func (c *consumer) dropNamespace(ctx context.Context) error {
	if err := c.acceptAll(ctx); err != nil {
		return err
	}
	if err := until(ctx, patience, func(ctx context.Context) error { return c.delete(ctx, namespaces+"/"+passing) }); err != nil {
		return err
	}
	return until(ctx, patience, c.addNamespace)
}

// dropWorkspace deletes a consumer's workspace, and makes another one of the same name.
func (r *run) dropWorkspace(ctx context.Context, c *consumer, to *provider) error {
	if err := c.acceptAll(ctx); err != nil {
		return err
	}
	if err := r.removeWorkspace(ctx, c.user); err != nil {
		return err
	}
	c.from = to
	return r.addConsumer(ctx, c)
}

// moveProvider does what a provider does in a round.
func (r *run) moveProvider(ctx context.Context, p *provider, all []planned) error {
	for _, each := range all {
		if !sleep(ctx, each.pause) {
			return nil
		}
		if r.skips(string(each.move)) {
			continue
		}
		r.say("%s: %s", p.user, each.move)
		err := r.moveProviderOnce(ctx, p, each)
		r.tally.moved(each.move)
		if err != nil {
			return fmt.Errorf("%s can't %s: %w", p.user, each.move, err)
		}
	}
	return nil
}

func (r *run) moveProviderOnce(ctx context.Context, p *provider, next planned) error {
	switch next.move {
	case editBlueprint:
		return until(ctx, patience, func(ctx context.Context) error { return r.edit(ctx, p, next.design) })
	case preview:
		return until(ctx, patience, func(ctx context.Context) error { return r.preview(ctx, p, next.design) })
	case rollBack:
		return r.rollBack(ctx, p, next.number)
	case pauseBlueprint:
		return r.pauseBlueprint(ctx, p, next.design)
	case withdraw:
		return r.interrupt(ctx, p, next.design, func() error { return until(ctx, patience, p.withdraw) })
	default:
		return r.interrupt(ctx, p, next.design, func() error {
			if err := r.depart(ctx, p); err != nil {
				return err
			}
			if err := r.removeWorkspace(ctx, p.user); err != nil {
				return err
			}
			return r.addProvider(ctx, p)
		})
	}
}

// edit says what is wrong unless a design was accepted. All are valid, so it is only a question of time. If it deletes data, the
// provider has to allow that.
func (r *run) edit(ctx context.Context, p *provider, next design) error {
	a := p.put(ctx, next)
	r.tally.count("edit", a)
	if a.outcome == rejected && strings.Contains(a.err.Error(), v1alpha1.AnnotationAllowDataLoss) {
		next.lossy = true
		a = p.put(ctx, next)
		r.tally.count("edit that deletes data", a)
	}
	return a.err
}

// interrupt withdraws a provider's offering and publishes it anew. Its consumers then bind it anew, since it is another
// export.
func (r *run) interrupt(ctx context.Context, p *provider, next design, withdraw func() error) error {
	users, release := r.usersOf(p)
	defer release()
	for _, c := range users {
		if err := c.acceptAll(ctx); err != nil {
			return err
		}
		c.uproot()
		defer c.note(settle, keys)
	}
	defer r.ledger.ask(ofProvider(p))()
	if err := withdraw(); err != nil {
		return err
	}
	p.forget()
	if err := r.publish(ctx, p, next); err != nil {
		return err
	}
	for _, c := range users {
		if err := c.rebind(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// usersOf are the consumers of a provider. No consumer moves until release.
func (r *run) usersOf(p *provider) (users []*consumer, release func()) {
	for _, c := range r.consumers { // in this order, so that two providers don't wait for each other
		c.moving.Lock()
		if c.from == p {
			users = append(users, c)
		}
	}
	return users, func() {
		for _, c := range r.consumers {
			c.moving.Unlock()
		}
	}
}

// publish applies a design until krop has accepted and published it.
func (r *run) publish(ctx context.Context, p *provider, next design) error {
	if err := until(ctx, patience, func(ctx context.Context) error { return r.edit(ctx, p, next) }); err != nil {
		return err
	}
	return until(ctx, patience, p.ready)
}
