package reservation

import (
	"context"
	"slices"

	"go.opendefense.cloud/krop/pkg/plane"
)

// standing is what a user has to do with a name.
type standing int

const (
	former standing = iota
	// kept users have no child with the name, but its external object may still exist.
	kept
	active
)

func (u *user) standing(ctx context.Context, store Store, at plane.Plane, what reserved) (standing, error) {
	switch isNamed, err := u.names(ctx, at, what); {
	case isNamed, err != nil:
		return active, err
	case u.Outlives:
		return kept, nil
	case u.SameAs == "":
		return former, nil
	}
	same, err := load(ctx, store, u.SameAs)
	if slices.ContainsFunc(same.Users, func(other user) bool { return other.Consumer == u.Consumer && other.Outlives }) {
		reviewSoon(store, u.SameAs)
		return kept, nil
	}
	return former, err
}
