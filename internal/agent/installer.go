package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/internal/agent/definition"
	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// establishPoll is small beside what an API server takes to serve a new kind: up to five seconds with several replicas.
const establishPoll = 100 * time.Millisecond

// installer writes the definition of one API in the cluster. It never deletes it, since its instances would go with it.
type installer struct {
	agent       *agent
	definitions dynamic.ResourceInterface
	name        string
	// generation is that of the definition when it was last known to be as served.
	generation int64
	// since is when that generation was first seen.
	since     time.Time
	migration migration
}

func (a *agent) installerOf(name string) *installer {
	return &installer{agent: a, definitions: a.local.objects.Resource(api.Definitions), name: name}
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
	crd, err := v1alpha1.Decode[apiextensionsv1.CustomResourceDefinition](object)
	if err != nil {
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
		return i.create(ctx, served, connection)
	case installed.DeletionTimestamp != nil:
		return installed, api.Problemf(api.ReasonNotServed, "the CustomResourceDefinition %s is being deleted", i.name)
	case !definition.HasVersion(served, versionIn(installed)):
		return installed, api.Problemf(api.ReasonNotServed, "the workspace no longer serves %s in version %s: delete the CustomResourceDefinition, "+
			"which keeps the instances in the workspace, and apply them as %s with the conflictPolicy Adopt", i.name, versionIn(installed), versionIn(served))
	case installed.Annotations[api.AnnotationHash] == hash && (i.generation == 0 || i.generation == installed.Generation):
		i.migrateStorage(ctx, installed)
		return i.await(ctx, installed)
	}
	installed, err := i.retire(ctx, installed, served)
	switch {
	case err == nil:
		return i.update(ctx, installed, served)
	case i.migration.err != nil && versionIn(installed) == versionIn(served):
		return installed, nil // one instance that can't be written must not stop the others
	default:
		return installed, fmt.Errorf("removing a version from the CustomResourceDefinition: %w", err)
	}
}

// withWebhook returns a copy of the definition that has the agent's address, if it needs one.
func (i *installer) withWebhook(ctx context.Context, served *apiextensionsv1.CustomResourceDefinition) (*apiextensionsv1.CustomResourceDefinition, error) {
	wanted := served.DeepCopy()
	if !needsWebhook(served) {
		return wanted, nil
	}
	admission, err := i.agent.readWebhook(ctx)
	if err != nil {
		return nil, err
	}
	config, err := conversionConfig(admission.Webhooks[0].ClientConfig, i.name, instance.Hash(served.Spec))
	wanted.Spec.Conversion.Webhook = &apiextensionsv1.WebhookConversion{ClientConfig: config, ConversionReviewVersions: []string{"v1"}}
	return wanted, err
}

// create applies, since RBAC can restrict only that kind of create to a name.
func (i *installer) create(ctx context.Context, served *apiextensionsv1.CustomResourceDefinition, connection string) (*apiextensionsv1.CustomResourceDefinition, error) {
	complete, err := i.withWebhook(ctx, served)
	if err != nil {
		return nil, err
	}
	definition.SeparateVersions(complete)
	spec, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&complete.Spec)
	if err != nil {
		return nil, err
	}
	wanted := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	wanted.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))
	wanted.SetName(i.name)
	wanted.SetAnnotations(map[string]string{api.AnnotationConnection: connection, api.AnnotationHash: instance.Hash(served.Spec)})
	if _, err := i.definitions.Apply(ctx, i.name, wanted, metav1.ApplyOptions{FieldManager: api.Name}); err != nil {
		return nil, fmt.Errorf("installing the CustomResourceDefinition: %w", err)
	}
	return i.await(ctx, nil)
}

// update replaces the whole spec. An apply would leave a renewed caBundle behind when the webhook goes.
func (i *installer) update(ctx context.Context, installed, served *apiextensionsv1.CustomResourceDefinition) (*apiextensionsv1.CustomResourceDefinition, error) {
	wanted, err := i.withWebhook(ctx, served)
	if err != nil {
		return installed, err
	}
	withStoredVersions(wanted, installed)
	definition.SeparateVersions(wanted)
	// It needs no precondition: an API server rejects a spec that lacks a stored version.
	updated, err := i.patch(ctx, 0, []patchOperation{set("/spec", wanted.Spec), set(hashPointer, instance.Hash(served.Spec))})
	if err != nil {
		return installed, fmt.Errorf("installing the CustomResourceDefinition: %w", err)
	}
	i.migration = migration{}
	if versionIn(updated) != versionIn(installed) {
		i.awaitVersion(ctx, versionIn(updated))
	}
	return i.await(ctx, updated)
}

// awaitVersion gives the cluster time to serve a new version, which no condition reports. If it doesn't, the session says why.
func (i *installer) awaitVersion(ctx context.Context, version string) {
	instances := i.agent.local.metadata.Resource(schema.ParseGroupResource(i.name).WithVersion(version))
	_ = wait.PollUntilContextTimeout(ctx, establishPoll, checkInterval, true, func(ctx context.Context) (bool, error) {
		_, err := instances.List(ctx, metav1.ListOptions{Limit: 1})
		return err == nil, nil
	})
}

// patchOperation is a step of a JSON patch.
type patchOperation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value"`
}

func set[T any](pointer string, value T) patchOperation { return patchOperation{"add", pointer, value} }

var hashPointer = "/metadata/annotations/" + strings.ReplaceAll(api.AnnotationHash, "/", "~1")

// patch fails unless the definition has this generation, or that is 0.
func (i *installer) patch(ctx context.Context, generation int64, steps []patchOperation, subresources ...string) (*apiextensionsv1.CustomResourceDefinition, error) {
	if generation != 0 {
		steps = append(steps, patchOperation{"test", "/metadata/generation", generation})
	}
	body, err := json.Marshal(steps)
	if err != nil {
		return nil, err
	}
	object, err := i.definitions.Patch(ctx, i.name, types.JSONPatchType, body, metav1.PatchOptions{FieldManager: api.Name}, subresources...)
	if err != nil {
		return nil, err
	}
	return v1alpha1.Decode[apiextensionsv1.CustomResourceDefinition](object)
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
		if i.generation != known.Generation {
			i.generation, i.since = known.Generation, time.Now()
		}
		return known, nil
	case known != nil && apihelpers.IsCRDConditionFalse(known, apiextensionsv1.NamesAccepted):
		return nil, api.Problemf(api.ReasonForeignDefinition, "this cluster can't serve %s: %s", i.name, apihelpers.FindCRDCondition(known, apiextensionsv1.NamesAccepted).Message)
	default:
		return nil, fmt.Errorf("waiting until this cluster serves %s: %w", i.name, err)
	}
}
