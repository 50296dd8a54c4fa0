package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	agent "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const clusterRestore = "restore the cluster's etcd"

// These instances are named after what happens to them between the backup and the restore.
const editedVault, guardedVault, cancelledVault, laterVault = "edited", "guarded", "cancelled", "later"

// restoreCluster takes the cluster back to before instances were changed, protected, deleted and created. The workspace must lose nothing.
func (r *agentRun) restoreCluster(ctx context.Context) error {
	r.say(clusterRestore)
	u := r.users[0]
	if err := errors.Join(u.changeAll(ctx, false, editedVault, guardedVault, cancelledVault), awaitCheck(ctx, r.compareSides)); err != nil {
		return err
	}
	backup, err := r.cluster.BackUp()
	if err != nil {
		return err
	}
	err = errors.Join(u.protectVault(ctx, "true"), u.changeAll(ctx, false, editedVault, laterVault), u.changeAll(ctx, true, cancelledVault))
	if err := errors.Join(err, awaitCheck(ctx, r.compareSides), awaitCheck(ctx, r.checkGuarded)); err != nil {
		return err
	}
	before, err := r.vaultsInWorkspace(ctx)
	if err != nil {
		return err
	}
	if err := r.cluster.Restore(ctx, backup); err != nil {
		return err
	}
	if err := awaitCheck(ctx, r.checkRestoreShows); err != nil {
		return err
	}
	after, err := r.vaultsInWorkspace(ctx)
	if err != nil {
		return err
	}
	if !maps.Equal(before, after) {
		return fmt.Errorf("the restore has changed the workspace from %v to %v", before, after)
	}
	r.say("the older copies are held, and the workspace has lost nothing")
	return u.recoverVaults(ctx)
}

// recoverVaults applies the latest state again, and leaves the instances as a round expects them.
func (u *vaultUser) recoverVaults(ctx context.Context) error {
	local, latest := inDefault(u.inCluster, vaults), fmt.Appendf(nil, `{"spec": {"text": %q}}`, u.texts[editedVault])
	_, err := local.Patch(ctx, editedVault, types.MergePatchType, latest, metav1.PatchOptions{})
	delete(u.texts, laterVault)
	err = errors.Join(err, u.protectVault(ctx, "true"),
		local.Delete(ctx, cancelledVault, metav1.DeleteOptions{}), inDefault(u.inSpace, vaults).Delete(ctx, laterVault, metav1.DeleteOptions{}))
	if err := errors.Join(err, awaitCheck(ctx, u.compareSides)); err != nil {
		return err
	}
	return errors.Join(u.protectVault(ctx, "false"), u.changeAll(ctx, true, editedVault, guardedVault), u.settleAgent(ctx))
}

func (u *vaultUser) changeAll(ctx context.Context, deletes bool, names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, u.change(ctx, name, deletes))
	}
	return err
}

func (r *agentRun) protectVault(ctx context.Context, value string) error {
	change := fmt.Appendf(nil, `{"metadata": {"annotations": {%q: %q}}}`, v1alpha1.AnnotationProtected, value)
	_, err := inDefault(r.inCluster, vaults).Patch(ctx, guardedVault, types.MergePatchType, change, metav1.PatchOptions{})
	return err
}

func (r *agentRun) checkGuarded(ctx context.Context) error {
	remote, err := inDefault(r.inSpace, vaults).Get(ctx, guardedVault, metav1.GetOptions{})
	if err == nil && !v1alpha1.IsProtected(remote) {
		return errors.New("the protection has not reached the workspace")
	}
	return err
}

func (r *agentRun) checkRestoreShows(ctx context.Context) error {
	for name, condition := range map[string]string{
		editedVault: v1alpha1.ConditionStalled, guardedVault: v1alpha1.ConditionStalled, cancelledVault: v1alpha1.ConditionDataRecreated,
	} {
		local, err := inDefault(r.inCluster, vaults).Get(ctx, name, metav1.GetOptions{})
		if err == nil {
			err = testbed.ConditionIs(local, condition, "True")
		}
		if err != nil {
			return fmt.Errorf("%s after the restore: %w", name, err)
		}
	}
	return nil
}

// vaultState is what a restore of the cluster must not change.
type vaultState struct {
	instance, data types.UID
	generation     int64
	isProtected    bool
}

func (r *agentRun) vaultsInWorkspace(ctx context.Context) (map[string]vaultState, error) {
	list, err := inDefault(r.inSpace, vaults).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	states := map[string]vaultState{}
	for _, vault := range slices.DeleteFunc(list.Items, func(vault unstructured.Unstructured) bool { return vault.GetName() == cancelledVault }) {
		secret, err := inDefault(r.inSpace, agent.Secrets).Get(ctx, vault.GetName(), metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		states[vault.GetName()] = vaultState{vault.GetUID(), secret.GetUID(), vault.GetGeneration(), v1alpha1.IsProtected(&vault)}
	}
	return states, nil
}

func awaitCheck(ctx context.Context, check func(context.Context) error) error {
	for deadline := time.Now().Add(convergeWithin); ; waitFor(ctx, time.Second) {
		if err := check(ctx); err == nil || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}
