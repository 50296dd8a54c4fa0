package server

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/controllers/kindwatch"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

// followKinds creates the watcher for changes of kinds. The kinds of a workspace come from CustomResourceDefinitions and
// APIBindings, those of a host from CustomResourceDefinitions. Kinds of aggregated API servers are not watched: the resync
// notices their changes.
func followKinds(planes *plane.Set) *kindwatch.Watcher {
	return kindwatch.New(func(host v1alpha1.HostKey) kindwatch.Sources { return planes.On(host) }, map[v1alpha1.Target][]schema.GroupVersionResource{
		v1alpha1.TargetProvider: {kindwatch.CustomResourceDefinitions, kcp.Bound()},
		v1alpha1.TargetHost:     {kindwatch.CustomResourceDefinitions},
	})
}
