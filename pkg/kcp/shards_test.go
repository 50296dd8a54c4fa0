package kcp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/plane"
	testpoll "go.opendefense.cloud/krop/test/poll"
)

func TestWhereShardsAreReached(t *testing.T) {
	shard := func(name, base, virtual string) corev1alpha1.Shard {
		return corev1alpha1.Shard{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1alpha1.ShardSpec{BaseURL: base, VirtualWorkspaceURL: virtual}}
	}
	a, b := shard("a", "base-a", "router-a/"), shard("b", "base-b", "router-b")
	for name, test := range map[string]struct {
		shards      []corev1alpha1.Shard
		wereSeveral bool
		configured  string
		want        []string
		err         error
	}{
		"one":                   {shards: []corev1alpha1.Shard{a}, want: []string{"flag"}},
		"two":                   {shards: []corev1alpha1.Shard{b, a}, want: []string{"router-a", "router-b"}},
		"the flag leads to one": {shards: []corev1alpha1.Shard{b, a}, configured: "a", want: []string{"flag", "router-b"}},
		"one is left":           {shards: []corev1alpha1.Shard{b}, wereSeveral: true, want: []string{"router-b"}},
		"the flag names it":     {shards: []corev1alpha1.Shard{a, shard("b", "flag", "krop")}, want: []string{"router-a", "flag"}},
		"one address":           {shards: []corev1alpha1.Shard{a, shard("b", "base-b", "router-a")}, want: []string{"flag"}, err: ErrSeveralShards},
	} {
		shards, err := (&Client{virtual: "flag"}).shardsOf(test.shards, test.wereSeveral, test.configured)
		if !errors.Is(err, test.err) || !slices.EqualFunc(shards, test.want, func(s Shard, want string) bool { return s.address == want }) {
			t.Errorf("%s: got %v, %v", name, shards, err)
		}
	}
}

