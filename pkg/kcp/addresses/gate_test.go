package addresses

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

var export = v1alpha1.ExportKey{Cluster: "provider1", Name: "widgets.example.org"}

// world is one export's record and slice, with the replicas that follow them.
type world struct {
	mutex    sync.Mutex
	value    []byte
	version  int64
	isFull   bool
	slice    wire.Secret
	kcpFault error
	reads    int
	replicas []*Gate
}

func (w *world) Get(context.Context, string) ([]byte, int64, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.value, w.version, nil
}

func (w *world) PutIf(_ context.Context, name string, value []byte, version int64) (bool, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.isFull {
		return false, errors.New("no space")
	}
	if version != w.version {
		return false, nil
	}
	w.value, w.version = value, version+10
	for _, replica := range w.replicas {
		replica.Observe(name, value, w.version)
	}
	return true, nil
}

func (w *world) Delete(context.Context, string, int64) error {
	w.value, w.version = nil, 0
	return nil
}

func (w *world) start() *Gate {
	gate := NewGate(w, func(context.Context, v1alpha1.ExportKey) (wire.Secret, bool, error) {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		w.reads++
		return w.slice, true, w.kcpFault
	})
	w.replicas = append(w.replicas, gate)
	return gate
}

func want(t *testing.T, gate *Gate, secret wire.Secret, wanted error) context.Context {
	t.Helper()
	open, err := gate.Admit(t.Context(), export, secret)
	if !errors.Is(err, wanted) {
		t.Fatalf("the secret %q: got %v, want %v", secret, err, wanted)
	}
	return open
}

func TestOnlyTheSecretOfTheSliceIsAdmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{slice: wire.NewSecret("")}
		gate := w.start()
		for _, wrong := range []wire.Secret{wire.NoSecret, wire.NewSecret(""), w.slice[:20], wire.Secret(digestOf(w.slice))} {
			want(t, gate, wrong, ErrClosed)
		}
		want(t, gate, w.slice, nil)
		if strings.Contains(string(w.value), string(w.slice[8:])) {
			t.Errorf("etcd has the secret: %s", w.value)
		}
	})
}

func TestAnEarlierAddressIsOpenOnAllReplicasUntilOneClosesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{slice: wire.NoSecret}
		first, second := w.start(), w.start()
		watch := want(t, second, wire.NoSecret, nil)
		w.slice = wire.NewSecret("")
		if err := first.Follow(t.Context(), export); err != nil {
			t.Fatal(err)
		}
		want(t, w.start(), wire.NoSecret, nil)
		if changing := first.Changing(); len(changing) != 1 || !changing[0].UsedSince.IsZero() {
			t.Fatalf("before a shard has followed: %+v", changing)
		}
		want(t, first, w.slice, nil)
		changing := first.Changing()[0]
		if has, err := HasEarlier(t.Context(), w, export, w.slice); !has || err != nil || changing.UsedSince.IsZero() {
			t.Fatalf("got %t, %v, %+v", has, err, changing)
		}
		if err := first.Close(t.Context(), changing); err != nil || watch.Err() == nil {
			t.Fatalf("closing: %v; the other replica's watch: %v", err, watch.Err())
		}
		want(t, second, wire.NoSecret, ErrClosed)
		if has, _ := HasEarlier(t.Context(), w, export, w.slice); has {
			t.Error("an earlier address is left")
		}
	})
}

func TestAnAddressIsNotClosedForWhatShardsDidBeforeTheLastChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{slice: wire.NoSecret}
		gate, used := w.start(), wire.NewSecret("")
		want(t, gate, wire.NoSecret, nil)
		w.slice = used
		want(t, gate, used, nil)
		changing := gate.Changing()[0]
		w.slice = wire.NewSecret("again")
		if err := errors.Join(gate.Follow(t.Context(), export), gate.Close(t.Context(), changing)); err != nil {
			t.Fatal(err)
		}
		want(t, gate, used, nil)
	})
}

func TestARestoreOfEitherSideNeedsNoStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		older := wire.NewSecret("")
		w := &world{slice: older}
		want(t, w.start(), older, nil)
		backup := w.value
		w.slice, w.value, w.replicas = wire.NewSecret("renewed"), nil, nil
		gate := w.start()
		want(t, gate, w.slice, nil) // krop has lost its record
		w.slice = older
		want(t, gate, older, nil) // kcp was restored
		w.slice, w.value, w.replicas = wire.NewSecret("renewed"), backup, nil
		want(t, w.start(), w.slice, nil) // krop was restored
	})
}

func TestAKnownAddressNeedsNeitherKcpNorRoomInEtcd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{slice: wire.NewSecret("")}
		want(t, w.start(), w.slice, nil)
		w.kcpFault = errors.New("the shard is down")
		restarted := w.start()
		want(t, restarted, w.slice, nil)
		want(t, restarted, wire.NoSecret, w.kcpFault)
		w.kcpFault, w.isFull, w.slice = nil, true, wire.NewSecret("renewed")
		want(t, restarted, w.slice, nil)
	})
}

func TestManyWrongSecretsShareTheirReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{slice: wire.NewSecret("")}
		gate := w.start()
		var requests sync.WaitGroup
		for range 100 {
			requests.Go(func() {
				if _, err := gate.Admit(t.Context(), export, wire.NewSecret("")); !errors.Is(err, ErrClosed) {
					t.Error(err)
				}
			})
		}
		requests.Wait()
		if w.reads > 2 {
			t.Errorf("the slice was read %d times", w.reads)
		}
	})
}
