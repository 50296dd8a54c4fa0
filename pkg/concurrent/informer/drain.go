package informer

import "k8s.io/apimachinery/pkg/watch"

// Draining returns a watch whose Stop receives the remaining events. watch.Filter sends them from a goroutine that ends only after that.
func Draining(watcher watch.Interface) watch.Interface { return draining{watcher} }

type draining struct{ watch.Interface }

func (d draining) Stop() {
	d.Interface.Stop()
	for range d.ResultChan() {
	}
}
