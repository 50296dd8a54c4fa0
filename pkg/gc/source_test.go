package gc

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/concurrent/informer"
)

// ListerWatcher lets the controller follow the instances as it follows registry.Records.
func (m *memory) ListerWatcher() informer.Source {
	events := make(chan watch.Event, 10000)
	return &cache.ListWatch{
		ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) {
			m.mutex.Lock()
			defer m.mutex.Unlock()
			m.watchers = append(m.watchers, events)
			list := &unstructured.UnstructuredList{}
			for _, object := range m.objects {
				list.Items = append(list.Items, *object.DeepCopy())
			}
			return list, nil
		},
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) {
			return watch.NewProxyWatcher(events), nil
		},
	}
}
