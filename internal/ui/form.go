package ui

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/client/servedkinds"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/engine"
)

// form is what the page needs to order or edit an instance.
type form struct {
	Kind   servedkinds.Kind `json:"kind"`
	Schema json.RawMessage  `json:"schema,omitempty"`
	Draft  draft            `json:"draft"`
	Note   string           `json:"note,omitempty"`
}

// draft is the content of a form. Of an existing instance, it can change only the spec.
type draft struct {
	metav1.GroupVersionResource
	Metadata struct {
		Name      string `json:"name,omitempty"`
		Namespace string `json:"namespace,omitempty"`
	} `json:"metadata"`
	// Spec has the provider's schema.
	Spec any `json:"spec,omitempty"`
	// Base is nil for an order.
	Base *base `json:"base,omitempty"`
	// Confirmed is outcome.Losses, once the user has agreed to them.
	Confirmed string `json:"confirmed,omitempty"`
	// consent is what the server has asked for these losses.
	consent string
}

// base identifies the spec that an edit began with. A resourceVersion would also change with the status.
type base struct {
	UID        types.UID `json:"uid"`
	Generation int64     `json:"generation"`
}

func baseOf(instance *unstructured.Unstructured) base {
	return base{UID: instance.GetUID(), Generation: instance.GetGeneration()}
}

// untilDescribed is how long a kind that was just bound may be missing from kcp's OpenAPI.
var untilDescribed = wait.Backoff{Duration: 250 * time.Millisecond, Steps: 20}

// form is for an order, unless the request names an instance.
func (s *Server) form(r *http.Request) (*form, error) {
	query, out := r.URL.Query(), &form{}
	err := retry.OnError(untilDescribed, func(err error) bool { return errors.Is(err, servedkinds.ErrNotServed) }, func() (err error) {
		out.Kind, err = s.kinds.Find(metav1.GroupVersionResource{Group: query.Get("group"), Version: query.Get("version"), Resource: query.Get("resource")})
		return err
	})
	if err != nil {
		return nil, err
	}
	out.Schema, out.Draft.GroupVersionResource = out.Kind.Spec, out.Kind.GroupVersionResource
	if out.Kind.Namespaced {
		out.Draft.Metadata.Namespace = cmp.Or(query.Get("namespace"), s.ownNamespace())
	}
	if out.Draft.Metadata.Name = query.Get("name"); out.Draft.Metadata.Name == "" {
		return out, nil
	}
	live, err := s.stored(r.Context(), out.Draft)
	if err != nil {
		return nil, err
	}
	out.Draft.Spec, out.Draft.Base, out.Note = live.Object["spec"], new(baseOf(live)), ownerNote(live)
	return out, nil
}

func (s *Server) stored(ctx context.Context, of draft) (*unstructured.Unstructured, error) {
	instances := s.reader.Objects.Resource(schema.GroupVersionResource(of.GroupVersionResource))
	return instances.Namespace(of.Metadata.Namespace).Get(ctx, of.Metadata.Name, metav1.GetOptions{})
}

// ownerNote warns of an edit that would not last.
func ownerNote(instance *unstructured.Unstructured) string {
	switch {
	case engine.Marked(instance):
		return "This instance is a child of another one. krop reverts changes to the fields that its parent sets."
	case wire.ConnectedClusterOf(instance) != "":
		return "This instance comes from a connected cluster. Change it there."
	default:
		return ""
	}
}

// manifest is the draft as a file for Git. live may be nil.
func (d draft) manifest(kind servedkinds.Kind, live *unstructured.Unstructured) *unstructured.Unstructured {
	out := &unstructured.Unstructured{}
	out.SetGroupVersionKind(schema.GroupVersionKind{Group: kind.Group, Version: kind.Version, Kind: kind.Kind})
	out.SetName(d.Metadata.Name)
	out.SetNamespace(d.Metadata.Namespace)
	if live != nil {
		out.SetLabels(authored(live.GetLabels()))
		out.SetAnnotations(authored(live.GetAnnotations()))
	}
	if d.Spec != nil {
		out.Object["spec"] = d.Spec
	}
	return out
}

// authored removes the labels or annotations that kcp and kubectl write.
func authored(values map[string]string) map[string]string {
	maps.DeleteFunc(values, func(key, _ string) bool {
		return key == corev1.LastAppliedConfigAnnotation || strings.Contains("."+key, ".kcp.io/")
	})
	if len(values) == 0 {
		return nil
	}
	return values
}

// yamlOf is empty if there are no fields.
func yamlOf(fields map[string]any) (string, error) {
	if len(fields) == 0 {
		return "", nil
	}
	text, err := yaml.Marshal(fields)
	return string(text), err
}