// oneWitness is a kcp whose configured address shows a workspace. krop's own is on the shard a.
func oneWitness(t *testing.T, shown *atomic.Value) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{
			logicalcluster.AnnotationKey: "home", corev1alpha1.LogicalClusterShardAnnotationKey: "a",
		}}}
		if cluster := shown.Load().(string); cluster == "" {
			http.Error(w, "down", http.StatusBadGateway)
			return
		} else if strings.HasSuffix(r.URL.Path, "/cache.kcp.io/v1alpha1") {
			answer = metav1.APIResourceList{APIResources: []metav1.APIResource{{Name: v032.cached.Resource}}}
		} else if strings.HasSuffix(r.URL.Path, "/apibindings") {
			answer = apisv1alpha2.APIBindingList{TypeMeta: metav1.TypeMeta{APIVersion: "apis.kcp.io/v1alpha2", Kind: "APIBindingList"}, ListMeta: metav1.ListMeta{ResourceVersion: "1"}, Items: []apisv1alpha2.APIBinding{*apiBinding(cluster, "1")}}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer) // the client may have left
	}))
	t.Cleanup(server.Close)
	client, err := New(Config{REST: &rest.Config{Host: server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func TestTheConfiguredAddressStaysWithItsShardWhenASecondOneJoins(t *testing.T) {
	var shown atomic.Value
	c, objects := oneWitness(t, &shown), make([]corev1alpha1.Shard, 2)
	for i, name := range []string{"a", "b"} {
		objects[i].Name, objects[i].Spec.BaseURL = name, "out-of-reach-"+name
	}
	alone := []Shard{{Name: "a", address: c.virtual}}
	for name, test := range map[string]struct {
		before      []Shard
		shown, want string
	}{
		"krop starts":                   {shown: "home", want: "a"},
		"krop starts, and kcp fails":    {},
		"krop runs":                     {before: alone, shown: "home", want: "a"},
		"krop runs, and kcp fails":      {before: alone, want: "a"},
		"it leads to another shard now": {before: alone, shown: "provider"},
	} {
		shown.Store(test.shown)
		if got := c.configuredShardName(t.Context(), objects, test.before, false); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// onTwoShards has consumer1 on the first.
func onTwoShards() (b *Bindings, first, second *shardBindings) {
	b = trackedOn(Shard{Name: "a", address: "a"}, Shard{Name: "b", address: "b"})
	first, second = b.exports[testExport].shards["a"], b.exports[testExport].shards["b"]
	first.Put(asWatched(apiBinding("consumer1", "9", accepts(configMaps("list", "watch"), everything), claims(configMaps("list", "watch")))))
	first.Listed()
	return b, first, second
}

func TestAMoveIsNoUnbindingWhicheverShardTellsFirst(t *testing.T) {
	for _, order := range [][]string{{"arrives", "leaves"}, {"leaves", "arrives"}} {
		b, from, to := onTwoShards()
		to.Listed()
		stamped := b.WithClaimLabels("consumer1", configMapsV1.GroupResource(), nil)
		for _, step := range order {
			if step == "arrives" {
				to.Put(asWatched(apiBinding("consumer1", "1", accepts(configMaps("list", "watch"), everything), claims(configMaps("list", "watch")))))
			} else {
				from.Remove(plane.ObjectID{Cluster: "consumer1", Name: "webapps"}, nil)
			}
			if bound, err := b.hasBound(t.Context(), testExport, "consumer1"); !bound && err == nil {
				t.Errorf("%v: it counts as unbound after it %s", order, step)
			}
			if len(b.WithClaimLabels("consumer1", configMapsV1.GroupResource(), stamped)) != 1 {
				t.Errorf("%v: its objects lose their label after it %s", order, step)
			}
		}
		url, err := b.ConsumerURL(t.Context(), testExport, "consumer1")
		if inUse := b.ShardsOf(testExport); url != to.shard.ExportURL(testExport) || !slices.Equal(inUse, []Shard{to.shard}) {
			t.Errorf("%v: reached at %q, %v; shards in use: %v", order, url, err, inUse)
		}
	}
}

func TestAShardThatIsDownConcernsOnlyItsOwnConsumers(t *testing.T) {
	b, _, second := onTwoShards()
	b.client.locations.set("here", location{shard: "a", watched: true})
	b.client.locations.set("there", location{shard: "b", watched: true})
	b.client.shards.setDown(second.shard, true)
	for consumer, want := range map[logicalcluster.Name]error{"consumer1": nil, "here": nil, "there": ErrShardDown} {
		if _, err := b.ConsumerURL(t.Context(), testExport, consumer); !errors.Is(err, want) {
			t.Errorf("address of %s: %v", consumer, err)
		}
		if _, err := b.hasBound(t.Context(), testExport, consumer); (err == nil) != (want == nil) {
			t.Errorf("binding of %s: %v", consumer, err)
		}
	}
	if _, unknown, _ := b.LastingAmong(t.Context(), testExport, sets.New[logicalcluster.Name]("there")); !unknown.Has("there") {
		t.Error("a binding on it counts as absent")
	}
}

// storedNames are Values in memory.
type storedNames map[string]int64

func (s storedNames) Put(_ context.Context, name string, _ []byte) error {
	s[name] = slices.Max(append(slices.Collect(maps.Values(s)), 0)) + 1
	return nil
}

func (s storedNames) Delete(_ context.Context, name string, _ int64) error {
	delete(s, name)
	return nil
}

func (s storedNames) Versions(_ context.Context, prefix string) (map[string]int64, error) {
	found := maps.Clone(s)
	maps.DeleteFunc(found, func(name string, _ int64) bool { return !strings.HasPrefix(name, prefix) })
	return found, nil
}

func TestAnUnlistedShardIsMissedAfterARestart(t *testing.T) {
	stored := storedNames{"unbinds,b": 1, "moves,a": 2}
	before, first, second := onTwoShards()
	if err := before.client.LoadConsumerShards(t.Context(), stored); err != nil {
		t.Fatal(err)
	}
	second.Put(asWatched(apiBinding("moves", "1")))
	second.Put(asWatched(apiBinding("unbinds", "2", func(b *apisv1alpha2.APIBinding) { b.DeletionTimestamp = new(metav1.Now()) })))
	second.Remove(plane.ObjectID{Cluster: "unbinds", Name: "webapps"}, nil)
	before.saveLocations(t.Context())
	if got := slices.Sorted(maps.Keys(stored)); !slices.Equal(got, []string{"consumer1,a", "moves,b"}) {
		t.Errorf("stored: %v", got)
	}

	after := trackedOn(first.shard)
	after.client.shards.readAt = time.Now().Add(time.Hour) // the list stays fresh
	if err := after.client.LoadConsumerShards(t.Context(), stored); err != nil {
		t.Fatal(err)
	}
	if !after.client.ProvesAbsence(t.Context(), "consumer1") || after.client.ProvesAbsence(t.Context(), "moves") {
		t.Error("want a proof for the consumer on the listed shard only")
	}
	if _, several := after.client.shards.current(); !several {
		t.Error("the configured address is taken for that of the remaining shard")
	}
	after.Expect(testExport, []logicalcluster.Name{"consumer1", "moves"})
	var named *ShardError
	if err := after.Unavailable(testExport); !errors.As(err, &named) || named.Shard != "b" || !errors.Is(err, ErrShardUnlisted) {
		t.Errorf("got %v", err)
	}
}

func TestAWatchIsNotResumedFromBeforeAMove(t *testing.T) {
	b, from, to := onTwoShards()
	stored := storedNames{"another,a": 10}
	if err := b.client.LoadConsumerShards(t.Context(), stored); err != nil {
		t.Fatal(err)
	}
	to.Listed()
	want := func(when string, holds map[string]bool) {
		t.Helper()
		view, err := b.ViewOf(t.Context(), testExport, "b")
		if err != nil {
			t.Fatal(err)
		}
		for version, want := range holds {
			if view.HoldsSince(t.Context(), version) != want {
				t.Errorf("%s: want a watch from version %s to be resumed: %t", when, version, want)
			}
		}
	}
	b.saveLocations(t.Context())
	want("before the move", map[string]bool{"10": false, "11": true})
	to.Put(asWatched(apiBinding("consumer1", "1")))
	from.Remove(plane.ObjectID{Cluster: "consumer1", Name: "webapps"}, nil)
	want("until it is stored", map[string]bool{"11": false})
	b.saveLocations(t.Context())
	clear(stored) // nothing is read
	want("afterwards", map[string]bool{"11": false, "12": true})
}

func TestAShardIsWatchedOnlyWhileItHasBindings(t *testing.T) {
	t.Parallel()
	var hasBinding atomic.Bool
	var watches atomic.Int32
	unbound := make(chan string)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("watch") {
			watches.Add(1)
			defer watches.Add(-1)
			sendDeletions(w, r, unbound)
			return
		}
		list := apisv1alpha2.APIBindingList{TypeMeta: metav1.TypeMeta{APIVersion: "apis.kcp.io/v1alpha2", Kind: "APIBindingList"}, ListMeta: metav1.ListMeta{ResourceVersion: "1"}}
		if hasBinding.Load() && strings.HasPrefix(r.URL.Path, "/b/") {
			list.Items = append(list.Items, *apiBinding("consumer1", "1"), *apiBinding("consumer2", "1"))
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(list) // the client may have left
	}))
	defer server.Close()
	b, shards := trackedOn(), []Shard{{Name: "a", address: server.URL + "/a"}, {Name: "b", address: server.URL + "/b"}}
	defer b.Close()
	b.client.config = &rest.Config{Host: server.URL}
	b.client.shards.set(shards)
	(&shardFollower{bindingStore: b.bindingStore}).passOn(shards)
	awaitWatches := func(want int32) {
		t.Helper()
		testpoll.Within(time.Minute).Holds(t, fmt.Sprintf("%d watches, and no other goroutine", want), func() bool {
			b.mu.RLock()
			defer b.mu.RUnlock()
			on := b.exports[testExport].shards
			return watches.Load() == want && !on["a"].running && on["b"].running == (want == 1)
		})
	}
	binds := func() {
		t.Helper()
		awaitWatches(0)
		hasBinding.Store(true)
		if bound, known := b.Bound(t.Context(), testExport, "consumer1"); !bound || !known {
			t.Errorf("bound %t, known %t", bound, known)
		}
		awaitWatches(1)
	}
	binds()
	hasBinding.Store(false)
	unbound <- "consumer1"
	unbound <- "consumer2"
	binds()
}

// sendDeletions answers a watch of bindings.
func sendDeletions(w http.ResponseWriter, r *http.Request, consumers <-chan string) {
	w.Header().Set("Content-Type", "application/json")
	for {
		w.(http.Flusher).Flush()
		select {
		case <-r.Context().Done():
			return
		case consumer := <-consumers:
			binding := apiBinding(consumer, "2")
			binding.APIVersion, binding.Kind = apisv1alpha2.SchemeGroupVersion.String(), "APIBinding"
			_ = json.NewEncoder(w).Encode(map[string]any{"type": "DELETED", "object": binding}) // the client may have left
		}
	}
}

func TestATrialDoesNotShowThatAShardHasItsData(t *testing.T) {
	b, _, second := onTwoShards()
	b.client.locations.set("lost", location{shard: "b"})
	second.Listed()
	second.Put(asWatched(apiBinding("trial", "1", func(b *apisv1alpha2.APIBinding) { b.Name = trialName })))
	if !b.IsOnEmptyShard("lost") {
		t.Error("a shard with a trial is not empty")
	}
	second.Put(asWatched(apiBinding("newcomer", "2")))
	if b.IsOnEmptyShard("lost") {
		t.Error("a shard with a consumer is empty")
	}
}

func TestASecondCopyOfAWorkspaceIsNotBelieved(t *testing.T) {
	b, first, second := onTwoShards()
	b.client.shards.readAt = time.Now().Add(time.Hour)
	b.client.locations.set("restored", location{shard: "b"})
	b.client.locations.set("moved", location{shard: "b"})
	first.Put(asWatched(apiBinding("restored", "1")))
	first.Put(asWatched(apiBinding("moved", "1")))
	second.Put(asWatched(apiBinding("restored", "1")))
	second.Put(asWatched(apiBinding("consumer1", "1")))
	second.Listed()
	for consumer, want := range map[logicalcluster.Name]string{"consumer1": "a", "restored": "b", "moved": "a"} {
		if got := b.ClustersByShard(testExport); !slices.Contains(got[want], consumer) {
			t.Errorf("want %s on %s: %v", consumer, want, got)
		}
	}
	(&shardFollower{bindingStore: b.bindingStore}).checkOverlap(t.Context())
	if b.client.ProvesAbsence(t.Context(), "another") {
		t.Error("two addresses that may lead to one shard prove an absence")
	}
}
