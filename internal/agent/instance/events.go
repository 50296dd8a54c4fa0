package instance

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	// EventSource is the component of krop's events.
	EventSource = "krop"
	// eventLifetime is how long an API server keeps an event by default. An older one may have had a copy that has expired.
	eventLifetime = time.Hour
)

// RemoteEvent names an event in the workspace.
type RemoteEvent struct {
	Key
	// IsPast says that it was there before the watch began.
	IsPast bool
}

// CopyEvent gives a local instance an event of its remote one. The copy has the same name, so a second call writes nothing unless the
// event has happened again. The error is a NotFound if the event or one of the instances is gone.
func (k *Kind) CopyEvent(ctx context.Context, from RemoteEvent) error {
	event, err := readEvent(ctx, k.Workspace, from.Key)
	if err != nil {
		return err
	}
	local, err := k.localOf(ctx, event.InvolvedObject)
	if err != nil || local == nil {
		return err
	}
	if last := event.LastTimestamp.Time; from.IsPast && (time.Since(last) > eventLifetime || last.Before(local.GetCreationTimestamp().Time)) {
		return nil
	}
	wanted := eventAbout(local, event.Name, event.Message)
	wanted.Type, wanted.Reason, wanted.Count = event.Type, event.Reason, event.Count
	wanted.FirstTimestamp, wanted.LastTimestamp = event.FirstTimestamp, event.LastTimestamp
	copied, err := readEvent(ctx, k.Objects, Key{Namespace: wanted.Namespace, Name: wanted.Name})
	if apierrors.IsNotFound(err) {
		return k.createEvent(ctx, wanted)
	}
	if err != nil || copied.Source != wanted.Source || copied.Count >= wanted.Count {
		return err
	}
	body, err := json.Marshal(wanted)
	if err == nil {
		_, err = k.Objects.Resource(api.Events).Namespace(wanted.Namespace).Patch(ctx, wanted.Name, types.MergePatchType, body, metav1.PatchOptions{})
	}
	return err
}

// localOf returns nil unless a synced instance of the cluster owns the remote one. Another's events are never shown.
func (k *Kind) localOf(ctx context.Context, remote corev1.ObjectReference) (*unstructured.Unstructured, error) {
	key, isMapped := k.Mapper.ToCluster(k.Resource.GroupResource(), Key{Namespace: remote.Namespace, Name: remote.Name})
	if _, unbound := k.bindingFor(key.Namespace); unbound != nil || !isMapped || remote.GroupVersionKind().Group != k.Resource.Group {
		return nil, nil
	}
	local, err := k.Objects.Resource(k.Resource).Namespace(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	p := k.newPass(local, ignore)
	if err := p.readRemote(ctx); err != nil || !p.ownsRemote() || p.remote.GetUID() != remote.UID {
		return nil, err
	}
	return local, nil
}

// RecordWarning makes an event of a warning that a write to the workspace has got, once for each generation of the local instance.
func (k *Kind) RecordWarning(ctx context.Context, local *unstructured.Unstructured, text string) error {
	name := api.Name + "." + Hash(fmt.Sprintln(local.GetUID(), local.GetGeneration(), text))
	event := eventAbout(local, name, text)
	event.Type, event.Reason, event.Count = corev1.EventTypeWarning, string(api.ReasonAcceptedWithWarning), 1
	event.FirstTimestamp, event.LastTimestamp = metav1.Now(), metav1.Now()
	return k.createEvent(ctx, event)
}

func eventAbout(local *unstructured.Unstructured, name, message string) *corev1.Event {
	return &corev1.Event{
		TypeMeta:   metav1.TypeMeta{APIVersion: api.Events.Version, Kind: "Event"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: cmp.Or(local.GetNamespace(), metav1.NamespaceDefault)},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: local.GetAPIVersion(), Kind: local.GetKind(), Namespace: local.GetNamespace(), Name: local.GetName(), UID: local.GetUID(),
		},
		Message: engine.Truncated(message), Source: corev1.EventSource{Component: EventSource}, ReportingController: EventSource,
	}
}

func readEvent(ctx context.Context, from dynamic.Interface, key Key) (*corev1.Event, error) {
	object, err := from.Resource(api.Events).Namespace(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return v1alpha1.Decode[corev1.Event](object)
}

func (k *Kind) createEvent(ctx context.Context, event *corev1.Event) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(event)
	if err != nil {
		return err
	}
	_, err = k.Objects.Resource(api.Events).Namespace(event.Namespace).Create(ctx, &unstructured.Unstructured{Object: fields}, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}
