package owners

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/metadata"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// confirmWithin is how soon kcp has to confirm that an owner is gone which has left a watch. Later, it may have gone in another way.
	confirmWithin = time.Minute
	// lockPatience is how long a worker waits for an instance that is being written. Then it turns to others.
	lockPatience = time.Second
)

// collect stores what was seen of an instance's owners, and deletes the instance if all of them were deleted.
func (c *Collector) collect(ctx context.Context, key v1alpha1.InstanceKey) error {
	served, sightings := c.config.Catalog.Storage(key.Export), c.graph.sightingsFor(key)
	if served == nil {
		c.graph.dropSightings(key, sightings)
		return nil
	}
	seen, err := c.confirmed(ctx, sightings)
	if err != nil {
		return err
	}
	instance, err := recordLocked(ctx, served.Records, key, seen)
	if err != nil {
		return err
	}
	c.graph.dropSightings(key, sightings)
	switch {
	case instance == nil || instance.GetDeletionTimestamp() != nil:
	case len(recordedIn(instance)) > 0:
		return c.deleteOwned(ctx, served, instance)
	case c.config.IsOurs(key.Cluster):
		c.reportAbsent(ctx, key, instance)
	}
	return nil
}

// confirmed leaves out the owners that count as absent, or may only be hidden. In a watch, a revoked claim looks like a deletion.
func (c *Collector) confirmed(ctx context.Context, sightings []sighting) (deletedOwners, error) {
	deleted := deletedOwners{}
	for _, seen := range sightings {
		if !seen.passesOn(seen.policy) {
			continue
		}
		if seen.by == (claimed{}) || seen.policy != metav1.DeletePropagationBackground {
			deleted[seen.uid] = seen.policy
			continue
		}
		if time.Since(seen.at) > confirmWithin || !c.showsAll(seen.by, seen.cluster) {
			continue
		}
		live, err := c.claimedOwner(ctx, seen.by, seen.owner)
		if err != nil {
			return nil, fmt.Errorf("reading an owner: %w", err)
		}
		if live == nil {
			deleted[seen.uid] = seen.policy
		}
	}
	return deleted, nil
}

// recordLocked waits for a request that is about to store the instance, or its reference.
func recordLocked(ctx context.Context, records *registry.Records, key v1alpha1.InstanceKey, seen deletedOwners) (*unstructured.Unstructured, error) {
	waiting, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	unlock, err := records.Lock(waiting, key)
	if err != nil {
		return nil, err
	}
	defer unlock()
	return records.EditMetadata(ctx, key, func(instance *unstructured.Unstructured) { record(instance, seen) })
}

// deleteOwned deletes an instance of which all owners are deleted. The request goes through kcp like a user's, so that whatever would
// reject or delay that one holds: protection, users, a pause, and the provider's policies.
func (c *Collector) deleteOwned(ctx context.Context, served *registry.Served, instance *unstructured.Unstructured) error {
	key, recorded, policy := registry.KeyOf(served.Export, instance), recordedIn(instance), metav1.DeletePropagationBackground
	for _, reference := range instance.GetOwnerReferences() {
		if recorded[reference.UID] == metav1.DeletePropagationForeground {
			policy = metav1.DeletePropagationForeground
		} else if stored, _, err := c.storedOwner(ctx, key, reference); err != nil || stored != nil && len(v1alpha1.OthersFinalizers(stored)) > 0 {
			return err // their controllers may need the instance. Forget enqueues it when the owner is gone
		}
	}
	objects, err := c.objects(ctx, key.Export, key.Cluster, served.Kind.GVR())
	if err != nil {
		return err
	}
	err = deleteDependent(ctx, objects, instance, policy)
	if err == nil {
		loggerOf(ctx, key).Info("instance deleted", "uid", instance.GetUID(), "reason", deletion.CauseOwnerDeleted)
	} else if apierrors.IsConflict(err) || apierrors.IsForbidden(err) || apierrors.IsInvalid(err) {
		c.warn(key, instance, v1alpha1.ReasonOwnerDeleted, "its last owner was deleted, and krop keeps trying to delete it: "+err.Error())
	}
	return err
}

// deleteDependent deletes an object unless it has changed: it may have got another owner.
func deleteDependent(ctx context.Context, objects metadata.Getter, object metav1.Object, policy metav1.DeletionPropagation) error {
	options := metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: new(object.GetUID()), ResourceVersion: new(object.GetResourceVersion())}}
	if policy == metav1.DeletePropagationForeground { // otherwise, the object's own finalizers choose
		options.PropagationPolicy = &policy
	}
	return deletion.Run(deletion.Facts{Cause: deletion.CauseOwnerDeleted}, func() error {
		return objects.Namespace(object.GetNamespace()).Delete(ctx, object.GetName(), options)
	})
}

// reportAbsent records an event for each owner that went unseen.
func (c *Collector) reportAbsent(ctx context.Context, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) {
	for _, reference := range checked(dependentOf(key.Export, instance).owners) {
		if c.problemOf(ctx, key, reference) == isAbsent && len(c.graph.sightingsFor(key)) == 0 {
			c.warn(key, instance, v1alpha1.ReasonOwnerAbsent, isAbsent.of(reference))
		}
	}
}

func (c *Collector) warn(key v1alpha1.InstanceKey, instance *unstructured.Unstructured, reason, message string) {
	at := events.Place{Target: v1alpha1.TargetConsumer, Export: key.Export, Consumer: key.Cluster}
	c.config.Events.Record(at, instance, events.Event{Warning: true, Reason: reason, Message: message})
}
