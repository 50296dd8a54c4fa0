package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	depotsPath = "/apis/data.example.org/v1/namespaces/default/depots"
	// largestDepot bounds the pods and claims on the host.
	largestDepot = 4
)

type depotSpec struct {
	Owner     string `json:"owner"`
	Size      int    `json:"size"`
	Rotation  string `json:"rotation"`
	Metrics   bool   `json:"metrics"`
	PlainName bool   `json:"plainName"`
}

// depot is an instance with its only writer. It never shrinks, so only startOver asks for the deletion of data.
type depot struct {
	run *dataRun
	*client
	user             testbed.User
	name             string
	spec             depotSpec
	lives, rotations int
}

func newDepot(r *dataRun, user testbed.User, name string) *depot {
	d := &depot{run: r, client: r.tenants[user], user: user, name: name}
	d.reset()
	return d
}

func (d *depot) reset() {
	d.lives++
	d.spec = depotSpec{Owner: fmt.Sprintf("%s-%s-%d", d.user, d.name, d.lives), Size: 1, Rotation: "initial", Metrics: true}
}

func (d *depot) path() string { return depotsPath + "/" + d.name }

type depotMove struct {
	name string
	do   func(*depot, context.Context) error
}

// depotChanges keep the instance. depotMoves are all that is done, as often as they are listed.
var (
	depotChanges = []depotMove{
		{"grow", (*depot).grow},
		{"rotate the password", (*depot).rotate},
		{"switch metrics", (*depot).switchMetrics},
		{"name a Secret as the other consumer does", (*depot).choosePlainName},
	}
	depotMoves = append(slices.Repeat(depotChanges, 2),
		depotMove{"start over", (*depot).startOver}, depotMove{"replace the instance and keep its data", (*depot).replace})
)

// live does what the consumer does to the instance in a round.
func (d *depot) live(ctx context.Context, random *rand.Rand) error {
	for range movesPerRound {
		waitFor(ctx, upTo(random, longestCalm))
		if err := d.make(ctx, pick(random, depotMoves)); err != nil {
			return err
		}
	}
	return nil
}

func (d *depot) make(ctx context.Context, next depotMove) error {
	if d.run.skips(next.name) {
		return nil
	}
	d.run.say("%s: %s", d.spec.Owner, next.name)
	d.run.tally.moved(move(next.name))
	if err := next.do(d, ctx); err != nil {
		return fmt.Errorf("%s can't %s: %w", d.spec.Owner, next.name, err)
	}
	return nil
}

func (d *depot) grow(ctx context.Context) error {
	d.spec.Size = min(d.spec.Size+1, largestDepot)
	return d.write(ctx)
}

func (d *depot) rotate(ctx context.Context) error {
	d.rotations++
	d.spec.Rotation = fmt.Sprint("r", d.rotations)
	return d.write(ctx)
}

func (d *depot) switchMetrics(ctx context.Context) error {
	d.spec.Metrics = !d.spec.Metrics
	return d.write(ctx)
}

// choosePlainName gives up after one try: krop has to reject it for one of the consumers.
func (d *depot) choosePlainName(ctx context.Context) error {
	d.spec.PlainName = true
	if d.submit(ctx) == nil {
		return nil
	}
	d.spec.PlainName = false
	return d.write(ctx)
}

// makeRoom sees to it that the instance can grow.
func (d *depot) makeRoom(ctx context.Context) error {
	if d.spec.Size < largestDepot {
		return nil
	}
	return d.startOver(ctx)
}

// startOver deletes the instance with its data, and creates another one.
func (d *depot) startOver(ctx context.Context) error {
	d.run.outcomes.giveUp(d.spec.Owner)
	d.reset()
	return d.recreate(ctx, v1alpha1.DeletionDelete)
}

func (d *depot) replace(ctx context.Context) error { return d.recreate(ctx, v1alpha1.DeletionOrphan) }

func (d *depot) recreate(ctx context.Context, policy v1alpha1.DeletionPolicy) error {
	if err := until(ctx, patience, func(ctx context.Context) error {
		now := d.get(ctx, d.path())
		switch {
		case now.missing():
			return nil
		case now.err != nil:
			return now.err
		case now.object.GetAnnotations()[v1alpha1.AnnotationDataPolicy] != string(policy):
			now.object.SetAnnotations(labels.Merge(now.object.GetAnnotations(), labels.Set{v1alpha1.AnnotationDataPolicy: string(policy)}))
			return errors.Join(errors.New("it has another data policy"), d.send(ctx, http.MethodPut, d.path(), jsonType, now.object).err)
		default:
			return errors.Join(fmt.Errorf("it is still there: %v", conditionsOf(now.object)), d.discard(ctx, d.path(), string(now.object.GetUID())))
		}
	}); err != nil {
		return err
	}
	return d.write(ctx)
}

func (d *depot) write(ctx context.Context) error { return until(ctx, convergeWithin, d.submit) }

// submit creates or updates. Its precondition keeps a request that has timed out from bringing back a smaller size.
func (d *depot) submit(ctx context.Context) error {
	body := struct {
		metav1.TypeMeta `json:",inline"`
		Metadata        metav1.ObjectMeta `json:"metadata"`
		Spec            depotSpec         `json:"spec"`
	}{metav1.TypeMeta{APIVersion: "data.example.org/v1", Kind: "Depot"}, metav1.ObjectMeta{Name: d.name}, d.spec}
	a := d.get(ctx, d.path())
	if a.missing() {
		a = d.send(ctx, http.MethodPost, depotsPath, jsonType, body)
	} else if a.err == nil {
		body.Metadata.ResourceVersion = a.object.GetResourceVersion()
		a = d.send(ctx, http.MethodPatch, d.path(), mergePatch, body)
	}
	d.run.tally.count("write", a)
	return a.err
}

// awaitHold waits until krop has looked at a restored instance. So it has had its chance to delete data.
func (d *depot) awaitHold(ctx context.Context) error {
	return until(ctx, convergeWithin, func(ctx context.Context) error {
		_, err := d.holdOf(ctx, d.path())
		return err
	})
}

// settled says what is wrong unless the instance is ready, there is something to lose, and the consumer has the current password.
func (d *depot) settled(ctx context.Context) error {
	now, secret := d.get(ctx, d.path()), d.get(ctx, secretsPath+"/"+d.name)
	if now.err != nil {
		return now.err
	}
	if err := errors.Join(testbed.ConditionIs(now.object, "Ready", "True"), secret.err); err != nil {
		return err
	}
	if valuesOf(secret.object)["password"] != d.run.outcomes.passwordOf(rotation{d.spec.Owner, d.spec.Rotation}) {
		return errors.New("the consumer has another password than the host")
	}
	// A claim and a shelf for each unit of its size, and the claim in its Namespace.
	if has, want := d.run.outcomes.count(d.spec.Owner), 2*d.spec.Size+1; has < want {
		return fmt.Errorf("it has %d objects with data, want at least %d", has, want)
	}
	return nil
}
