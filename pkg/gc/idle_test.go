package gc_test

import (
	"context"
	"strconv"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	k8sruntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

var oneNode = &engine.Program{Blueprint: "databases", Export: export, SpecHash: "1", Nodes: []engine.Node{
	{ID: "server", Target: v1alpha1.TargetProvider, GVR: servers},
}}

// many is instances that are made when they are asked for, so that only the controller keeps anything of them.
type many struct {
	count  int
	passed chan struct{}
}

func (m *many) make(i int) *unstructured.Unstructured {
	name := strconv.Itoa(i)
	return &unstructured.Unstructured{Object: map[string]any{
		"metadata": map[string]any{
			"name": name, "namespace": "default", "uid": "00000000-0000-0000-0000-" + name, "resourceVersion": strconv.Itoa(i + 1),
			"annotations": map[string]any{v1alpha1.AnnotationCluster: "consumer" + strconv.Itoa(i%100)},
		},
		"status": map[string]any{"composition": map[string]any{"resources": []any{
			map[string]any{"id": "server", "target": "provider", "apiVersion": "infra.example.org/v1", "resource": "servers", "name": name},
		}}},
	}}
}

func (m *many) ListerWatcher() informer.Source {
	return &cache.ListWatch{
		ListWithContextFunc: func(context.Context, metav1.ListOptions) (k8sruntime.Object, error) {
			list := &unstructured.UnstructuredList{}
			for i := range m.count {
				list.Items = append(list.Items, *m.make(i))
			}
			return list, nil
		},
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewFake(), nil },
	}
}

func (m *many) Get(_ context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	i, err := strconv.Atoi(key.Name)
	if err != nil {
		return nil, err
	}
	return m.make(i), nil
}

func (m *many) Labelled(context.Context, v1alpha1.InstanceKey) (bool, error) { return true, nil }

func (m *many) Relabel(context.Context, v1alpha1.InstanceKey) (before, after *unstructured.Unstructured, err error) {
	return nil, nil, nil
}

func (m *many) Lock(context.Context, v1alpha1.InstanceKey) (func(), error) {
	return func() { m.passed <- struct{}{} }, nil
}

func (m *many) Record(_ context.Context, _, instance *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return instance, nil
}

func (m *many) RecordIfRoom(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return m.Record(ctx, stored, next)
}

func (m *many) UIDsIn(context.Context, logicalcluster.Name) (sets.Set[types.UID], error) {
	return nil, nil
}
func (m *many) Delete(context.Context, v1alpha1.InstanceKey) error                    { return nil }
func (m *many) DeleteWithData(context.Context, v1alpha1.InstanceKey, types.UID) error { return nil }

func (m *many) DeleteExactly(context.Context, v1alpha1.InstanceKey, types.UID) error { return nil }
func (m *many) Finalize(context.Context, *unstructured.Unstructured) error           { return nil }

// nothing composes nothing.
type nothing struct{}

func (nothing) Apply(_ context.Context, request compose.Request, _ compose.StatusWriter) (*compose.Result, error) {
	return &compose.Result{Instance: request.Instance, Plan: &engine.Plan{}}, nil
}

func (nothing) Preflight(_ context.Context, request compose.Request) (*compose.Result, error) {
	return &compose.Result{Instance: request.Instance}, nil
}

func (nothing) Prune(_ context.Context, request compose.Request, plan *engine.Plan, _ compose.StatusWriter) (*compose.Result, error) {
	return &compose.Result{Instance: request.Instance, Plan: plan}, nil
}

func (nothing) RevertPause(types.UID, types.UID) time.Duration { return 0 }

func (nothing) Teardown(_ context.Context, request compose.Request, _ compose.StatusWriter) (bool, *compose.Result, error) {
	return true, &compose.Result{Instance: request.Instance}, nil
}

func (nothing) Expire(_ context.Context, request compose.Request, _ []v1alpha1.ComposedResource, _ deletion.Facts, _ compose.StatusWriter) (*compose.Result, error) {
	return &compose.Result{Instance: request.Instance}, nil
}

// silence tells of no children.
type silence struct{}

func (silence) Watch(ctx context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, _ string, _ schema.GroupVersionResource, _ func(watch.EventType, metav1.Object)) error {
	<-ctx.Done()
	return nil
}

func (silence) WatchAll(ctx context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, _ schema.GroupVersionResource, _ func(watch.EventType, metav1.Object)) error {
	<-ctx.Done()
	return nil
}

func (s silence) SourcesOn(v1alpha1.HostKey) plane.Sources { return s }
