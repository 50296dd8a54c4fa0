package reservation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
)

// These are kinds of ErrTaken.
var (
	// ErrNoChild is for the name of an object that is no instance's child, and that this instance does not take over.
	ErrNoChild = fmt.Errorf("%w, or for an object of no instance", ErrTaken)
	// ErrKept is for a name that no child has, and that the provider can free.
	ErrKept = fmt.Errorf("%w, whose data may still exist", ErrTaken)
	// ErrOtherInstance is for a name of data in the same workspace.
	ErrOtherInstance = fmt.Errorf("%w, or for another instance", ErrTaken)
	// ErrTooManyKept is for any new name of a consumer who has MaxKept.
	ErrTooManyKept = fmt.Errorf("%w, or too many names are kept", ErrTaken)
)

// maxUsers bounds the instances in a record. Holders finds any further ones.
const maxUsers = 64

// ExternalRequest is a child that names an external object, or is about to.
type ExternalRequest struct {
	Site     Site
	External External
	// Rule has found External in the child.
	Rule     knownkinds.Rule
	Consumer logicalcluster.Name
	// Instance is the key of the child's instance.
	Instance string
	// Root is the consumer of the outermost instance, if that is another one.
	Root      logicalcluster.Name
	Blueprint string
	// Exclusive says that no other instance of the consumer may have the name either.
	Exclusive bool
	// Outlives says that the name stays with the consumer when the child no longer has it. Leaves says that this is about to happen.
	Outlives, Leaves bool
	// SameAs is the child's own form of the name, if its operator has completed the location. It takes the place of Outlives.
	SameAs *External
	// Child has Live only if it stands for the object already. Then it is never refused.
	Child Child
	// IsIsolated says that the child is in one of the consumer's isolated namespaces.
	IsIsolated bool
	// IsOwn says whether an object without marks is the requester's all the same, so that it takes no name from it. May be nil.
	IsOwn func(schema.GroupResource, types.NamespacedName) bool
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
	var others standings
	var isPending bool
	err = update(ctx, store, subject.key(), func(next *record) (save bool, err error) {
		if next.External == nil {
			next.External, next.Since = subject, time.Now()
		}
		next.External.IsWildcard = next.External.IsWildcard || subject.IsWildcard // earlier releases have not stored it
		if others, err = request.sort(ctx, store, at, next.Users); err != nil {
			return false, err
		}
		// An earlier request may have joined the record, and ended before it could confirm that.
		isPending = request.Child.Live == nil && (others.own == nil || time.Now().Before(others.own.Until))
		if request.Child.Live == nil && others.own == nil {
			err = request.admit(ctx, store, at, others)
		}
		next.Users = request.join(others)
		return !request.DryRun, err
	})
	if isPending && err == nil {
		err = request.confirm(ctx, store, at, others.kept)
	}
	if (request.Leaves && !request.DryRun) || len(others.kept) > 0 || isShown(store, subject.key()) {
		reviewSoon(store, subject.key())
	}
	return err == nil && slices.ContainsFunc(others.active, request.excludes), err
}

// standings are the users of a record that still count.
type standings struct {
	// own is nil unless the requester has the name at present.
	own *user
	// active users have a child with the name, or are about to. Of kept ones, only the external object may be left.
	active, kept []user
}

func (r ExternalRequest) isOfData() bool { return r.Rule.OfData || r.Rule.MayBeOfData }

// asUser is the requester without its children.
func (r ExternalRequest) asUser() user {
	if !r.isOfData() {
		return user{Consumer: r.Consumer}
	}
	return user{Consumer: r.Consumer, Instance: r.Instance, Root: r.Root, Blueprint: r.Blueprint}
}

func (r ExternalRequest) is(u user) bool {
	return u.Consumer == r.Consumer && u.Instance == r.asUser().Instance
}

func (r ExternalRequest) hasConsumerOf(u user) bool {
	return u.Consumer == r.Consumer && (u.Instance == "" || u.Root == r.Root)
}

// excludes says whether the requester and a user must not both have the name.
func (r ExternalRequest) excludes(u user) bool {
	return !r.hasConsumerOf(u) || (r.Exclusive && u.Instance != "")
}

// sort drops the users who have nothing to do with the name any more.
func (r ExternalRequest) sort(ctx context.Context, store Store, at plane.Plane, stored []user) (sorted standings, err error) {
	isPresent := r.Child.Live != nil
	for _, u := range stored {
		// An earlier release or revision may have recorded the same child in the other way.
		if isPresent && u.Consumer == r.Consumer && !r.is(u) {
			u.Children = slices.DeleteFunc(u.Children, func(child childName) bool { return child.object() == r.Child.Object })
		}
		// One user who shares it decides the answer, so the children of further ones are not read.
		now := active
		if !isPresent || (!r.is(u) && !slices.ContainsFunc(sorted.active, r.excludes)) {
			now, err = u.standing(ctx, store, at, r.External)
		}
		switch {
		case err != nil:
			return standings{}, err
		case now == active && r.is(u):
			sorted.own = &u
		case now == active:
			sorted.active = append(sorted.active, u)
		case now == kept:
			sorted.kept = append(sorted.kept, u)
		}
	}
	return sorted, nil
}

