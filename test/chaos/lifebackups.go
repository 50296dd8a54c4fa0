package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
)

// lockerLabel has the UID of the instance, on its data and on its step.
const lockerLabel = "locker"

// backups stands in for the operator that runs the last steps on the host, and judges what it sees there. Safe for concurrent use.
type backups struct {
	host *client

	// mu is held for a whole look, so that an older one is never recorded after a newer one.
	mu sync.Mutex
	// owners has the instance of each object with data, and steps the step of each instance, all by UID.
	owners, steps map[string]string
	// givenUp are the instances whose deletion was asked for, and saved those whose step has found their data.
	givenUp, saved sets.Set[string]
	deleted        int
	findings       sets.Set[string]
}

func newBackups(host *client) *backups {
	return &backups{host: host, steps: map[string]string{}, givenUp: sets.New[string](), saved: sets.New[string](), findings: sets.New[string]()}
}

func (b *backups) giveUp(instance string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.givenUp.Insert(instance)
}

// work reads the data after the steps, so a step only succeeds if its data has outlasted its creation.
func (b *backups) work(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	steps, stepsErr := b.host.list(ctx, configMaps+"?labelSelector="+lockerLabel)
	data, err := b.host.list(ctx, coversPath+"?labelSelector="+lockerLabel)
	if err := errors.Join(stepsErr, err); err != nil {
		return err
	}
	b.sawData(data)
	for i := range steps {
		if b.sawStep(&steps[i]) {
			finish := map[string]map[string]string{"data": {"saved": "true"}}
			err = errors.Join(err, b.host.send(ctx, http.MethodPatch, configMaps+"/"+steps[i].GetName(), mergePatch, finish).err)
		}
	}
	return err
}

func (b *backups) sawData(data []unstructured.Unstructured) {
	now := map[string]string{}
	for _, each := range data {
		now[string(each.GetUID())] = each.GetLabels()[lockerLabel]
	}
	for uid, owner := range b.owners {
		switch {
		case now[uid] != "":
		case b.saved.Has(owner):
			b.deleted++
		default:
			b.findings.Insert(fmt.Sprintf("the data %s of instance %s is deleted, and no step has saved it", uid, owner))
		}
	}
	b.owners = now
}

// sawStep says whether the step is to succeed now.
func (b *backups) sawStep(step *unstructured.Unstructured) bool {
	instance, uid := step.GetLabels()[lockerLabel], string(step.GetUID())
	if !b.givenUp.Has(instance) {
		b.findings.Insert(fmt.Sprintf("the step %s runs for instance %s, which nobody has deleted", step.GetName(), instance))
	}
	if first, seen := b.steps[instance]; seen && first != uid {
		b.findings.Insert(fmt.Sprintf("instance %s has had a second step", instance))
	}
	b.steps[instance] = uid
	fields, _, _ := unstructured.NestedStringMap(step.Object, "data")
	if fields["saved"] != "" || fields["stuck"] == "true" || b.owners[fields["source"]] != instance {
		return false
	}
	b.saved.Insert(instance)
	return true
}

// accountFor says what is wrong unless all data has a living instance, or an Orphan that says why it stays.
func (b *backups) accountFor(living []string, orphans []orphan) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for uid, owner := range b.owners {
		at := slices.IndexFunc(orphans, func(o orphan) bool { return o.keeps(child{uid: uid, identity: identity{instance: owner}}) })
		switch {
		case slices.Contains(living, owner):
		case at < 0:
			return fmt.Errorf("the data %s of instance %s stays without an Orphan", uid, owner)
		case orphans[at].Spec.Message == "":
			return fmt.Errorf("%s does not say how its step has failed", orphans[at])
		}
	}
	return nil
}

func (b *backups) wrong() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.findings) == 0 {
		return nil
	}
	return errors.New(strings.Join(sets.List(b.findings), "; "))
}

func (b *backups) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return fmt.Sprintf("%d instances were deleted, %d steps have run, %d objects with data went after theirs, and %d are there",
		len(b.givenUp), len(b.steps), b.deleted, len(b.owners))
}
