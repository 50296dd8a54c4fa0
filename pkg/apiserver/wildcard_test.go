package apiserver

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// twoShards is a kcp with the shards a and b, and a storage with an instance of each of the consumers on-a, on-b and unbound.
type twoShards struct {
	collection
	// consumers has the names of a shard's consumers. A shard without an entry fails.
	consumers sync.Map
	events    *watch.RaceFreeFakeWatcher
	served    shardCollection
}

func newTwoShards(t *testing.T) *twoShards {
	s := &twoShards{events: watch.NewRaceFreeFake()}
	s.consumers.Store("a", []string{"on-a"})
	s.consumers.Store("b", []string{"on-b"})
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	client, err := kcp.New(kcp.Config{REST: &rest.Config{Host: server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	s.served = shardCollection{collection: s, views: kcp.NewBindings(client)}
	return s
}

func (s *twoShards) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if strings.HasSuffix(r.URL.Path, "/shards") {
		var list corev1alpha1.ShardList
		for _, name := range []string{"a", "b"} {
			spec := corev1alpha1.ShardSpec{BaseURL: "http://" + r.Host + "/" + name}
			list.Items = append(list.Items, corev1alpha1.Shard{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec})
		}
		_ = json.NewEncoder(w).Encode(list)
		return
	}
	consumers, isUp := s.consumers.Load(strings.Split(r.URL.Path, "/")[1])
	if !isUp {
		http.Error(w, "down", http.StatusBadGateway)
		return
	}
	list := apisv1alpha2.APIBindingList{TypeMeta: metav1.TypeMeta{APIVersion: "apis.kcp.io/v1alpha2", Kind: "APIBindingList"}, ListMeta: metav1.ListMeta{ResourceVersion: "1"}}
	for _, consumer := range consumers.([]string) {
		list.Items = append(list.Items, apisv1alpha2.APIBinding{ObjectMeta: objectOf(consumer).ObjectMeta})
	}
	_ = json.NewEncoder(w).Encode(list)
}

func objectOf(consumer string) *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: consumer, Annotations: map[string]string{logicalcluster.AnnotationKey: consumer}}}
}

func (s *twoShards) List(context.Context, *internalversion.ListOptions) (runtime.Object, error) {
	return &metav1.PartialObjectMetadataList{Items: []metav1.PartialObjectMetadata{*objectOf("on-a"), *objectOf("on-b"), *objectOf("unbound")}}, nil
}

func (s *twoShards) Watch(context.Context, *internalversion.ListOptions) (watch.Interface, error) {
	return s.events, nil
}

func wildcardOf(t *testing.T, shard string) context.Context {
	return context.WithValue(t.Context(), routeKey{}, &route{export: v1alpha1.ExportKey{Cluster: "provider", Name: "stores"}, cluster: etcd.Wildcard, shard: shard})
}

func (s *twoShards) listedFor(t *testing.T, shard string) (names []string, _ error) {
	list, err := s.served.List(wildcardOf(t, shard), &internalversion.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, item := range list.(*metav1.PartialObjectMetadataList).Items {
		names = append(names, item.Name)
	}
	return names, nil
}

func TestAShardsWildcardListHasOnlyItsOwnConsumers(t *testing.T) {
	s := newTwoShards(t)
	for shard, want := range map[string][]string{"a": {"on-a"}, "b": {"on-b"}, "": {"on-a", "on-b", "unbound"}} {
		if got, err := s.listedFor(t, shard); err != nil || !slices.Equal(got, want) {
			t.Errorf("the shard %q gets %v, %v, want %v", shard, got, err, want)
		}
	}
}

// A provider's controller would take a shorter list for deletions.
func TestAWildcardListFailsIfTheConsumersOfItsShardAreUnknown(t *testing.T) {
	s := newTwoShards(t)
	s.consumers.Delete("b")
	for _, shard := range []string{"b", "unknown"} {
		if got, err := s.listedFor(t, shard); !apierrors.IsServiceUnavailable(err) {
			t.Errorf("the shard %s gets %v, %v, want 503", shard, got, err)
		}
	}
}

func TestAShardsWildcardWatchSkipsOtherConsumersAndEndsWhenOneArrives(t *testing.T) {
	s := newTwoShards(t)
	watching, err := s.served.Watch(wildcardOf(t, "a"), &internalversion.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer watching.Stop()
	next := func() watch.Event {
		select {
		case event := <-watching.ResultChan():
			return event
		case <-time.After(time.Minute):
			return watch.Event{}
		}
	}
	for _, consumer := range []string{"on-b", "unbound", "on-a"} {
		s.events.Add(objectOf(consumer))
	}
	if event := next(); event.Type != watch.Added || event.Object.(metav1.Object).GetName() != "on-a" {
		t.Fatalf("got %+v, want the instance of on-a", event)
	}

	s.consumers.Store("a", []string{"on-a", "unbound"})
	if got, err := s.listedFor(t, "a"); err != nil || len(got) != 2 {
		t.Fatalf("a new list has %v, %v", got, err)
	}
	if event := next(); event.Type != watch.Error || !apierrors.IsResourceExpired(apierrors.FromObject(event.Object)) {
		t.Errorf("got %+v, want 410, since the watch has skipped an instance that it should have now", event)
	}
}
