package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

//go:embed hostile.yaml
var hostileBlueprint string

var (
	greedies   = schema.GroupVersionResource{Group: "bench.example.org", Version: "v1", Resource: "greedies"}
	blueprint  = schema.GroupVersionResource{Group: "krop.opendefense.cloud", Version: "v1alpha1", Resource: "resourcegraphdefinitions"}
	dryRunning = metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
)

// hostile is a consumer who tries to get more than its share.
type hostile struct {
	mutex sync.Mutex
	codes map[int32]int // how often each code was the answer
}

// attempt is a dry run, so that what is accepted is composed as far as it gets, and nothing piles up.
func (h *hostile) attempt(ctx context.Context, at dynamic.ResourceInterface, object *unstructured.Unstructured) {
	_, err := at.Create(ctx, object, dryRunning)
	if ctx.Err() != nil {
		return
	}
	var code int32 = 201
	if err != nil {
		code = -1
		if status := apierrors.APIStatus(nil); errors.As(err, &status) {
			code = status.Status().Code
		}
	}
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.codes[code]++
}

// mapResources are ConfigMaps for a blueprint.
func mapResources(count int, data func(i int) string) []any {
	all := make([]any, count)
	for i := range all {
		id := fmt.Sprintf("c%d", i)
		all[i] = map[string]any{"id": id, "template": map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": id}, "data": map[string]any{"x": data(i)},
		}}
	}
	return all
}

func rivalBlueprint(name string, fields map[string]any, resources []any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": blueprint.GroupVersion().String(), "kind": "ResourceGraphDefinition", "metadata": map[string]any{"name": name},
		"spec": map[string]any{
			"schema":    map[string]any{"group": name + ".example.org", "apiVersion": "v1", "kind": "Rival", "spec": fields},
			"resources": resources,
		},
	}}
}

func texts(count int) []any {
	list := make([]any, count)
	for i := range list {
		list[i] = fmt.Sprint(i)
	}
	return list
}

func nested(levels int) any {
	value := any("x")
	for range levels {
		value = map[string]any{"a": value}
	}
	return value
}
