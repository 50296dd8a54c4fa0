package reservation

import (
	"cmp"
	"context"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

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
	if slices.ContainsFunc(stored.Users, func(u user) bool { return u.Outlives }) {
		return reviewNow(ctx, store, key)
	}
	site, what := stored.Secret.Site, reserved(stored.Secret)
	if stored.External != nil {
		site, what = stored.External.Site, stored.External
	}
	at, err := site.plane(ctx, planes)
	if err != nil {
		return err
	}
	if stored.External == nil && !stored.Denied {
		if found, err := look(ctx, at, stored.Secret); err != nil || found.live != nil {
			return err
		}
	}
	for _, u := range stored.Users {
		if now, err := u.standing(ctx, store, at, what); now != former || err != nil {
			return err
		}
	}
	return store.Delete(ctx, key, stored.version)
}

func (s Site) plane(ctx context.Context, planes plane.Planes) (plane.Plane, error) {
	export := v1alpha1.ExportKey{Cluster: s.Provider}
	return planes.OnHost(export.Host(s.Host)).For(ctx, s.Target, export, "")
}
