package histories

import (
	"context"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/histories/judge"
)

// client calls the REST storage of a kind, as krop's HTTP handlers do.
type client struct {
	ctx     context.Context
	storage rest.StandardStorage
}

func (w *world) client(resource string) client { return w.clientIn(homes[judge.Production], resource) }

func (w *world) clientIn(in home, resource string) client {
	ctx := request.WithNamespace(etcd.WithCluster(w.ctx, in.cluster), in.namespace)
	ctx = request.WithRequestInfo(ctx, &request.RequestInfo{APIGroup: "example.org", APIVersion: "v1", Resource: resource})
	return client{ctx, w.catalog.Storage(exportOf(resource)).Storage[resource].(rest.StandardStorage)}
}

// warnings has those of a user's request, one in each line.
type warnings struct {
	mutex sync.Mutex
	lines string
}

func (w *warnings) AddWarning(_, text string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.lines += text + "\n"
}

func dryRunOption(dryRun bool) []string {
	if dryRun {
		return []string{metav1.DryRunAll}
	}
	return nil
}

func (c client) create(object *unstructured.Unstructured, dryRun bool) (*unstructured.Unstructured, error) {
	answer, err := c.storage.Create(c.ctx, object, nil, &metav1.CreateOptions{DryRun: dryRunOption(dryRun)})
	return registry.AsObject(answer), err
}

func (c client) update(object *unstructured.Unstructured, dryRun bool) (*unstructured.Unstructured, error) {
	options := &metav1.UpdateOptions{DryRun: dryRunOption(dryRun)}
	answer, _, err := c.storage.Update(c.ctx, object.GetName(), rest.DefaultUpdatedObjectInfo(object), nil, nil, false, options)
	return registry.AsObject(answer), err
}

func (c client) delete(name string) error {
	_, _, err := c.storage.Delete(c.ctx, name, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	return err
}

// apply creates or updates an instance.
func (w *world) apply(who judge.Who, file judge.File) error {
	user := w.clientIn(homes[who], stores)
	user.ctx = warning.WithWarningRecorder(user.ctx, w.warnings)
	object, send := w.memory.get(keyOf(who)), user.update
	if object == nil {
		object, send = &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.org/v1", "kind": "Store"}}, user.create
		object.SetNamespace(homes[who].namespace)
		object.SetName(instanceKey.name)
	}
	object.Object["spec"] = map[string]any{"dropped": file.Dropped, "version": file.Version, "size": file.Size}
	if w.shape.isOutside {
		set(object.Object, who.String(), "spec", "writer")
		set(object.Object, "first", "spec", "name")
	}
	if file.Switched {
		set(object.Object, "second", "spec", "name")
	}
	if file.Tuned {
		set(object.Object, tuning, "spec", "tuning")
	}
	annotateIf(file.Paused, object, v1alpha1.AnnotationPaused, "true")
	annotateIf(file.Protected, object, v1alpha1.AnnotationProtected, "true")
	annotateIf(file.Policy != "", object, v1alpha1.AnnotationDataPolicy, file.Policy)
	_, err := send(object, false)
	return err
}

func annotateIf(isSet bool, object *unstructured.Unstructured, name, value string) {
	if isSet {
		v1alpha1.Annotate(object, name, value)
	} else {
		unstructured.RemoveNestedField(object.Object, "metadata", "annotations", name)
	}
}

func fileOf(instance *unstructured.Unstructured) judge.File {
	spec, annotations := instance.Object["spec"].(map[string]any), instance.GetAnnotations()
	return judge.File{
		Dropped: spec["dropped"].(bool), Version: spec["version"].(int64), Size: spec["size"].(int64),
		Paused: annotations[v1alpha1.AnnotationPaused] != "", Protected: annotations[v1alpha1.AnnotationProtected] != "",
		Policy: annotations[v1alpha1.AnnotationDataPolicy], Switched: spec["name"] == "second", Tuned: spec["tuning"] == tuning,
	}
}

// confirm ends the holds of the instance and of those nested in it.
func (w *world) confirm() error {
	for _, at := range w.memory.keys(inStore, "") {
		instance := w.memory.get(at)
		if token := holdOf(instance); token != "" {
			v1alpha1.Annotate(instance, v1alpha1.AnnotationConfirmRestore, token)
			if _, err := w.client(at.resource).update(instance, false); err != nil {
				return err
			}
		}
	}
	return nil
}

func holdOf(instance *unstructured.Unstructured) string {
	return text(instance, "status", "composition", "hold")
}
