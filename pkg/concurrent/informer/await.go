package informer

import (
	"io"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/watch"
)

// AwaitEvent takes the results of a call of Watch, waits for one event, and stops the watch. It is for callers that read everything again
// after any change. It returns io.EOF if the watch ends without an event.
func AwaitEvent(watcher watch.Interface, err error) error {
	if err != nil {
		return err
	}
	defer watcher.Stop()
	event, open := <-watcher.ResultChan()
	if !open {
		return io.EOF
	}
	if event.Type == watch.Error {
		return apierrors.FromObject(event.Object)
	}
	return nil
}
