package childcache

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	scope    = Scope{Server: "export", GVR: schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}}
	selected = Selection{Scope: scope, Labels: labels.SelectorFromSet(labels.Set{"child": "yes"})}
)

// change is one in the history of a server.
type change struct {
	name    string
	version uint64
	exists  bool
}

func (c change) object() *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetName(c.name)
	object.SetResourceVersion(strconv.FormatUint(c.version, 10))
	object.SetLabels(map[string]string{"child": "yes"})
	return object
}

func (c change) deliverTo(f *feed) {
	var text []byte
	if c.exists {
		text, _ = json.Marshal(c.object().Object)
	}
	f.deliver(c.object(), text)
}

// simulation has a server, two watches that lag and break, and answers that arrive in any order.
type simulation struct {
	*testing.T
	random  *rand.Rand
	cache   *Cache
	history []change
	current map[string]change
	watches [2]simulatedWatch
	answers []func()
	since   Moment
	// least has the oldest version that a hit may have.
	least map[string]uint64
	hits  int
}

type simulatedWatch struct {
	feed   *feed
	unread []change // of the list
	next   int      // in the history; negative before the server has got the list
}

var names = []string{"a", "b", "c"}

func (s *simulation) write(name string, exists bool) {
	s.current[name] = change{name, uint64(len(s.history)) + 2, exists}
	s.history = append(s.history, s.current[name])
}

func (s *simulation) call(name string, writes bool) {
	began := s.cache.Now()
	if writes {
		s.write(name, true)
	}
	found := s.current[name]
	s.answers = append(s.answers, func() {
		var object *unstructured.Unstructured
		if found.exists {
			object, s.least[name] = found.object(), max(s.least[name], found.version)
		}
		s.cache.Answered(scope, Name{Name: name}, began, object)
	})
}

// proceed returns false if the watch has delivered everything.
func (s *simulation) proceed(w *simulatedWatch) bool {
	switch {
	case w.feed == nil:
		*w = simulatedWatch{feed: s.cache.openFeed(s.Context(), selected), next: -1}
	case w.next < 0:
		for _, name := range names {
			if s.current[name].exists {
				w.unread = append(w.unread, s.current[name])
			}
		}
		w.next = len(s.history)
	case len(w.unread) > 0:
		w.unread[0].deliverTo(w.feed)
		w.unread = w.unread[1:]
	case !w.feed.hasListed():
		w.feed.listed("ConfigMap", strconv.Itoa(w.next+1))
	case w.next < len(s.history):
		s.history[w.next].deliverTo(w.feed)
		w.next++
	default:
		return false
	}
	return true
}

func (s *simulation) get(name string) {
	if hit := s.cache.Get(scope, Name{Name: name}, s.since); hit != nil {
		version := versionOf(hit.GetResourceVersion())
		if version < s.least[name] {
			s.Fatalf("%s has gone back from %d to %d", name, s.least[name], version)
		}
		s.least[name] = version
		s.hits++
	}
}

func (s *simulation) expectCurrent() {
	for _, name := range names {
		s.least[name] = s.current[name].version
	}
}

func (s *simulation) step() {
	name, w := names[s.random.IntN(len(names))], &s.watches[s.random.IntN(2)]
	switch n := s.random.IntN(100); {
	case n < 10:
		s.write(name, n < 6)
	case n < 20:
		s.call(name, n < 15)
	case n < 32 && len(s.answers) > 0:
		i := s.random.IntN(len(s.answers))
		s.answers[i]()
		s.answers = slices.Delete(s.answers, i, i+1)
	case n == 32 && w.feed != nil:
		w.feed.close()
		w.feed = nil
	case n == 33: // another replica stores a status
		s.expectCurrent()
		s.since = s.cache.Now()
	case n == 34:
		for s.proceed(&s.watches[0]) || s.proceed(&s.watches[1]) {
			s.get(name)
		}
		s.expectCurrent()
	case n < 70:
		s.proceed(w)
	default:
		s.get(name)
	}
}

func TestAHitIsNeverOlderThanWhatWasKnown(t *testing.T) {
	hits := 0
	for seed := range uint64(200) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			s := &simulation{T: t, random: rand.New(rand.NewPCG(seed, 0)), cache: New(400 << (seed % 4)), current: map[string]change{}, least: map[string]uint64{}}
			for range 2000 {
				if s.step(); s.cache.size > s.cache.most {
					t.Fatalf("%d bytes", s.cache.size)
				}
			}
			if s.cache.Drop(scope.Server); s.cache.size != 0 {
				t.Errorf("%d bytes are left", s.cache.size)
			}
			hits += s.hits
		})
	}
	if hits < 10000 {
		t.Errorf("only %d hits", hits)
	}
}

func TestWhatEndsAHit(t *testing.T) {
	name := Name{Cluster: "consumer", Name: "a"}
	at := func(version uint64) *unstructured.Unstructured {
		object := change{"a", version, true}.object()
		v1alpha1.Annotate(object, v1alpha1.AnnotationCluster, name.Cluster)
		return object
	}
	unlabelled, large := at(6), at(6)
	unlabelled.SetLabels(nil)
	large.Object["data"] = string(make([]byte, maxObjectBytes))
	for why, answer := range map[string]*unstructured.Unstructured{"an error": nil, "a restore": at(4), "a lost label": unlabelled, "its size": large, "no version": at(0)} {
		c, wide := New(DefaultBytes), selected
		wide.SpansWorkspaces = true
		c.openFeed(t.Context(), wide).listed("ConfigMap", "1")
		if c.Answered(scope, name, c.Now(), at(5)); c.Get(scope, name, 0) == nil {
			t.Fatal("a write is no hit")
		}
		if c.Get(Scope{Server: "another export", GVR: scope.GVR}, name, 0) != nil || c.Get(scope, Name{Cluster: "neighbour", Name: "a"}, 0) != nil {
			t.Error("others get it")
		}
		if c.Answered(scope, name, c.Now(), answer); c.Get(scope, name, 0) != nil {
			t.Errorf("a hit in spite of %s", why)
		}
	}
}

func TestAnEarlierListServesInstancesFromBeforeTheStart(t *testing.T) {
	for version, want := range map[uint64]bool{7: true, 8: false, 0: false} {
		c, instance := New(DefaultBytes), change{"instance", version, true}.object()
		c.Start(7)
		f := c.openFeed(t.Context(), selected)
		change{"a", 1, true}.deliverTo(f)
		f.listed("ConfigMap", "1")
		isHit := func() bool { return c.Get(scope, Name{Name: "a"}, c.Since(instance)) != nil }
		if c.Listed(instance); isHit() != want {
			t.Errorf("an instance at %d: want a hit: %v", version, want)
		}
		if c.Forget(instance.GetUID()); isHit() {
			t.Errorf("an instance at %d is not forgotten", version)
		}
	}
}

func TestAServerWithoutNumberedVersionsLeavesNoEntries(t *testing.T) {
	c := New(DefaultBytes)
	f := c.openFeed(t.Context(), selected)
	f.listed("ConfigMap", "opaque")
	change{"a", 0, true}.deliverTo(f)
	change{"a", 0, false}.deliverTo(f)
	if c.Answered(scope, Name{Name: "b"}, c.Now(), nil); len(f.entries) > 0 || c.IsListing() {
		t.Errorf("%d entries, listing: %v", len(f.entries), c.IsListing())
	}
}
