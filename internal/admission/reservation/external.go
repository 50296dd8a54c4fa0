package reservation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/plane"
)

// ErrComposed is ErrTaken for an external object of a composite that the instance does not continue.
var ErrComposed = fmt.Errorf("%w, or for a composite", ErrTaken)

// ExternalRequest is a managed resource that stands for an external object, or is about to.
type ExternalRequest struct {
	Site     Site
	External External
	Consumer logicalcluster.Name
	// Instance is the key of the child's instance.
	Instance string
	// Child has Live only if it stands for the object already. Then it is never refused.
	Child Child
	// Holders finds consumers without a record. It is nil for a name that krop has made unique.
	Holders *Holders
	// DryRun says that no record is written.
	DryRun bool
}

// externalOn is what a record of an external object is about.
type externalOn struct {
	Site
	External
}

func (e externalOn) key() string { return e.keyOf("external", "", e.Digest()) }

// CheckExternal is Check for an external object.
func CheckExternal(ctx context.Context, store Store, at plane.Plane, request ExternalRequest) (isShared bool, err error) {
	subject := &externalOn{request.Site, request.External}
	err = update(ctx, store, subject.key(), func(next *record) (save bool, err error) {
		if next.External == nil {
			next.External, next.Since = subject, time.Now()
		}
		next.Users, err = request.join(ctx, at, next.Users)
		isShared = len(next.Users) > 1
		return !request.DryRun, err
	})
	return isShared && err == nil, err
}

// join returns the users who still have the object, with the consumer among them.
func (r ExternalRequest) join(ctx context.Context, at plane.Plane, stored []user) (users []user, err error) {
	live := r.Child.Live
	for _, u := range stored {
		stays := live != nil && u.Consumer == r.Consumer || live == nil && u.Outlives
		if !stays {
			if stays, err = u.names(ctx, at, r.External); err != nil {
				return nil, err
			}
		}
		if stays {
			users = append(users, u)
		}
	}
	i := slices.IndexFunc(users, func(u user) bool { return u.Consumer == r.Consumer })
	if i < 0 {
		if err := r.admit(ctx, at, users); err != nil {
			return nil, err
		}
		i, users = len(users), append(users, user{Consumer: r.Consumer})
	}
	own := &users[i]
	own.renew([]Child{r.Child})
	if live != nil && own.Children[len(own.Children)-1].object() == r.Child.Object { // or else two children would take turns
		own.Outlives = externalName(live) != "" && !deletesExternal(live)
	}
	return users, nil
}

// admit decides about a consumer whom the record lacks.
func (r ExternalRequest) admit(ctx context.Context, at plane.Plane, others []user) error {
	switch {
	case r.Child.Live != nil:
		return nil
	case len(others) > 0:
		return ErrTaken
	case r.Holders == nil:
		return nil
	}
	found, err := r.Holders.find(ctx, at, r.Child.Object, r.External)
	if slices.ContainsFunc(found, func(other holder) bool { return other.consumer != "" && other.consumer != r.Consumer }) {
		return ErrTaken
	}
	if slices.ContainsFunc(found, r.isKeptFrom) {
		return ErrComposed
	}
	return err
}

func (r ExternalRequest) isKeptFrom(other holder) bool {
	return other.isComposed || other.handedTo != "" && other.handedTo != r.Instance
}
