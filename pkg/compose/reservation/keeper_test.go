package reservation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// ProvidersLedger adds what a provider can do.
type ProvidersLedger interface {
	Ledger
	All() []v1alpha1.OrphanSpec
	Delete(context.Context, v1alpha1.OrphanSpec) error
}

// NewLedger is set from outside, since the real ledger imports this package.
var NewLedger func() ProvidersLedger

func TestANameThatAnEarlierReleaseHasKeptIsShownAndFreed(t *testing.T) {
	h, ledger := startSharedHost(t), NewLedger()
	h.store = NewKeeper(h.store, h, ledger)
	subject := externalOn{adminsHost, externalOf(h.database("alpha", "shop"))}
	about, err := json.Marshal(subject)
	h.must(err)
	const format7 = `{"external":%s,"since":"2026-12-01T00:00:00Z","users":[{"consumer":"alpha","outlives":true}]}`
	_, err = h.store.PutIf(t.Context(), subject.key(), fmt.Appendf(nil, format7, about), 0)
	h.must(err)
	sweepShows := func(want int) {
		t.Helper()
		h.must(Sweep(t.Context(), h.store, h))
		if got := ledger.All(); len(got) != want {
			t.Fatalf("got %v, want %d orphans", got, want)
		}
	}
	sweepShows(1)
	shown := ledger.All()[0]
	if shown.Name.Value != "shop" || shown.Instance.Cluster != "alpha" || shown.Export.Cluster != "provider" {
		t.Errorf("got %+v", shown)
	}

	h.must(ledger.SetNames(t.Context(), subject.key(), nil)) // a lost Orphan is no request
	sweepShows(1)
	if err := h.reserveExternal("beta", "shop", nil); !errors.Is(err, ErrKept) {
		t.Fatalf("got %v, want a kept name", err)
	}
	h.must(ledger.Delete(t.Context(), shown))
	sweepShows(0)
	h.must(h.reserveExternal("beta", "shop", nil))
}

func TestAConsumerAtTheBoundOnlyGetsItsOwnNames(t *testing.T) {
	ledger := NewLedger()
	keeper, full := NewKeeper(nil, nil, ledger), user{Consumer: "alpha", Instance: "provider/stores|alpha|default/a"}
	for i := range MaxKept {
		key := strconv.Itoa(i)
		if err := ledger.SetNames(t.Context(), key, []v1alpha1.OrphanSpec{full.orphan(key, &externalOn{})}); err != nil {
			t.Fatal(err)
		}
	}
	admit := func(consumer logicalcluster.Name, kept ...user) error {
		request := ExternalRequest{Consumer: consumer, Instance: full.Instance, Rule: knownkinds.Rule{MayBeOfData: true}}
		return request.admit(t.Context(), keeper, nil, standings{kept: kept})
	}
	if err := admit("alpha"); !errors.Is(err, ErrTooManyKept) {
		t.Errorf("a new name: got %v", err)
	}
	if err := errors.Join(admit("alpha", full), admit("beta")); err != nil {
		t.Errorf("a kept name, or a neighbour: got %v", err)
	}
}
