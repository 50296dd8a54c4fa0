// Package pass has the terms that pkg/compose shares with the packages below it. Each of those has one subject of a pass.
// It gets the values that it needs, and returns an answer. Only pkg/compose knows the order of the steps, and the state of the children.
package pass

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Instance is the instance that a pass composes. The packages below pkg/compose do not change it.
type Instance struct {
	Program  *engine.Program
	Consumer logicalcluster.Name
	Object   *unstructured.Unstructured
	// ChosenHost is the Host that a plan has chosen. If it is empty, the one in the inventory counts.
	ChosenHost string
	// SetupAge is how old the last check of an isolated namespace may be; zero for the default.
	SetupAge time.Duration
}

// Key identifies the instance by its name.
func (i Instance) Key() v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Export: i.Program.Export, Cluster: i.Consumer, Namespace: i.Object.GetNamespace(), Name: i.Object.GetName()}
}

// HostKey identifies the host of the instance's children.
func (i Instance) HostKey() v1alpha1.HostKey {
	return i.Program.Export.Host(cmp.Or(i.ChosenHost, engine.HostOf(i.Object)))
}

// Isolation names and labels the consumer's namespaces on the host.
func (i Instance) Isolation() engine.Isolation {
	return engine.Isolation{Provider: i.Program.Export.Cluster, Consumer: i.Consumer}
}

// ChildAt identifies a child among those of all instances.
func (i Instance) ChildAt(key v1alpha1.ObjectKey) deletion.Child {
	return deletion.Child{
		ObjectKey: key, Host: i.HostKey().Name, Instance: i.Key(), InstanceUID: i.Object.GetUID(), NamespaceUID: deletion.NamespaceOf(i.Object),
	}
}

// Plane is what a target means for the instance. It does not check the consumer's claims.
func (i Instance) Plane(ctx context.Context, planes plane.Planes, target v1alpha1.Target) (plane.Plane, error) {
	return planes.OnHost(i.HostKey()).For(ctx, target, i.Program.Export, i.Consumer)
}

// Logger has the keys by which all lines about the instance can be found.
func (i Instance) Logger(ctx context.Context) klog.Logger {
	return klog.FromContext(ctx).WithValues("blueprint", i.Program.Blueprint, "export", i.Program.Export.String(), "cluster", i.Consumer,
		"instance", klog.KObj(i.Object), "uid", i.Object.GetUID())
}

// IsMissingHost says whether a Host does not exist or is given up. One that is only down is not missing.
func IsMissingHost(err error) bool {
	return errors.Is(err, plane.ErrNoSuchHost) || errors.Is(err, plane.ErrHostGone)
}

// From is the blueprint's schema.from; nil if it has none.
func (i Instance) From() *v1alpha1.KindFields {
	if i.Program.Schema == nil {
		return nil
	}
	return i.Program.Schema.From
}
