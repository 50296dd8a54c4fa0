package apiserver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"k8s.io/apiserver/pkg/server/healthz"

	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// probeTimeout bounds one check. Kubelets give a probe a second by default.
	probeTimeout = 900 * time.Millisecond
	// probeCache is how long an answer is cached: anyone may probe, and must not cause load elsewhere.
	probeCache = time.Second
	// failureCache is that time for a failure, which delays the start.
	failureCache = 100 * time.Millisecond
)

// Probe is a health check whose answer is cached for up to a second.
func Probe(name string, ask func(context.Context) error) healthz.HealthChecker {
	cached := &cachedCheck{ask: ask}
	return healthz.NamedCheck(name, func(r *http.Request) error { return cached.answer(r.Context()) })
}

type cachedCheck struct {
	ask func(context.Context) error

	mu    sync.Mutex
	asked time.Time
	last  error
}

func (m *cachedCheck) answer(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if age := time.Since(m.asked); age < failureCache || m.last == nil && age < probeCache {
		return m.last
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	m.last, m.asked = m.ask(ctx), time.Now()
	return m.last
}

// Ticking checks that the last tick of a loop is younger than the limit.
func Ticking(name string, limit time.Duration, lastTick func() time.Time) healthz.HealthChecker {
	return healthz.NamedCheck(name, func(*http.Request) error {
		if age := time.Since(lastTick()); age > limit {
			return fmt.Errorf("the last tick was %s ago", age.Round(time.Second))
		}
		return nil
	})
}

func catalogSynced(catalog *registry.Catalog) healthz.HealthChecker {
	return healthz.NamedCheck("catalog", func(*http.Request) error {
		if !catalog.Synced() {
			return errors.New("the blueprints are still being loaded")
		}
		return nil
	})
}
