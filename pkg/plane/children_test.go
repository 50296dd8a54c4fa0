package plane_test

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestListChildrenHasTheMetadataOfABlueprintsChildren(t *testing.T) {
	set, proxy, ns := workspaces(t)
	for _, object := range []struct{ name, blueprint, provider string }{
		{"own", ns, export.Cluster.String()}, {"of-a-namesake", ns, "another"}, {"others", "another", export.Cluster.String()},
	} {
		made := child(ns, object.name, object.blueprint, "uid")
		labels := made.GetLabels()
		labels[v1alpha1.LabelProviderCluster] = object.provider
		made.SetLabels(labels)
		if _, err := planeFor(t, set, v1alpha1.TargetHost).Create(t.Context(), configMaps, made, write); err != nil {
			t.Fatal(err)
		}
	}
	list := func(target v1alpha1.Target) (names []string, err error) {
		err = set.ListChildren(t.Context(), target, export, ns, configMaps, func(object metav1.Object) {
			if _, isMetadata := object.(*metav1.PartialObjectMetadata); !isMetadata || object.GetResourceVersion() == "" {
				t.Errorf("got %v", object)
			}
			names = append(names, object.GetName())
		})
		return names, err
	}
	for target, want := range map[v1alpha1.Target][]string{ // one server stands for all planes, and only a host has several providers
		v1alpha1.TargetHost: {"own"}, v1alpha1.TargetProvider: {"of-a-namesake", "own"}, v1alpha1.TargetConsumer: {"of-a-namesake", "own"},
	} {
		if got, err := list(target); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v and %v, want %v", target, got, err, want)
		}
	}
	cut(proxy)
	if got, err := list(v1alpha1.TargetConsumer); err == nil {
		t.Errorf("got %v from a server that fails", got)
	}
}
