package gc

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

const (
	// bindingRetry is the pause before bindings that could not be read are read again.
	bindingRetry = time.Second
	// listedDelay gathers what start brings: the bindings of all exports are listed shortly after each other.
	listedDelay = time.Second
)

// BindingChanged tells the controller that a consumer's binding to an export has appeared, has changed, or was seen to go. It
// doesn't block.
func (l *InstanceController) BindingChanged(export v1alpha1.ExportKey, consumer logicalcluster.Name, bound bool) {
	l.claimsChanged(export)
	if !bound { // as at the end of a move
		l.observed.forget(consumer)
	}
	for _, report := range l.config.Orphans.Reports(export, consumer) { // without a binding, no watch sees their objects go
		l.addCandidate(candidateOfRecord(report))
	}
	for _, kind := range l.allKinds() {
		program, _ := kind.current()
		switch {
		case kind.export == export && !bound:
			kind.checkBinding(consumer)
		case kind.export == export: // children can be reached again, or a claim was accepted
			if wasUnbound := kind.index.setBinding("", kind.index.in(consumer)); wasUnbound || kind.checking.Load() {
				kind.checkBinding(consumer) // to forget its unbindings, and to correct a read that is older than the event
			}
			l.enqueueUnlessPostponed(kind.index.in(consumer))
		case program.Composes(export): // nested instances can be reached, or not any more
			l.enqueueUnlessPostponed(kind.index.in(consumer))
		default: // the export may claim the kind
			l.enqueueAll(kind.index.in(consumer), labelCheck)
		}
	}
}

// BindingDeleting tells the controller that a watch has seen the deletion of a binding begin. orphans says that it was deleted with
// --cascade=orphan. A binding that goes without this call is only absent. It doesn't block.
func (l *InstanceController) BindingDeleting(export v1alpha1.ExportKey, consumer logicalcluster.Name, binding types.UID, orphans bool) {
	seen := unbinding{export: export, consumer: consumer, binding: binding, cause: v1alpha1.CauseBindingDeleted}
	if orphans {
		seen.cause = v1alpha1.CauseBindingOrphaned
	}
	if kind := l.kind(export); kind != nil {
		kind.unbindings.unstored.Store(seen, nil)
		kind.checkBinding(consumer)
	}
}

// mayClaim says whether consumers may let an export see the instances of a kind: if its own instances are composed of them, or read them.
// If the export isn't served yet, that isn't known.
func (l *InstanceController) mayClaim(export v1alpha1.ExportKey, kind *servedKind) bool {
	claiming := l.kind(export)
	if claiming == nil {
		return true
	}
	program, _ := claiming.current()
	claimed, _ := kind.current()
	return slices.ContainsFunc(program.Claims, func(claim v1alpha1.PermissionClaim) bool { return claim.GroupResource() == claimed.Resource() })
}

// BindingsListed tells the controller that all bindings of an export are known by now. A label of a claim that was revoked while
// nobody watched can be removed from now on.
func (l *InstanceController) BindingsListed(export v1alpha1.ExportKey) {
	l.claimsChanged(export)
	for _, kind := range l.allKinds() {
		if !l.mayClaim(export, kind) {
			continue
		}
		for _, key := range kind.index.all() {
			l.enqueueAfter(key, labelCheck, listedDelay)
		}
	}
}

// Abandon says that the export is going with its provider's workspace. Its instances are deleted.
func (l *InstanceController) Abandon(export v1alpha1.ExportKey) {
	if kind := l.kind(export); kind != nil {
		kind.abandoned.Store(true)
		l.enqueueAll(kind.index.all(), event)
	}
}

// checkBinding asks for a check whether consumers still have a binding.
func (k *servedKind) checkBinding(consumers ...logicalcluster.Name) {
	for _, consumer := range consumers {
		k.unconfirmed.Store(consumer, nil)
	}
	k.controller.bindingCheck.ask()
}

// checkAllBindings finds the consumers that have unbound while nobody watched.
func (k *servedKind) checkAllBindings() {
	consumers := k.index.consumersWithInstances()
	k.controller.config.Bindings.Expect(k.export, consumers)
	k.checkBinding(consumers...)
}

// checkBindings reads the bindings that may be gone, one export after the other.
func (l *InstanceController) checkBindings(ctx context.Context) (done bool) {
	done = true
	for _, kind := range l.allKinds() {
		done = kind.checkBindings(ctx) && done
	}
	return done
}

// checkBindings checks the consumers that were asked for. If that fails, they are checked again.
func (k *servedKind) checkBindings(ctx context.Context) (done bool) {
	k.checking.Store(true)
	defer k.checking.Store(false)
	consumers := sets.New[logicalcluster.Name]()
	for key := range k.unconfirmed.Range {
		k.unconfirmed.Delete(key)
		consumers.Insert(key.(logicalcluster.Name))
	}
	if len(consumers) == 0 {
		return true
	}
	unknown := k.readBindings(ctx, consumers)
	for consumer := range unknown {
		k.unconfirmed.Store(consumer, nil)
	}
	return len(unknown) == 0
}

// readBindings notes for the instances of consumers whether there is a binding, or why not. Instances and unbindings are listed before the
// bindings are read: those of a later binding are not among them. One read answers for all consumers of a shard.
func (k *servedKind) readBindings(ctx context.Context, consumers sets.Set[logicalcluster.Name]) (unknown sets.Set[logicalcluster.Name]) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	seen, err := k.unbindings.sync(ctx)
	if err != nil || !k.listed.Load() {
		return consumers
	}
	instances := map[logicalcluster.Name]map[types.UID]v1alpha1.InstanceKey{}
	for consumer := range consumers.Union(sets.KeySet(seen)) {
		if found := k.index.in(consumer); len(found) > 0 && k.owns(consumer) || seen[consumer] != nil {
			instances[consumer] = found
		}
	}
	if len(instances) == 0 {
		return nil
	}
	lasting, unknown, doubtful := k.controller.config.Bindings.LastingAmong(ctx, k.export, sets.KeySet(instances))
	for consumer, of := range instances {
		if unknown.Has(consumer) || doubtful.Has(consumer) && seen[consumer] != nil { // an unbinding would delete at once
			continue
		}
		lasts, holds := lasting[consumer]
		if lasts || !holds && len(of) == 0 && !k.index.hasInstancesIn(consumer) {
			err = errors.Join(err, k.unbindings.forget(ctx, seen[consumer]))
		}
		cause := seen[consumer].cause()
		if holds {
			cause = ""
		}
		k.noteBinding(cause, of)
	}
	if err != nil {
		return consumers
	}
	return unknown
}

// noteBinding enqueues the instances for which the result makes a difference.
func (k *servedKind) noteBinding(cause v1alpha1.Cause, instances map[types.UID]v1alpha1.InstanceKey) {
	changed := k.index.setBinding(cause, instances)
	for uid, key := range instances {
		record := k.controller.config.Orphans.Get(orphan.ID{Export: k.export, UID: uid})
		if changed || record != nil && (cause == "" || record.Spec.Kept == v1alpha1.KeptUnproven) { // a shard may be back
			k.controller.enqueue(key, event)
		}
	}
}
