package agent

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// maxWaitingEvents bounds the memory for the names of events that are yet to be copied. More are dropped, as client-go does.
	maxWaitingEvents = 5000
	// eventAttempts is how often the copy of an event is tried, with a pause of firstRetry that doubles.
	eventAttempts = 6
)

// eventQueue has the names of events that are yet to be copied.
type eventQueue struct {
	*workqueue.Typed[instance.RemoteEvent]
}

// offer leaves half of the room to new events, since most past ones have their copy.
func (q eventQueue) offer(event instance.RemoteEvent) {
	if waiting := q.Len(); waiting < maxWaitingEvents/2 || !event.IsPast && waiting < maxWaitingEvents {
		q.Add(event)
	}
}

// copyEvents starts to copy krop's events about a kind to the cluster, one at a time. No failure of that ends the session: an older
// krop connect has granted no right on events.
func (s *session) copyEvents(kind string) {
	if s.key.workspace == nil || len(s.kind.Bindings) == 0 {
		return
	}
	waiting := eventQueue{workqueue.NewTyped[instance.RemoteEvent]()}
	s.running.Go(func() {
		defer waiting.ShutDown()
		s.keepWatching(source{
			client: s.key.workspace, side: instance.InWorkspace, resource: api.Events,
			fields:  fields.Set{"source": instance.EventSource, "involvedObject.kind": kind}.String(),
			listed:  func(event metav1.Object) { waiting.offer(instance.RemoteEvent{Key: keyOf(event), IsPast: true}) },
			changed: func(event metav1.Object) { waiting.offer(instance.RemoteEvent{Key: keyOf(event)}) },
		})
	})
	s.running.Go(func() {
		for event, _ := waiting.Get(); s.ctx.Err() == nil; event, _ = waiting.Get() {
			s.copyEvent(event)
			waiting.Done(event)
		}
	})
}

func (s *session) keepWatching(events source) {
	for s.ctx.Err() == nil {
		follow, err := events.open(s.ctx)
		if err == nil {
			err = follow()
		}
		klog.FromContext(s.ctx).V(1).Info("events are not watched", "err", err)
		_ = concurrent.Sleep(s.ctx, patientRetry)
	}
}

func (s *session) copyEvent(event instance.RemoteEvent) {
	for attempt := range eventAttempts {
		err := s.kind.CopyEvent(s.ctx, event)
		if err == nil || apierrors.IsNotFound(err) {
			return
		}
		klog.FromContext(s.ctx).V(1).Info("an event is not copied", "err", err)
		if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || concurrent.Sleep(s.ctx, firstRetry<<attempt) != nil {
			return
		}
	}
}
