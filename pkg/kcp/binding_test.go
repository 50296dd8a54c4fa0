package kcp

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

var testExport = v1alpha1.ExportKey{Cluster: "provider1", Name: "webapps.example.org"}

// newTracked is an export whose bindings come from the test alone.
func newTracked() (*Bindings, *shardBindings) {
	b := trackedOn(Shard{})
	return b, b.exports[testExport].shards[""]
}

func trackedOn(shards ...Shard) *Bindings {
	b := NewBindings(&Client{shards: &shardDirectory{down: sets.New[string]()}, locations: newLocations()})
	b.client.shards.set(shards)
	b.client.shards.followed.Store(true)
	tracked := newTrackedExport(b.bindingStore, testExport)
	for _, shard := range shards {
		tracked.shards[shard.Name] = newShardBindings(tracked, shard, false)
		tracked.shards[shard.Name].running = true
	}
	b.exports[testExport] = tracked
	return b
}

func apiBinding(cluster, resourceVersion string, change ...func(*apisv1alpha2.APIBinding)) *apisv1alpha2.APIBinding {
	from := &apisv1alpha2.APIBinding{}
	from.Name = "webapps"
	from.ResourceVersion = resourceVersion
	from.Annotations = map[string]string{logicalcluster.AnnotationKey: cluster}
	from.Status.Phase = apisv1alpha2.APIBindingPhaseBound
	for _, each := range change {
		each(from)
	}
	return from
}

// asWatched is a binding as the watch has it.
func asWatched(binding *apisv1alpha2.APIBinding) *unstructured.Unstructured {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(binding)
	if err != nil {
		panic(err)
	}
	return &unstructured.Unstructured{Object: content}
}

func bindingOf(from *apisv1alpha2.APIBinding, before *ConsumerBinding) *ConsumerBinding {
	return v032.bindingOf(decodedBinding{APIBinding: from}, before)
}

func accepts(claim apisv1alpha2.PermissionClaim, selector apisv1alpha2.PermissionClaimSelector) func(*apisv1alpha2.APIBinding) {
	return func(from *apisv1alpha2.APIBinding) {
		accepted := apisv1alpha2.AcceptablePermissionClaim{State: apisv1alpha2.ClaimAccepted}
		accepted.PermissionClaim, accepted.Selector = claim, selector
		from.Spec.PermissionClaims = append(from.Spec.PermissionClaims, accepted)
	}
}

func claims(claim apisv1alpha2.PermissionClaim) func(*apisv1alpha2.APIBinding) {
	return func(from *apisv1alpha2.APIBinding) {
		from.Status.ExportPermissionClaims = append(from.Status.ExportPermissionClaims, claim)
	}
}

func configMaps(verbs ...string) apisv1alpha2.PermissionClaim {
	return apisv1alpha2.PermissionClaim{GroupResource: apisv1alpha2.GroupResource{Resource: "configmaps"}, Verbs: verbs}
}

var everything = apisv1alpha2.PermissionClaimSelector{MatchAll: true}

func TestVerbsTakeEffectOnlyWhereBothSidesNameThem(t *testing.T) {
	for name, test := range map[string]struct {
		accepted, claimed, want []string
	}{
		"fewer accepted":        {[]string{"get"}, []string{"get", "list"}, []string{"get"}},
		"more accepted":         {[]string{"get", "delete"}, []string{"get", "list"}, []string{"get"}},
		"all accepted":          {[]string{"*"}, []string{"get", "list"}, []string{}},
		"all claimed, accepted": {[]string{"*"}, []string{"*", "get"}, []string{"*"}},
	} {
		t.Run(name, func(t *testing.T) {
			from := apiBinding("consumer1", "1", accepts(configMaps(test.accepted...), everything), claims(configMaps(test.claimed...)))
			if diff := cmp.Diff(test.want, bindingOf(from, nil).accepted[0].Verbs); diff != "" {
				t.Errorf("verbs (-want +got):\n%s", diff)
			}
		})
	}
}

func TestAfterV032TheWildcardStandsForTheVerbsOfTheOtherSide(t *testing.T) {
	for _, sides := range [][2][]string{{{"*"}, {"get", "list"}}, {{"get", "list"}, {"*"}}} {
		from := apiBinding("consumer1", "1", accepts(configMaps(sides[0]...), everything), claims(configMaps(sides[1]...)))
		if got := afterV032.bindingOf(decodedBinding{APIBinding: from}, nil).accepted[0]; !cmp.Equal(got.Verbs, []string{"get", "list"}) || got.voidWildcard {
			t.Errorf("%v: got %+v", sides, got)
		}
	}
}

