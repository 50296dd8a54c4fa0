package kcp

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	tenancyv1alpha1 "github.com/kcp-dev/sdk/apis/tenancy/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/concurrent/keyed"
)

// A shard sends nothing to krop until one of its workspaces has a binding. So on a shard without a provider, krop binds its own export
// in a workspace below its own. While the route fails, that workspace stays, and CheckRoutes takes it for a provider. Once the route
// works, krop deletes it, since kcp can't delete a workspace whose shard has been removed.

const (
	// trialName is that of the binding, and begins that of the workspace.
	trialName = "krop-route-trial"
	// trialPeriod is the pause between two steps of a trial.
	trialPeriod = 5 * time.Second
	// trialPatience is many times what kcp takes for a workspace and its binding. A shard that has lost its data never finishes them.
	trialPatience = 5 * time.Minute
)

// IsTrial says that krop has made the binding to check the route of its shard. It doesn't show that the shard has its data.
func (b *ConsumerBinding) IsTrial() bool { return b.Name == trialName }

// keepTrying tries each shard when krop starts, when it joins, and when it was down: its flags may have changed.
func (m *RouteMonitor) keepTrying(ctx context.Context, home v1alpha1.ExportKey) {
	var trials keyed.Group[Shard]
	for ctx.Err() == nil {
		changed := m.client.ShardsChanged()
		shards, _ := m.client.shards.current()
		up := slices.DeleteFunc(slices.Clone(shards), func(shard Shard) bool { return len(shards) == 1 || m.client.shards.checkUp(shard.Name) != nil })
		trials.Set(ctx, up, func(ctx context.Context, shard Shard) { (&trial{RouteMonitor: m, home: home, shard: shard}).run(ctx) })
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// trial is that of one shard. Replicas share its workspace.
type trial struct {
	*RouteMonitor
	home  v1alpha1.ExportKey
	shard Shard
}

func (t *trial) run(ctx context.Context) {
	logged := false
	for pause := routePeriod; concurrent.Sleep(ctx, pause) == nil; { // the router is checked first
		done, err := t.step(ctx)
		if done {
			return
		}
		if pause = trialPeriod; apierrors.IsForbidden(err) {
			pause = routePeriod
		}
		if err != nil && !logged && ctx.Err() == nil {
			klog.FromContext(ctx).Info("the route of a shard without providers can't be tried yet", "shard", t.shard.Name, "err", err)
			logged = true
		}
	}
}

// step does what can be done without waiting for kcp.
func (t *trial) step(ctx context.Context) (done bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	bindings, err := t.seenOn(ctx, t.shard, t.home)
	if err != nil {
		return false, err
	}
	home, err := t.client.workspace(t.home.Cluster.Path())
	if err != nil {
		return false, err
	}
	hasProvider := slices.ContainsFunc(bindings, func(b ConsumerBinding) bool { return b.serves() && !b.IsTrial() })
	found, err := home.kcp.TenancyV1alpha1().Workspaces().Get(ctx, t.name(), metav1.GetOptions{})
	switch {
	case hasProvider && (apierrors.IsNotFound(err) || apierrors.IsForbidden(err)):
		return true, nil
	case apierrors.IsNotFound(err):
		return false, t.begin(ctx, home)
	case apierrors.IsForbidden(err):
		t.client.learnUser(err)
		return false, fmt.Errorf("run krop bootstrap%s again: %w", t.client.setupFlags(), err)
	case err != nil:
		return false, err
	case found.DeletionTimestamp != nil:
		return hasProvider, nil
	case !hasProvider:
		if works, err := t.try(ctx, home, found); !works {
			return false, err
		}
	}
	err = t.end(ctx, home, found)
	return err == nil, err
}

// name is a DNS label, which that of a shard need not be.
func (t *trial) name() string { return trialName + "-" + digest([]byte(t.shard.Name))[:8] }

// begin creates the workspace, unless the shard is known to fail already.
func (t *trial) begin(ctx context.Context, home *workspace) error {
	if slices.ContainsFunc(*t.routes.Load(), func(route ShardRoute) bool { return route.Shard == t.shard.Name && route.State != RouteWorks }) {
		return nil
	}
	wanted := universalWorkspace(t.name())
	wanted.Spec.Location = &tenancyv1alpha1.WorkspaceLocation{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"name": t.shard.Name}}}
	_, err := home.kcp.TenancyV1alpha1().Workspaces().Create(ctx, wanted, metav1.CreateOptions{FieldManager: fieldManager})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// try binds krop's export in the workspace, and says whether a read there reaches krop. CheckRoutes reports why it doesn't.
func (t *trial) try(ctx context.Context, home *workspace, in *tenancyv1alpha1.Workspace) (works bool, err error) {
	cluster, bound := logicalcluster.Name(in.Spec.Cluster), false
	if in.Status.Phase == corev1alpha1.LogicalClusterPhaseReady {
		bound, err = t.bind(ctx, cluster)
	}
	switch {
	case bound:
		return t.client.probeBlueprints(ctx, t.shard, t.home, cluster) == nil, nil
	case cluster != "" && time.Since(in.CreationTimestamp.Time) > trialPatience: // without one, it waits for a shard that is unschedulable
		return false, t.end(ctx, home, in)
	default:
		return false, err
	}
}

func (t *trial) bind(ctx context.Context, cluster logicalcluster.Name) (bound bool, err error) {
	w, err := t.client.workspace(cluster.Path())
	if err != nil {
		return false, err
	}
	bindings := w.kcp.ApisV1alpha2().APIBindings()
	found, err := bindings.Get(ctx, trialName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		wanted := &apisv1alpha2.APIBinding{ObjectMeta: metav1.ObjectMeta{Name: trialName}}
		wanted.Spec.Reference.Export = &apisv1alpha2.ExportBindingReference{Path: t.client.home.String(), Name: HomeExport}
		found, err = bindings.Create(ctx, wanted, metav1.CreateOptions{FieldManager: fieldManager})
	}
	return err == nil && found.Status.Phase == apisv1alpha2.APIBindingPhaseBound, err
}

// end deletes the workspace, which has nothing but the binding.
func (t *trial) end(ctx context.Context, home *workspace, in *tenancyv1alpha1.Workspace) error {
	err := home.kcp.TenancyV1alpha1().Workspaces().Delete(ctx, in.Name, *metav1.NewPreconditionDeleteOptions(string(in.UID)))
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return nil
	}
	return err
}
