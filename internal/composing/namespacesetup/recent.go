package namespacesetup

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"

	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// setupMemory is how long passes that create no child rely on an earlier look at the namespace.
const setupMemory = time.Minute

// maxRecent bounds the memory of namespaces. One that is forgotten is read again.
const maxRecent = 1 << 16

// Recent remembers the namespaces that passes have just set up. Safe for concurrent use.
type Recent struct {
	// hashes has the hash of the labels and objects of each checkedNamespace.
	hashes *cache.LRUExpireCache
}

// NewRecent returns a Recent that knows no namespace.
func NewRecent() *Recent { return &Recent{hashes: cache.NewLRUExpireCache(maxRecent)} }

// checkedNamespace is a namespace that was set up for a blueprint.
type checkedNamespace struct {
	host            v1alpha1.HostKey
	name, blueprint string
}

// refreshSetup is Write, unless another pass has just done the same.
func (s *Setup) refreshSetup(ctx context.Context, of composing.Instance, name string) error {
	last := checkedNamespace{of.HostKey(), name, of.Program.Blueprint}
	hash := engine.HashOf(s.wanted(of).labels) + engine.HashOf(s.wanted(of).objects)
	if known, _ := s.recent.hashes.Get(last); known == hash {
		return nil
	}
	s.recent.hashes.Remove(last)
	err := s.Write(ctx, of, name)
	if err == nil {
		s.recent.hashes.Add(last, hash, setupMemory)
	}
	return err
}
