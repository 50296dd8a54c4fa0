package registry

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestLockIsHeldByOneAtATime(t *testing.T) {
	locks, key := &Locks{}, v1alpha1.InstanceKey{Name: "one"}
	const writers, rounds = 8, 100
	counter := 0
	var group sync.WaitGroup
	for range writers {
		group.Go(func() {
			for range rounds {
				unlock, err := locks.Lock(t.Context(), key)
				if err != nil {
					t.Error(err)
					return
				}
				counter++
				unlock()
			}
		})
	}
	group.Wait()
	if counter != writers*rounds {
		t.Errorf("%d writes counted, want %d: two held the lock at once", counter, writers*rounds)
	}
	if locks.held.Len() != 0 {
		t.Errorf("%d locks are remembered although nobody holds one", locks.held.Len())
	}
}

func TestLocksOfTwoInstancesAreIndependent(t *testing.T) {
	locks := &Locks{}
	unlock, err := locks.Lock(t.Context(), v1alpha1.InstanceKey{Name: "one"})
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	another, err := locks.Lock(t.Context(), v1alpha1.InstanceKey{Name: "two"})
	if err != nil {
		t.Fatal(err)
	}
	another()
}

func TestWaitingForALockEndsWithItsContext(t *testing.T) {
	locks, key := &Locks{}, v1alpha1.InstanceKey{Name: "one"}
	unlock, err := locks.Lock(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := locks.Lock(ctx, key); !errors.Is(err, context.Canceled) {
		t.Errorf("%v, want Canceled", err)
	}
	unlock()
	if locks.held.Len() != 0 {
		t.Error("the lock is remembered although nobody holds it")
	}
}

func TestGateWaitsForThoseInsideAndKeepsOthersOut(t *testing.T) {
	gate := NewGate()
	leave, err := gate.Enter()
	if err != nil {
		t.Fatal(err)
	}
	impatient, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := gate.Close(impatient); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("closed while somebody was inside: %v", err)
	}
	closed := make(chan error)
	go func() { closed <- gate.Close(t.Context()) }()
	for err = error(nil); err == nil; {
		var another func()
		if another, err = gate.Enter(); err == nil { // Close has not begun yet
			another()
		}
	}
	if seconds, ok := apierrors.SuggestsClientDelay(err); !apierrors.IsServiceUnavailable(err) || !ok || seconds == 0 {
		t.Errorf("%v, want 503 with Retry-After while those inside are waited for", err)
	}
	leave()
	if err := <-closed; err != nil {
		t.Error(err)
	}
	if err := gate.Close(t.Context()); err != nil {
		t.Errorf("closing it again: %v", err)
	}
	gate.Open()
	if leave, err := gate.Enter(); err != nil {
		t.Errorf("a gate that was opened again: %v", err)
	} else {
		leave()
	}
}

func TestAnExportIsLoadingUntilItIsServed(t *testing.T) {
	catalog, key := &Catalog{}, v1alpha1.ExportKey{Cluster: "provider1", Name: "widgets.example.org"}
	catalog.Expect(key, "widgets")
	if _, served := catalog.Lookup(key); served || !catalog.Loading(key) {
		t.Error("an export that is expected must be known and not served")
	}
	catalog.Set(&Served{Export: key})
	catalog.Expect(key, "others")
	if _, served := catalog.Lookup(key); !served || catalog.Loading(key) {
		t.Error("an export that is served is still loading")
	}
	catalog.Remove(key)
	if _, served := catalog.Lookup(key); served || catalog.Loading(key) {
		t.Error("a removed export is still known")
	}
}
