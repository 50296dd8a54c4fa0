package namespacesetup

import (
	"cmp"
	"context"
	"math"
	"time"

	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
)

// setupMemory is how long passes that create no child rely on an earlier look at the namespace.
const setupMemory = time.Minute

// maxRecent bounds the memory of namespaces. One that is forgotten is read again.
const maxRecent = 1 << 16

// Recent remembers the namespaces that passes have set up. Safe for concurrent use.
type Recent struct {
	// checks has the last check of each checkedNamespace.
	checks *lru.Cache
	// annotated has the time of the last check of each annotatedNamespace.
	annotated *lru.Cache
}

type check struct {
	// hash is that of the labels and objects.
	hash string
	at   time.Time
}

// AnyAge is for a pass that only answers new versions of the instance or its children. That says nothing about their namespace, so it
// relies on a check of any age. The resync makes the next one.
const AnyAge time.Duration = math.MaxInt64

// NewRecent returns a Recent that knows no namespace.
func NewRecent() *Recent { return &Recent{checks: lru.New(maxRecent), annotated: lru.New(maxRecent)} }

// checkedNamespace is a namespace that was set up. Blueprints that name the same labels and objects get the same ones, and share a check.
type checkedNamespace struct {
	host v1alpha1.HostKey
	name string
	// names is the hash of the names of those.
	names string
}

// refreshSetup is Write, unless the check of an earlier pass still counts.
func (s *Setup) refreshSetup(ctx context.Context, of pass.Instance, name string) error {
	last := checkedNamespace{of.HostKey(), name, s.wanted(of, name).hashOfNames()}
	hash := engine.HashOf(s.wanted(of, name).labels) + engine.HashOf(s.wanted(of, name).objects)
	found, _ := s.recent.checks.Get(last)
	if known, _ := found.(check); known.hash == hash && time.Since(known.at) < cmp.Or(of.SetupAge, setupMemory) {
		return nil
	}
	s.recent.checks.Remove(last)
	err := s.Write(ctx, of, name)
	if err == nil {
		s.recent.checks.Add(last, check{hash, time.Now()})
	}
	return err
}
