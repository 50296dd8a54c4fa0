package reservation

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/lru"
)

// recentName has enough of a record to tell that most names don't overlap with it.
type recentName struct {
	key, site, name string
	isWildcard      bool
}

func (n recentName) indexKey() string {
	if n.isWildcard {
		return anyName
	}
	return n.name
}

// recentNames has the latest maxRemembered names, each for recordMemory. Safe for concurrent use.
type recentNames struct {
	mutex sync.Mutex
	// order only decides which name makes room.
	order *lru.Cache
	// byName has the time of each write.
	byName map[string]map[recentName]time.Time
	// dropped is when the last name was written that has made room.
	dropped time.Time
}

func newRecentNames() *recentNames {
	r := &recentNames{byName: map[string]map[recentName]time.Time{}}
	r.order = lru.NewWithEvictionFunc(maxRemembered, func(key lru.Key, _ any) { r.drop(key.(recentName)) })
	return r
}

func (r *recentNames) add(name recentName) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.order.Add(name, nil)
	if r.byName[name.indexKey()] == nil {
		r.byName[name.indexKey()] = map[recentName]time.Time{}
	}
	r.byName[name.indexKey()][name] = time.Now()
}

// drop needs the mutex.
func (r *recentNames) drop(name recentName) {
	same := r.byName[name.indexKey()]
	r.dropped = same[name]
	delete(same, name)
	if len(same) == 0 {
		delete(r.byName, name.indexKey())
	}
}

// knowsSince says whether it still has the names of all children that were created after a time.
func (r *recentNames) knowsSince(at time.Time) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.dropped.Add(grace).Before(at)
}

// resembling returns the keys of the records whose names may overlap with one. Only a wildcard is compared with all of them.
func (r *recentNames) resembling(site string, subject External) sets.Set[string] {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	keys := sets.New[string]()
	collect := func(candidates map[recentName]time.Time) {
		for other, written := range candidates {
			matches := subject.covers(other.name) || External{Name: other.name, IsWildcard: other.isWildcard}.covers(subject.Name)
			if matches && other.site == site && time.Since(written) < recordMemory {
				keys.Insert(other.key)
			}
		}
	}
	if subject.IsWildcard {
		for _, candidates := range r.byName {
			collect(candidates)
		}
	} else {
		collect(r.byName[anyName])
		collect(r.byName[subject.Name])
	}
	return keys
}
