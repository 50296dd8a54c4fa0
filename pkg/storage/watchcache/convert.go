package watchcache

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/klog/v2"
)

type converter func(context.Context, watch.Event) (runtime.Object, error)

// convertedWatch converts one event at a time. Unlike watch.Filter, it can fail, and ends with its context even if nobody receives.
type convertedWatch struct {
	watch.Interface
	events chan watch.Event

	// from is nil once it is closed. waiting are the events that were taken from it while the receiver was slow, at most backlog.
	from    <-chan watch.Event
	waiting []watch.Event
	backlog int
}

func convertWatch(ctx context.Context, from watch.Interface, backlog int, convert converter) watch.Interface {
	w := &convertedWatch{Interface: from, events: make(chan watch.Event), from: from.ResultChan(), backlog: backlog}
	go func() {
		defer close(w.events)
		defer from.Stop()
		for {
			event, open := w.next(ctx)
			if !open || !w.pass(ctx, event, convert) {
				return
			}
		}
	}()
	return w
}

func (w *convertedWatch) next(ctx context.Context) (event watch.Event, open bool) {
	if len(w.waiting) > 0 {
		event, w.waiting[0] = w.waiting[0], watch.Event{}
		w.waiting = w.waiting[1:]
		return event, true
	}
	if w.from != nil {
		select {
		case event, open = <-w.from:
		case <-ctx.Done():
		}
	}
	return event, open
}

// pass says whether the watch continues. An event is never skipped: if it can't be converted, 410 makes the client list again.
func (w *convertedWatch) pass(ctx context.Context, event watch.Event, convert converter) bool {
	var err error
	if event.Type != watch.Error {
		event.Object, err = convert(ctx, event)
	}
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		klog.FromContext(ctx).V(2).Info("Watch ends at an event that can't be read", "err", err)
		event = watch.Event{Type: watch.Error, Object: &tooOld().ErrStatus}
	}
	return w.send(ctx, event) && err == nil
}

// send takes further events while it waits for the receiver.
func (w *convertedWatch) send(ctx context.Context, event watch.Event) bool {
	for {
		more := w.from
		if len(w.waiting) >= w.backlog {
			more = nil
		}
		select {
		case w.events <- event:
			return true
		case later, open := <-more:
			if open {
				w.waiting = append(w.waiting, later)
			} else {
				w.from = nil
			}
		case <-ctx.Done():
			return false
		}
	}
}

// ResultChan implements watch.Interface.
func (w *convertedWatch) ResultChan() <-chan watch.Event { return w.events }
