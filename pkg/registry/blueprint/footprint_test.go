package blueprint_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/server/options/encryptionconfig"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
)

// limitMemory puts the writes of blueprints under a budget.
func (s *setup) limitMemory(t *testing.T, bytes int64) {
	programs := func(logicalcluster.Name) footprint.Programs {
		if served, ok := s.catalog.Lookup(export); ok {
			return footprint.Programs{Current: []*engine.Program{served.Program}}
		}
		return footprint.Programs{}
	}
	budget := footprint.New(footprint.Config{Backend: s.backend, Encryption: encryptionconfig.StaticTransformers{}, PerWorkspace: bytes, Programs: programs})
	budget.Cover(s.main.Store)
	var running sync.WaitGroup
	running.Go(func() { budget.Run(t.Context()) })
	t.Cleanup(running.Wait)
}

func TestASchemaNeedsRoom(t *testing.T) {
	s := start(t)
	s.limitMemory(t, 1<<20)
	fields := "size: string"
	for i := range 300 {
		fields += fmt.Sprintf(", f%d: string", i)
	}
	if _, err := s.tryCreate(t, strings.Replace(sized, "size: string", fields, 1)); !apierrors.IsForbidden(err) {
		t.Errorf("a blueprint of 4 KB with an API of 1.5 MiB: got %v, want 403", err)
	}
	s.create(t, sized)

	s.renew()
	if err := s.ensure(t); err != nil {
		t.Fatal(err)
	}
	if loaded := s.served(t); loaded.SchemaBytes == 0 || loaded.Kinds[0].SchemaBytes == 0 {
		t.Errorf("after a start, the API counts %d bytes, and the kinds %+v", loaded.SchemaBytes, loaded.Kinds)
	}
}

func TestAFullProviderCanRepairAndRollBackButNotPileUpRevisions(t *testing.T) {
	s := start(t)
	const value = `"${schema.spec.size}"`
	edition := func(number int) string { return fmt.Sprint(strings.Repeat("x", 100_000), number) }
	s.create(t, strings.Replace(sized, value, edition(0), 1))
	s.limitMemory(t, 200_000)
	for i, step := range []struct {
		edition  int
		accepted bool
	}{{1, true}, {2, true}, {3, false}, {0, true}, {1, false}} {
		_, err := s.edit(t, false, value, edition(step.edition))
		if step.accepted && err != nil {
			t.Errorf("step %d: %v", i, err)
		}
		if !step.accepted && !apierrors.IsForbidden(err) {
			t.Errorf("step %d: got %v, want 403", i, err)
		}
	}
	if got := s.numbers(t); !slices.Equal(got, []int64{1, 2, 3, 4}) {
		t.Errorf("revisions %v, want all that were accepted", got)
	}
}
