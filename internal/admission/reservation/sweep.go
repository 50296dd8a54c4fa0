package reservation

import (
	"cmp"
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// sweepPeriod can be long, since Check doesn't wait for the sweep to give a free name to another consumer.
const sweepPeriod = time.Hour

// Run sweeps until the context ends. All replicas may do so at once.
func Run(ctx context.Context, store Store, planes plane.Planes) {
	_ = wait.PollUntilContextCancel(ctx, sweepPeriod, false, func(ctx context.Context) (bool, error) {
		if err := Sweep(ctx, store, planes); err != nil {
			klog.FromContext(ctx).Info("some reserved names could not be checked, and stay reserved", "err", err)
		}
		return false, nil
	})
}

// Sweep deletes the records of objects that are gone, and that no child names. It continues after an error, and returns the first.
func Sweep(ctx context.Context, store Store, planes plane.Planes) error {
	keys, err := store.Versions(ctx, "")
	for key := range keys {
		err = cmp.Or(err, sweepOne(ctx, store, planes, key))
	}
	return err
}

func sweepOne(ctx context.Context, store Store, planes plane.Planes, key string) error {
	stored, err := load(ctx, store, key)
	if err != nil || stored.version == 0 {
		return err
	}
	site, what := stored.Secret.Site, reserved(stored.Secret)
	if stored.External != nil {
		site, what = stored.External.Site, stored.External
	}
	export := v1alpha1.ExportKey{Cluster: site.Provider}
	at, err := plane.On(planes, export.Host(site.Host)).For(ctx, site.Target, export, "")
	if err != nil {
		return err
	}
	if stored.External == nil && !stored.Denied {
		if found, err := look(ctx, at, stored.Secret); err != nil || found.live != nil {
			return err
		}
	}
	for _, u := range stored.Users {
		if u.Outlives {
			return nil
		}
		if isNamed, err := u.names(ctx, at, what); isNamed || err != nil {
			return err
		}
	}
	return store.Delete(ctx, key, stored.version)
}