// join returns the next users of the record, with the requester among them. Their order doesn't depend on who asks.
func (r ExternalRequest) join(others standings) []user {
	own, isPresent := r.asUser(), r.Child.Live != nil
	if i := slices.IndexFunc(others.kept, r.is); i >= 0 {
		own = others.kept[i]
	}
	own = *cmp.Or(others.own, &own)
	own.renew([]Child{r.Child})
	switch {
	case !isPresent:
		own.Outlives = own.Outlives || r.Outlives
	case own.Children[len(own.Children)-1].object() != r.Child.Object && !r.Leaves: // or else two children would take turns
	case r.SameAs != nil:
		own.Outlives, own.SameAs = false, externalOn{r.Site, *r.SameAs}.key()
	default:
		// Two who share data and leave at once may each spare it for the other.
		isSpared := r.Rule.OfData && slices.ContainsFunc(others.active, func(u user) bool { return u.Instance != "" })
		own.Outlives, own.SameAs = r.Outlives || isSpared, ""
	}
	// From now on, this child decides what becomes of the external object. An ACL doesn't.
	takesOver := isPresent && !r.Rule.IsList()
	users := slices.Concat(others.active, slices.DeleteFunc(slices.Clone(others.kept), func(u user) bool { return takesOver || r.is(u) }))
	if len(users) < maxUsers || !slices.ContainsFunc(users, r.hasConsumerOf) {
		users = append(users, own)
	}
	slices.SortFunc(users, func(a, b user) int {
		return cmp.Or(cmp.Compare(a.Consumer, b.Consumer), cmp.Compare(a.Instance, b.Instance))
	})
	return users
}

// admit decides about a requester who doesn't have the name at present.
func (r ExternalRequest) admit(ctx context.Context, store Store, at plane.Plane, others standings) error {
	isOfConsumer := slices.ContainsFunc(slices.Concat(others.active, others.kept), r.hasConsumerOf)
	switch i := slices.IndexFunc(others.active, r.excludes); {
	case i >= 0 && r.hasConsumerOf(others.active[i]):
		return ErrOtherInstance
	case i >= 0:
		return ErrTaken
	case len(others.kept) > 0 && !isOfConsumer:
		return ErrKept
	case !isOfConsumer && r.isOfData() && keepsTooMany(store, r.asUser()):
		return ErrTooManyKept
	case r.Holders == nil:
		return nil
	default:
		return r.checkOthers(ctx, store, at)
	}
}

// checkOthers looks beyond the name's own record. It believes an index that has no holder, and asks for proof before it refuses.
func (r ExternalRequest) checkOthers(ctx context.Context, store Store, at plane.Plane) error {
	if err := r.checkRecent(ctx, store, at); err != nil {
		return err
	}
	of := search{at: at, child: r.Child.Object, rule: r.Rule, external: r.External, trusts: true, isOwn: r.IsOwn}
	if !r.External.reading().isManaged { // composites have such names too, and no records
		of.absences = absences{recentOf(store), r.Site.keyOf(), r.IsIsolated}
	}
	err := r.checkHolders(ctx, store, of)
	if errors.Is(err, ErrTaken) {
		of.trusts = false
		err = r.checkHolders(ctx, store, of)
	}
	return err
}

// checkHolders looks for objects that have the name without a record.
func (r ExternalRequest) checkHolders(ctx context.Context, store Store, of search) error {
	found, err := r.Holders.find(ctx, of)
	for _, other := range found {
		if err := r.checkHolder(ctx, store, other); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(found, r.isKeptFrom) {
		return ErrNoChild
	}
	if err != nil || !r.Exclusive {
		return err
	}
	found, err = r.Holders.findData(ctx, of)
	if slices.ContainsFunc(found, func(other holder) bool { return other.instance != "" && other.instance != r.Instance }) {
		return ErrOtherInstance
	}
	return err
}

// checkHolder fails if another consumer's object has the name.
func (r ExternalRequest) checkHolder(ctx context.Context, store Store, other holder) error {
	if other.consumer == "" || other.consumer == r.Consumer {
		return nil
	}
	if r.External.covers(other.Name) {
		return ErrTaken
	}
	// A wider wildcard only counts if it is reserved. An author's constant, such as an ACL for all topics, would leave no name free.
	stored, err := load(ctx, store, externalOn{r.Site, other.External}.key())
	if err == nil && stored.version != 0 {
		return ErrTaken
	}
	return err
}

// isKeptFrom leaves out a wider wildcard, or the administrator's fallback for a domain would leave no name in it free.
func (r ExternalRequest) isKeptFrom(other holder) bool {
	isHandedOn := other.handedTo != "" && other.handedTo != r.Instance
	return other.isComposed || isHandedOn || (other.isUnowned && r.External.covers(other.Name))
}
