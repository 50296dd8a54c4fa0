package histories

import (
	"context"
	"fmt"
	"regexp"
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

// consenting is how a user answers for the loss of data. Each consent stays in the file.
type consenting int

const (
	// whenAsked repeats a rejected write with the value that the rejection offers.
	whenAsked consenting = iota
	// byID puts the ids of all resources with data into the file at once.
	byID
	never
)

const idsOfData = "data,space"

// offered finds the value in a rejection.
var offered = regexp.MustCompile(`allow-data-loss to "([^"]+)"`)

// sendConsenting sends a write, and again with the consent that krop asks for.
func sendConsenting(object *unstructured.Unstructured, send func(*unstructured.Unstructured, bool) (*unstructured.Unstructured, error)) error {
	_, err := send(object.DeepCopy(), false)
	if value := offered.FindStringSubmatch(fmt.Sprint(err)); value != nil {
		v1alpha1.Annotate(object, v1alpha1.AnnotationAllowDataLoss, value[1])
		_, err = send(object, false)
	}
	return err
}

// apply creates or updates an instance.
func (w *world) apply(who judge.Who, file judge.File, how consenting) error {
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
	switch how {
	case whenAsked:
		return sendConsenting(object, send)
	case byID:
		v1alpha1.Annotate(object, v1alpha1.AnnotationAllowDataLoss, idsOfData)
	}
	_, err := send(object, false)
	return err
}

// endNamespace deletes all instances as kcp does when it empties their namespace. The namespace itself stays, so that the history can go on.
func (w *world) endNamespace() error {
	w.isNamespaceEnding = true
	defer func() { w.isNamespaceEnding = false }()
	for _, served := range w.offer.served {
		kcp := w.client(served.Kind.GVR().Resource)
		if _, err := kcp.storage.DeleteCollection(kcp.ctx, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{}, nil); err != nil {
			return err
		}
	}
	return nil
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
