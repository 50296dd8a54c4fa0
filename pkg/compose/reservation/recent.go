package reservation

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/plane"
)

// Equal names have one record, which decides their race. Names that only overlap, as with a wildcard, have two. What krop knows of a
// plane may lack the latest children, so a new name is also compared with the records that were written since then.

const (
	// absenceMemory is how long a related kind is taken for absent.
	absenceMemory = indexLifetime
	// recordMemory covers all children that were written while their kind was taken for absent, or an index was behind.
	recordMemory = absenceMemory + grace
	// maxRemembered bounds each of the two, at up to a kilobyte an entry.
	maxRemembered = 1 << 14
	// maxRememberedName is more than any name has that a wildcard can match.
	maxRememberedName = 1 << 10
	withdrawTimeout   = 5 * time.Second
)

// Recent is a Store that knows which records any replica has written lately. Safe for concurrent use.
type Recent struct {
	Store
	catchUp func(context.Context)
	written *recentNames
	// absent has the time at which each absentKind was found.
	absent *cache.LRUExpireCache
}

// absentKind is not installed on a site, or krop has no rights to it in the namespace.
type absentKind struct {
	site, namespace string
	resource        schema.GroupResource
}

// NewRecent must be told of each write to the store. catchUp waits until it knows those so far.
func NewRecent(store Store, catchUp func(context.Context)) *Recent {
	return &Recent{Store: store, catchUp: catchUp, written: newRecentNames(), absent: cache.NewLRUExpireCache(maxRemembered)}
}

// Observe takes a write. The value of a deletion is empty.
func (r *Recent) Observe(key string, value []byte) {
	var written record
	if json.Unmarshal(value, &written) != nil || written.External == nil || len(written.External.Name) > maxRememberedName {
		return
	}
	of := written.External
	r.written.add(recentName{key, of.keyOf(), of.Name, of.IsWildcard})
}

// Missed says that there may have been writes that it doesn't know. They may be of a kind that it takes for absent.
func (r *Recent) Missed() { r.absent.RemoveAll(func(any) bool { return true }) }

// recentOf is nil for a store that knows no recent writes, such as that of previews.
func recentOf(store Store) *Recent {
	if keeper, is := store.(*Keeper); is {
		store = keeper.Store
	}
	recent, _ := store.(*Recent)
	return recent
}

// resembling returns the keys of the other recent records whose names may overlap with one.
func (r *Recent) resembling(subject externalOn) []string {
	if r == nil {
		return nil
	}
	return sets.List(r.written.resembling(subject.keyOf(), subject.External).Delete(subject.key()))
}

// absences is what one request knows of the absent kinds of its site. The zero value knows and learns nothing.
type absences struct {
	*Recent
	site string
	// isIsolated is that of the request.
	isIsolated bool
}

func (a absences) keyOf(like plane.Object) absentKind {
	if a.isIsolated { // rights to such namespaces can only be for all namespaces
		like.Namespace = ""
	}
	return absentKind{a.site, like.Namespace, like.GVR.GroupResource()}
}

func (a absences) has(like plane.Object) bool {
	if a.Recent == nil {
		return false
	}
	found, _ := a.absent.Get(a.keyOf(like))
	since, has := found.(time.Time)
	return has && a.written.knowsSince(since)
}

func (a absences) add(like plane.Object) {
	if a.Recent != nil {
		a.absent.Add(a.keyOf(like), time.Now(), absenceMemory)
	}
}

// checkRecent fails if a recent record has an overlapping name for somebody else.
func (r ExternalRequest) checkRecent(ctx context.Context, store Store, at plane.Plane) error {
	for _, key := range recentOf(store).resembling(externalOn{r.Site, r.External}) {
		other, err := load(ctx, store, key)
		if err != nil {
			return err
		}
		if other.External == nil || !r.External.overlaps(other.External.External) {
			continue
		}
		for _, u := range other.Users {
			if err := r.checkUser(ctx, at, u, other.External); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r ExternalRequest) checkUser(ctx context.Context, at plane.Plane, u user, of *externalOn) error {
	if r.is(u) || !r.excludes(u) {
		return nil
	}
	switch isNamed, err := u.names(ctx, at, of); {
	case err != nil, !isNamed:
		return err
	case r.hasConsumerOf(u):
		return ErrOtherInstance
	default:
		return ErrTaken
	}
}

// confirm looks again after the requester has joined a record, and takes that back if it fails. Of two who ask for overlapping names at
// once, at least one sees the other. earlier are the users that were kept before.
func (r ExternalRequest) confirm(ctx context.Context, store Store, at plane.Plane, earlier []user) error {
	recent := recentOf(store)
	if recent == nil || r.DryRun || r.Holders == nil {
		return nil
	}
	recent.catchUp(ctx)
	refusal := r.checkRecent(ctx, store, at)
	if refusal == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawTimeout)
	defer cancel()
	// If this fails too, the requester's next attempt is refused here again.
	_ = update(ctx, store, externalOn{r.Site, r.External}.key(), func(next *record) (save bool, _ error) {
		next.Users = slices.DeleteFunc(next.Users, r.is)
		if i := slices.IndexFunc(earlier, r.is); i >= 0 {
			next.Users = append(next.Users, earlier[i])
		}
		return next.External != nil, nil
	})
	return refusal
}
