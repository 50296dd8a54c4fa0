package instance

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/workload/podlog"
)

var (
	_ rest.Storage    = logREST{}
	_ wire.LogStorage = logREST{}
)

// logREST serves the subresource log. A kind that exposes no logs has it too, to say so.
type logREST struct{ main *REST }

// New implements rest.Storage.
func (l logREST) New() runtime.Object { return l.main.New() }

// Destroy implements rest.Storage. The store belongs to the main resource.
func (logREST) Destroy() {}

// Tail implements wire.LogStorage.
func (l logREST) Tail(ctx context.Context, name string, options wire.LogOptions) (string, error) {
	newest := l.main.programs.Current()
	key, err := registry.KeyIn(ctx, newest.Export, name)
	if err != nil {
		return "", err
	}
	stored, err := l.main.Get(ctx, name, &metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	instance := registry.AsObject(stored)
	own, err := l.main.programs.For(ctx, instance, false)
	if err != nil { // it may quote the blueprint or the host
		return "", apierrors.NewServiceUnavailable("the instance's revision cannot be loaded: try again, or ask the provider")
	}
	return l.main.config.Logs.Tail(ctx, podlog.Request{LogOptions: options, Key: key, Instance: instance, Program: own.Program, Newest: newest})
}
