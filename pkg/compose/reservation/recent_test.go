package reservation

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/follow"
)

// blindHost shows no child, as a watch that lags would. It has no kinds of the Gateway API.
type blindHost struct {
	plane.Plane
	finds atomic.Int32
}

func (*blindHost) List(context.Context, schema.GroupVersionResource, string, plane.ListOptions) ([]*unstructured.Unstructured, error) {
	return nil, nil
}

func (h *blindHost) Find(_ context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	h.finds.Add(1)
	return nil, object, apierrors.NewForbidden(object.GVR.GroupResource(), object.Name, errors.New("no rights"))
}

// startReplicas returns two stores with the same records.
func startReplicas(t *testing.T) (replicas [2]*Recent) {
	member, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(member.Stop)
	var running sync.WaitGroup
	for i := range replicas {
		backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: member.Client()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(backend.Close)
		t.Cleanup(running.Wait)
		follower := follow.New(backend.Client().Client, fmt.Sprint(backend.Prefix(), "/reserved"))
		replicas[i] = NewRecent(backend.Values("reserved"), follower.CatchUp)
		began, begin := context.WithCancel(t.Context())
		running.Go(func() {
			follower.Run(t.Context(), follow.Reader{
				Load:    func(context.Context, int64) error { begin(); return nil },
				Observe: func(_ context.Context, key string, event *clientv3.Event) { replicas[i].Observe(key, event.Kv.Value) },
			})
		})
		<-began.Done()
	}
	return replicas
}

func reserveHost(ctx context.Context, store Store, at plane.Plane, consumer logicalcluster.Name, host string) error {
	ingresses := schema.GroupVersionResource{Group: "networking.k8s.io", Version: "v1", Resource: "ingresses"}
	_, err := CheckExternal(ctx, store, at, ExternalRequest{
		Site: adminsHost, External: hostName(host), Rule: reading{}.rulesOf(ingressOf("", host))[0], Consumer: consumer, Holders: &Holders{},
		Child: Child{Object: plane.Object{GVR: ingresses, Namespace: "default", Name: consumer.String()}, Planned: true},
	})
	return err
}

func TestOverlappingNamesAreComparedBeforeAnyChildExists(t *testing.T) {
	replicas, host := startReplicas(t), &blindHost{}
	for i, step := range []struct {
		consumer logicalcluster.Name
		host     string
		isTaken  bool
	}{
		{"alpha", "*.a.org", false}, {"beta", "shop.a.org", true}, {"alpha", "shop.a.org", false},
		{"beta", "shop.b.org", false}, {"alpha", "*.b.org", true}, {"alpha", "blog.b.org", false}, {"beta", "*.org", true},
	} {
		if err := reserveHost(t.Context(), replicas[i%2], host, step.consumer, step.host); errors.Is(err, ErrTaken) != step.isTaken || (err != nil && !step.isTaken) {
			t.Errorf("%+v: %v", step, err)
		}
	}
	related := len(relatedTo(plane.Object{}, reading{}.rulesOf(ingressOf("", "a"))[0])) - 1
	if got := int(host.finds.Load()); got != len(replicas)*related {
		t.Errorf("%d absent kinds were asked for %d times, want once by each replica", related, got)
	}
}

func TestARaceForOverlappingNamesNeverHasTwoWinners(t *testing.T) {
	replicas, host := startReplicas(t), &blindHost{}
	for round := range 30 {
		names := [2]string{fmt.Sprintf("*.r%d.org", round), fmt.Sprintf("shop.r%d.org", round)}
		reserve := func(i int) error {
			return reserveHost(t.Context(), replicas[i], host, logicalcluster.Name(fmt.Sprint("c", i)), names[i])
		}
		var results [2]error
		var racing sync.WaitGroup
		for i := range results {
			racing.Go(func() { results[i] = reserve(i) })
		}
		racing.Wait()
		if results[0] != nil && results[1] != nil { // both have withdrawn, so the name is free
			results[0] = reserve(0)
		}
		if (results[0] == nil) == (results[1] == nil) || !errors.Is(errors.Join(results[:]...), ErrTaken) {
			t.Fatalf("round %d: %v", round, results)
		}
	}
}

func TestARequestThatHasEndedBeforeItsSecondLookGainsNoName(t *testing.T) {
	replicas, host := startReplicas(t), &blindHost{}
	if err := errors.Join(reserveHost(t.Context(), replicas[0], host, "beta", "shop.a.org"), reserveHost(t.Context(), replicas[1].Store, host, "alpha", "*.a.org")); err != nil {
		t.Fatal(err)
	}
	if err := reserveHost(t.Context(), replicas[1], host, "alpha", "*.a.org"); !errors.Is(err, ErrTaken) {
		t.Errorf("the retry: %v", err)
	}
	if err := reserveHost(t.Context(), replicas[0], host, "beta", "shop.a.org"); err != nil {
		t.Errorf("the first consumer: %v", err)
	}
}
