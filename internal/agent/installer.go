package agent

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	api "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
	"go.opendefense.cloud/krop/internal/agent/instance"
)

// establishPoll is small beside what an API server takes to serve a new kind: up to five seconds with several replicas.
const establishPoll = 100 * time.Millisecond

// installer writes the definition of one API in the cluster. It never deletes it, since its instances would go with it.
type installer struct {
	definitions dynamic.ResourceInterface
	name        string
	// generation is that of the definition when it was last known to be as served.
	generation int64
}

// read returns nil if there is no definition, and an api.Problem if it is not the agent's.
func (i *installer) read(ctx context.Context) (*apiextensionsv1.CustomResourceDefinition, error) {
	object, err := i.definitions.Get(ctx, i.name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	crd := &apiextensionsv1.CustomResourceDefinition{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, crd); err != nil {
		return nil, err
	}
	if crd.Annotations[api.AnnotationConnection] == "" {
		return nil, api.Problemf(api.ReasonForeignDefinition, "this cluster already has a CustomResourceDefinition %s: to hand it over, set its annotation %s to the Connection's name",
			i.name, api.AnnotationConnection)
	}
	return crd, nil
}

// install makes the installed definition, which may be nil, the served one. It returns the cluster's definition even if that fails.
func (i *installer) install(ctx context.Context, installed, served *apiextensionsv1.CustomResourceDefinition, connection string) (*apiextensionsv1.CustomResourceDefinition, error) {
	hash := instance.Hash(served.Spec)
	switch {
	case installed == nil:
	case installed.DeletionTimestamp != nil:
		return installed, api.Problemf(api.ReasonNotServed, "the CustomResourceDefinition %s is being deleted", i.name)
	case versionIn(installed) != versionIn(served):
		return installed, api.Problemf(api.ReasonNotServed, "the workspace no longer serves %s in version %s: delete the CustomResourceDefinition, "+
			"which keeps the instances in the workspace, and apply them as %s with the conflictPolicy Adopt", i.name, versionIn(installed), versionIn(served))
	case installed.Annotations[api.AnnotationHash] == hash && (i.generation == 0 || i.generation == installed.Generation):
		return i.await(ctx, installed)
	}
	spec, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&served.Spec)
	if err != nil {
		return installed, err
	}
	wanted := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	wanted.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))
	wanted.SetName(i.name)
	wanted.SetAnnotations(map[string]string{api.AnnotationConnection: connection, api.AnnotationHash: hash})
	if installed != nil { // the cache that has named the connection may be behind
		wanted.SetAnnotations(map[string]string{api.AnnotationConnection: installed.Annotations[api.AnnotationConnection], api.AnnotationHash: hash})
	}
	if _, err := i.definitions.Apply(ctx, i.name, wanted, metav1.ApplyOptions{FieldManager: api.Name, Force: installed != nil}); err != nil {
		return installed, fmt.Errorf("installing the CustomResourceDefinition: %w", err)
	}
	return i.await(ctx, nil)
}

// await returns the definition once the cluster serves it. known spares the first read.
func (i *installer) await(ctx context.Context, known *apiextensionsv1.CustomResourceDefinition) (*apiextensionsv1.CustomResourceDefinition, error) {
	isServed := func() bool { return known != nil && apihelpers.IsCRDConditionTrue(known, apiextensionsv1.Established) }
	err := wait.PollUntilContextTimeout(ctx, establishPoll, checkInterval, true, func(ctx context.Context) (_ bool, err error) {
		if !isServed() {
			known, err = i.read(ctx)
		}
		return isServed(), err
	})
	switch {
	case err == nil:
		i.generation = known.Generation
		return known, nil
	case known != nil && apihelpers.IsCRDConditionFalse(known, apiextensionsv1.NamesAccepted):
		return nil, api.Problemf(api.ReasonForeignDefinition, "this cluster can't serve %s: %s", i.name, apihelpers.FindCRDCondition(known, apiextensionsv1.NamesAccepted).Message)
	default:
		return nil, fmt.Errorf("waiting until this cluster serves %s: %w", i.name, err)
	}
}
