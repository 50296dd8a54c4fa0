package kcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Ownership says which bindings own a consumer's children, and which consumers still hold a binding.
type Ownership struct{ *bindingStore }

// Owners returns owner references to the workspace's bindings to the export. One of them serves the export's kind. The others are
// its successors: kcp completes a second binding to the same API only when the first one is gone. Objects with all of these owners
// stay until the last binding is gone. There are none if one has the policy WaitForSuccessor, since kcp would delete
// the objects with the binding.
func (b *Ownership) Owners(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) ([]metav1.OwnerReference, error) {
	serving, err := b.find(ctx, export, cluster, func(binding *ConsumerBinding) bool { return binding.Bound })
	if err != nil {
		return nil, fmt.Errorf("%w: the consumer's APIBinding: %w", plane.ErrNotReachable, err)
	}
	if serving == nil {
		return nil, fmt.Errorf("%w: workspace %s has no APIBinding to %s", plane.ErrNotReachable, cluster, export)
	}
	var owners []metav1.OwnerReference
	for _, binding := range b.beside(export, serving) {
		if binding.keepsObjects {
			return nil, nil
		}
		if !binding.deleting {
			owners = append(owners, metav1.OwnerReference{APIVersion: Bound().GroupVersion().String(), Kind: "APIBinding", Name: binding.Name, UID: binding.UID})
		}
	}
	if len(owners) == 0 {
		return nil, fmt.Errorf("%w: workspace %s: the APIBinding %s is being deleted", plane.ErrNotReachable, cluster, serving.Name)
	}
	return owners, nil
}

// ConfirmOwners asks kcp whether one of the bindings that Owners has returned still exists, and is not being deleted.
func (b *Ownership) ConfirmOwners(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name, owners []metav1.OwnerReference) error {
	failure := errors.New("there is no APIBinding")
	for _, owner := range owners {
		switch found, err := b.client.readBinding(ctx, export, cluster, owner.Name); {
		case err != nil:
			failure = err
		case found.GetUID() != owner.UID || found.GetDeletionTimestamp() != nil:
			failure = fmt.Errorf("the APIBinding %s is being deleted", owner.Name)
		default:
			return nil
		}
	}
	// The failure is only text: a binding that is not found must not count as a child that is gone.
	return fmt.Errorf("%w: workspace %s: %s", plane.ErrNotReachable, cluster, failure.Error())
}

// beside returns the binding that serves, and the others that the watch has seen in its workspace, by name.
func (b *Ownership) beside(export v1alpha1.ExportKey, serving *ConsumerBinding) []*ConsumerBinding {
	names := map[string]*ConsumerBinding{}
	b.mu.RLock()
	if tracked := b.exports[export]; tracked != nil {
		maps.Copy(names, tracked.clusters[serving.Cluster])
	}
	b.mu.RUnlock()
	names[serving.Name] = serving
	return slices.SortedFunc(maps.Values(names), func(a, b *ConsumerBinding) int { return cmp.Compare(a.Name, b.Name) })
}

// Holders returns the workspaces that have a binding to the export in any phase, even if it is being deleted. It reads them from
// kcp each time. These reads don't count against the limit for reads that requests wait for. known is false if the read fails. Then
// holders means nothing. All shards have to answer; see also Client.ProvesAbsence.
func (b *Ownership) Holders(ctx context.Context, export v1alpha1.ExportKey) (holders sets.Set[logicalcluster.Name], known bool) {
	holders, err := b.ReadHolders(ctx, export)
	if err != nil {
		return nil, false
	}
	return holders, true
}

// ReadHolders is Holders with the reason why they are not known. If a shard fails, it returns an error with those of the others.
func (b *Ownership) ReadHolders(ctx context.Context, export v1alpha1.ExportKey) (sets.Set[logicalcluster.Name], error) {
	lasting, err := b.readLasting(ctx, export)
	return sets.KeySet(lasting), err
}

func (b *Ownership) readLasting(ctx context.Context, export v1alpha1.ExportKey) (map[logicalcluster.Name]bool, error) {
	if _, err := b.of(export); err != nil {
		return nil, err
	}
	found, err := b.client.BindingsTo(ctx, export)
	holders := map[logicalcluster.Name]bool{}
	addHolders(holders, found)
	return holders, err
}

func addHolders(holders map[logicalcluster.Name]bool, found []ConsumerBinding) {
	for i := range found {
		holders[found[i].Cluster] = holders[found[i].Cluster] || !found[i].deleting
	}
}

// LastingAmong is Lasting for some consumers, and needs only their own shards. unknown are those whose shard doesn't answer. Other
// consumers that are no holders were found on no shard. Of these, doubtful may be on a shard that is not listed or doesn't answer.
func (b *Ownership) LastingAmong(ctx context.Context, export v1alpha1.ExportKey, consumers sets.Set[logicalcluster.Name]) (holders map[logicalcluster.Name]bool, unknown, doubtful sets.Set[logicalcluster.Name]) {
	shards, err := b.client.Shards(ctx)
	if _, untracked := b.of(export); err != nil || untracked != nil {
		return nil, consumers, nil
	}
	holders, unknown, doubtful = map[logicalcluster.Name]bool{}, sets.New[logicalcluster.Name](), sets.New[logicalcluster.Name]()
	expected := map[Shard][]logicalcluster.Name{}
	for consumer := range consumers {
		own, unlisted := b.client.locations.of(consumer).among(shards)
		if unlisted != nil {
			doubtful.Insert(consumer)
		}
		if !b.client.shards.areUp(own) {
			unknown.Insert(consumer)
			continue
		}
		for _, shard := range own {
			expected[shard] = append(expected[shard], consumer)
		}
	}
	for answer := range b.client.askShards(ctx, slices.Collect(maps.Keys(expected)), export) {
		if addHolders(holders, answer.bindings); answer.err != nil {
			unknown.Insert(expected[answer.shard]...)
		}
	}
	moved := b.mayHaveMoved(export, consumers.Difference(sets.KeySet(holders)).Difference(unknown))
	if len(moved) > 0 && (len(shards) > 1 || len(expected) == 0) { // afterwards: kcp copies a workspace before it deletes it
		b.hurry(export)
		for answer := range b.client.askShards(ctx, shards, export) {
			if addHolders(holders, answer.bindings); answer.err != nil {
				doubtful.Insert(moved...)
			}
		}
	}
	found := sets.KeySet(holders)
	return holders, unknown.Difference(found), doubtful.Difference(found)
}

// mayHaveMoved leaves out the consumers of which the watches have seen that their last binding was deleted.
func (b *Ownership) mayHaveMoved(export v1alpha1.ExportKey, absent sets.Set[logicalcluster.Name]) []logicalcluster.Name {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked := b.exports[export]
	return slices.DeleteFunc(absent.UnsortedList(), func(consumer logicalcluster.Name) bool {
		last := b.client.locations.of(consumer)
		if tracked == nil || last.unbound || len(tracked.clusters[consumer]) > 0 {
			return last.unbound
		}
		_, isMissing := tracked.missing[consumer]
		return last.watched && !isMissing
	})
}
