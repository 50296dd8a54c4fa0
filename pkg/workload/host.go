package workload

import (
	"context"
	"errors"
	"math"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/message/reasons"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// childPause keeps krop below 20 diagnoses a second on a host, also when all its workloads are down.
	childPause = 50 * time.Millisecond
	// surveyTTL is how long children without a selector share one list of their namespace. A slow list lasts surveyRest times as
	// long as it took.
	surveyTTL, surveyRest = 10 * time.Second, 20
	// logInterval keeps a missing right from filling the log.
	logInterval = time.Hour
)

// host diagnoses the children on one host. Consumers take turns, and the turn guards the other fields.
type host struct {
	turn    *budget.FairSemaphore
	surveys *cache.Expiring
	logged  time.Time
}

func newHost() *host {
	return &host{turn: budget.NewFairSemaphore(1, 1, math.MaxInt), surveys: cache.NewExpiring()}
}

// survey has the failing Pods of a scope, whoever controls them.
type survey struct {
	failing []failingPod
	owners  *owners
	err     error
	// rejections are only read for a child without a failing Pod.
	rejections    []corev1.Event
	hasRejections bool
}

type failingPod struct {
	link
	name     string
	findings []finding
}

// check returns what is wrong with the child's Pods. That is not known during an outage. Without rights, nothing is wrong.
func (h *host) check(ctx context.Context, instance Instance, child Child, earlier Cause) (cause Cause, known bool) {
	release, err := h.turn.Acquire(ctx, instance.Key.Cluster.String())
	if err != nil {
		return Cause{}, false
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	at, err := instance.Planes.OnHost(instance.Host).For(ctx, v1alpha1.TargetHost, instance.Key.Export, instance.Key.Cluster)
	if err != nil || concurrent.Sleep(ctx, childPause) != nil {
		return Cause{}, false
	}
	found, err := h.findings(ctx, at, child)
	if err == nil {
		return child.mainCause(ctx, at, found, earlier), true
	}
	if ctx.Err() != nil || plane.IsTransient(err) {
		return Cause{}, false
	}
	h.report(ctx, instance, err)
	return Cause{}, true
}

func (h *host) findings(ctx context.Context, at Reader, child Child) (found []finding, err error) {
	if child.rejection.Reason != "" {
		return []finding{{Cause: child.rejection}}, nil
	}
	s := h.survey(ctx, at, child)
	if s.err != nil {
		return nil, s.err
	}
	for _, pod := range s.failing {
		chain, err := s.owners.chain(ctx, at, pod.link, child)
		if err != nil {
			return nil, err
		}
		if chain == nil || chain.isSuperseded() {
			continue
		}
		for _, f := range pod.findings {
			if chain.isOutdatedFor(workloads.StatefulSet) { // it may block the rollout that would repair it
				f.suffix = reasons.OfEarlierSpec + " (if that stays, the provider has to delete the Pod " + pod.name + ")"
			}
			found = append(found, f)
		}
	}
	if len(found) == 0 && child.mayLackPods {
		return s.rejectionsOf(ctx, at, child)
	}
	return found, nil
}

func (h *host) survey(ctx context.Context, at Reader, child Child) *survey {
	isShared := child.selector.Empty() && child.kind != workloads.Pod
	if known, is := h.surveys.Get(child.namespace); is && isShared {
		return known.(*survey)
	}
	s, began := &survey{owners: ownersAround(child)}, time.Now()
	s.err = child.eachCandidate(ctx, at, func(pod *corev1.Pod) error {
		if found := findingsOf(pod); len(found) > 0 {
			s.failing = append(s.failing, failingPod{linkOfPod(pod), pod.Name, found})
		}
		return nil
	})
	if isShared && !errors.Is(ctx.Err(), context.Canceled) && !plane.IsTransient(s.err) {
		h.surveys.Set(child.namespace, s, max(surveyTTL, surveyRest*time.Since(began)))
	}
	return s
}

func (h *host) report(ctx context.Context, instance Instance, err error) {
	if time.Since(h.logged) > logInterval {
		h.logged = time.Now()
		klog.FromContext(ctx).Info("cannot diagnose Pods", "export", instance.Key.Export.String(), "host", instance.Host.Name, "err", err)
	}
}