func TestDeletingABindingThatWaitsForItsSuccessorOrphansItsInstances(t *testing.T) {
	for policy, want := range map[string]bool{"WaitForSuccessor": true, "Delete": false} {
		b, store := newTracked()
		var last Event
		b.Subscribe(func(event Event) { last = event })
		for version, deleted := range []*metav1.Time{nil, new(metav1.Now())} {
			object := asWatched(apiBinding("consumer1", fmt.Sprint(version)))
			object.Object["spec"] = map[string]any{"deletionPolicy": policy}
			object.SetUID("uid")
			object.SetDeletionTimestamp(deleted)
			store.Put(object)
		}
		if last.Deleting != "uid" || last.Orphaning != want {
			t.Errorf("%s: got %+v", policy, last)
		}
	}
}

func TestAClaimThatTheExportDroppedHasNoEffect(t *testing.T) {
	accepted := bindingOf(apiBinding("consumer1", "1", accepts(configMaps("get"), everything)), nil).accepted
	if len(accepted) != 1 || len(accepted[0].Verbs) != 0 {
		t.Errorf("got %v, want one without verbs", accepted)
	}
}

func TestOnlyWhatHasChangedIsAnEvent(t *testing.T) {
	b, store := newTracked()
	for _, cluster := range []string{"stays", "changes", "goes"} {
		store.Put(asWatched(apiBinding(cluster, "1")))
	}
	got := map[logicalcluster.Name]EventType{}
	b.Subscribe(func(event Event) { got[event.Cluster] = event.Type })
	for _, listed := range []*apisv1alpha2.APIBinding{apiBinding("stays", "1"), apiBinding("changes", "2", accepts(configMaps("get"), everything)), apiBinding("comes", "3")} {
		store.Put(asWatched(listed))
	}
	store.Remove(plane.ObjectID{Cluster: "goes", Name: "webapps"}, nil)
	store.Listed()
	want := map[logicalcluster.Name]EventType{"changes": BindingChanged, "goes": BindingRemoved, "comes": BindingAdded, "": BindingsListed}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}

func TestABindingIsAddedWhenItIsBound(t *testing.T) {
	b, store := newTracked()
	var got []EventType
	b.Subscribe(func(event Event) { got = append(got, event.Type) })
	binding := func(from *apisv1alpha2.APIBinding) { from.Status.Phase = apisv1alpha2.APIBindingPhaseBinding }
	for _, each := range []*apisv1alpha2.APIBinding{apiBinding("consumer1", "1", binding), apiBinding("consumer1", "2"), apiBinding("consumer1", "3")} {
		store.Put(asWatched(each))
	}
	if diff := cmp.Diff([]EventType{BindingChanged, BindingAdded}, got); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}

func TestUntrackForgetsBindings(t *testing.T) {
	b, store := newTracked()
	store.Put(asWatched(apiBinding("consumer1", "1")))
	if clusters := b.Clusters(testExport); len(clusters) != 1 {
		t.Fatalf("got clusters %v, want one", clusters)
	}
	b.Observe(testExport)
	b.Untrack(testExport)
	store.Put(asWatched(apiBinding("consumer1", "2"))) // an event that was under way
	if clusters := b.Clusters(testExport); len(clusters) != 0 {
		t.Errorf("got clusters %v, want none", clusters)
	}
	if bound, err := b.Routed(t.Context(), testExport, schema.GroupVersionResource{}); bound || err != nil {
		t.Errorf("the route is still taken for proven: %t, %v", bound, err)
	}
}

func TestWaitBoundEndsWithTheFirstBinding(t *testing.T) {
	b, store := newTracked()
	waited := make(chan error)
	wait := func() { waited <- b.WaitBound(t.Context(), testExport) }
	go wait()
	store.Put(asWatched(apiBinding("consumer1", "1")))
	if err := <-waited; err != nil {
		t.Error(err)
	}
	go wait() // it is bound already
	if err := <-waited; err != nil {
		t.Error(err)
	}
	b, _ = newTracked()
	ended, end := context.WithCancel(t.Context())
	end()
	if err := b.WaitBound(ended, testExport); err == nil {
		t.Error("an export that nobody has bound is taken for bound")
	}
}
