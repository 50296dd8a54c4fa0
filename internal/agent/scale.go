package agent

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const scale = "scale"

// scaled returns an instance after and before a write to its subresource scale, of which a webhook gets only the Scale.
func (a *agent) scaled(ctx context.Context, resource schema.GroupVersionResource, written *unstructured.Unstructured) (after, before *unstructured.Unstructured, _ error) {
	path, err := a.replicasPath(ctx, resource)
	if err != nil {
		return nil, nil, err
	}
	replicas, _, err := unstructured.NestedInt64(written.Object, "spec", "replicas") // zero is left out
	if err != nil {
		return nil, nil, err
	}
	before, err = a.cluster.Objects.Resource(resource).Namespace(written.GetNamespace()).Get(ctx, written.GetName(), metav1.GetOptions{})
	if err != nil {
		return nil, nil, err
	}
	after = before.DeepCopy()
	return after, before, unstructured.SetNestedField(after.Object, replicas, path...)
}

func (a *agent) replicasPath(ctx context.Context, resource schema.GroupVersionResource) ([]string, error) {
	crd, err := a.installerOf(resource.GroupResource().String()).read(ctx)
	if err != nil {
		return nil, err
	}
	if crd != nil {
		for _, version := range crd.Spec.Versions {
			if served := version.Subresources; version.Name == resource.Version && served != nil && served.Scale != nil {
				return strings.Split(strings.TrimPrefix(served.Scale.SpecReplicasPath, "."), "."), nil
			}
		}
	}
	return nil, fmt.Errorf("%s can no longer be scaled", resource.GroupResource())
}
