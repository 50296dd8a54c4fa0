package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	watchtools "k8s.io/client-go/tools/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var orphans = v1alpha1.GroupVersion.WithResource("orphans")

// cpuTick is the least processor time that can be told from none.
const cpuTick = 10 * time.Millisecond

// probe is one thing that may grow linearly with the size.
type probe struct {
	name string
	// take returns a value for each turn.
	take func(context.Context) ([]float64, error)
	show func(float64) string
}

// probes are taken in this order. Each leaves as many instances as it has found.
func (s *scale) probes() []probe {
	all := []probe{
		s.memory("memory", anonymous), s.memory("memory-live", live),
		s.repeated("backup", elapsed, s.much.rounds, func(ctx context.Context) error {
			_, err := s.bed.RunKrop(ctx, "backup", filepath.Join(s.bed.Dir(), "backup.db"))
			return err
		}),
		s.repeated("check", elapsed, s.much.rounds, func(ctx context.Context) error {
			_, err := s.bed.Settled(ctx)
			return err
		}),
		// The sweep waits a second before it begins, so its processor time says more than how long it takes.
		s.repeated("sweep", func(t turn) time.Duration { return max(t.krop, cpuTick) }, s.much.rounds, s.sweep),
		s.repeated("rollout", elapsed, 1, func(ctx context.Context) error { return s.edit(ctx, s.edited, 1) }),
	}
	start := timed("start", elapsed, func(ctx context.Context) (*sample, error) { return s.starts(ctx, s.much.rounds) })
	return append(all, start, timed("resync", elapsed, s.resync))
}

// timed is a probe of what a sample's turns take.
func timed(name string, of statistic, take func(context.Context) (*sample, error)) probe {
	return probe{
		name: name, show: func(value float64) string { return round(time.Duration(value)).String() },
		take: func(ctx context.Context) (values []float64, err error) {
			taken, err := take(ctx)
			if err != nil {
				return nil, err
			}
			for _, t := range taken.turns {
				values = append(values, float64(of(t)))
			}
			return values, nil
		},
	}
}

// repeated is a probe that measures one operation so many times, once the servers are calm.
func (s *scale) repeated(name string, of statistic, times int, do func(context.Context) error) probe {
	return timed(name, of, func(ctx context.Context) (*sample, error) {
		if err := s.calm(ctx); err != nil {
			return nil, err
		}
		samples, err := s.byTurns(plan{to: times, turns: turns, clients: 1}, operation{what: s.name, do: func(int) error { return do(ctx) }})
		if err != nil {
			return nil, err
		}
		return samples[0], nil
	})
}

// memory is all that krop has, and not only what was added.
func (s *scale) memory(name string, of func(footprint) float64) probe {
	return probe{
		name: name, show: func(bytes float64) string { return fmt.Sprintf("%.0f MiB", bytes/mebi) },
		take: func(ctx context.Context) ([]float64, error) {
			now, err := s.footprint(ctx)
			return []float64{of(now)}, err
		},
	}
}

// sweep creates a child of an instance that doesn't exist, as a restore leaves them, and waits until krop has recorded the orphan. To
// be sure of it, krop reads all instances of the kind.
func (s *scale) sweep(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, patience)
	defer stop()
	child, err := s.configMaps.Get(ctx, stockName(0)+"-0", metav1.GetOptions{})
	if err != nil {
		return err
	}
	uid := string(uuid.NewUUID())
	stray := configMap("stray-" + uid)
	ofAnother := func(marks map[string]string) map[string]string {
		for key, value := range marks {
			marks[key] = strings.NewReplacer(child.GetLabels()[v1alpha1.LabelInstanceUID], uid, stockName(0), "absent").Replace(value)
		}
		return marks
	}
	stray.SetLabels(ofAnother(child.GetLabels()))
	stray.SetAnnotations(ofAnother(child.GetAnnotations()))
	records, err := s.provider.Resource(orphans).Watch(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	if _, err := s.configMaps.Create(ctx, stray, metav1.CreateOptions{}); err != nil {
		return err
	}
	_, err = watchtools.UntilWithoutRetry(ctx, records, func(event watch.Event) (bool, error) {
		record, isObject := event.Object.(*unstructured.Unstructured)
		if !isObject {
			return false, fmt.Errorf("the watch has failed: %v", event.Object)
		}
		name, _, err := unstructured.NestedString(record.Object, "spec", "child", "name")
		return name == stray.GetName(), err
	})
	return errors.Join(err, s.configMaps.Delete(ctx, stray.GetName(), metav1.DeleteOptions{}))
}

// resync measures the pass over all instances that follows a start, from when krop is ready.
func (s *scale) resync(ctx context.Context) (*sample, error) {
	taken := &sample{what: "resync"}
	return taken, s.measure(taken, func() ([]time.Duration, error) {
		_, err := s.awaitPasses(ctx, s.stocked)
		return nil, err
	})
}

// awaitPasses waits until krop has made atLeast passes since its start and its queue is empty. most is the longest queue that it has seen.
func (s *scale) awaitPasses(ctx context.Context, atLeast int) (most int, err error) {
	err = wait.PollUntilContextTimeout(ctx, calmTime, rolloutPatience, true, func(ctx context.Context) (done bool, err error) {
		families, err := s.metrics(ctx, s.bed.KropURL())
		waiting := sum(families["krop_gc_queue_depth"])
		most = max(most, waiting)
		return sum(families["krop_gc_passes_total"]) >= atLeast && waiting == 0, err
	})
	return most, err
}
