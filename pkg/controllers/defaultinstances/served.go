package defaultinstances

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/registry"
)

// fieldManager is not that of any instance, and so shows who has made this one.
const fieldManager = "krop-default-instance"

var errNotServed = errors.New("the API is not served")

// Served implements Instances for the kinds of a catalog.
type Served struct {
	Catalog    *registry.Catalog
	Workspaces events.Workspaces
}

// Wanted implements Instances.
func (s Served) Wanted(export v1alpha1.ExportKey) *unstructured.Unstructured {
	if served, ok := s.Catalog.Lookup(export); ok && served.Program != nil {
		return engine.DefaultInstanceOf(served.Program)
	}
	return nil
}

// Exists implements Instances.
func (s Served) Exists(ctx context.Context, key v1alpha1.InstanceKey) (bool, error) {
	served, ok := s.Catalog.Lookup(key.Export)
	if !ok {
		return false, errNotServed
	}
	_, err := served.Records.GetCached(ctx, key)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

// Create implements Instances.
func (s Served) Create(ctx context.Context, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) error {
	served, ok := s.Catalog.Lookup(key.Export)
	if !ok {
		return errNotServed
	}
	config, err := s.Workspaces.Config(ctx, v1alpha1.TargetConsumer, key.Export, key.Cluster)
	if err != nil {
		return err
	}
	config = rest.CopyConfig(config)
	config.WarningHandler = rest.NoWarnings{}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	_, err = client.Resource(served.Kind.GVR()).Create(ctx, instance, metav1.CreateOptions{FieldManager: fieldManager})
	if _, isAnswer := errors.AsType[*apierrors.StatusError](err); err != nil && !isAnswer { // its text has kcp's address
		return errors.New("the workspace can't be reached")
	}
	return err
}
