package upgrade

import (
	"fmt"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// TestLongAnUpgradeReachesWhatIsPaused: the baseline has a protected Project that is paused, and a protected Disk whose blueprint is.
// Their children get marks and outlive the bindings, and the paused blueprint no longer needs its earlier endpoint slice.
func TestLongAnUpgradeReachesWhatIsPaused(t *testing.T) {
	t.Parallel()
	older := replaceable(t, baseline)
	bed := start(t, testbed.Options{Checkout: older, HostInKCP: true})
	s := shell{t: t, bed: bed}
	fill(t, bed)
	s.run(testbed.Consumer, `
		kubectl annotate project/shop disk/archive krop.opendefense.cloud/deletion-protection=true
		kubectl annotate project/shop krop.opendefense.cloud/paused=true`)
	s.run(testbed.Provider, "kubectl annotate rgd/disks krop.opendefense.cloud/paused=true")
	must(t, bed.Krop.Stop())
	s.run(testbed.Consumer, `kubectl patch configmap shop-settings archive --patch='{"data":{"registry":"edited","record":"edited"}}'`)
	before := children(t, bed)

	replace(t, older, checkout)
	must(t, bed.Krop.Start(t.Context()))
	setUpAgain(t, bed)
	eventually(t, func() error { return unmarked(children(t, bed)) })
	s.await(testbed.Consumer, "kubectl get configmap/shop-settings configmap/archive serviceaccount/shop-deployer -o jsonpath='<{.items[*].metadata.ownerReferences[*].name}>'", "<>")

	s.await(testbed.Provider, "kubectl get apiexport/disks.example.org -o jsonpath='{.spec.resources[0].storage.virtual.reference.kind}'", "CachedResourceEndpointSlice")
	s.run(testbed.Provider, `
		kubectl delete cachedresource krop-endpoints --ignore-not-found
		kubectl delete crd blueprintendpointslices.endpoints.krop.opendefense.cloud`)
	kubectl(t, bed, testbed.Consumer, "get", "disk/archive")

	s.run(testbed.Consumer, "kubectl delete apibinding projects disks")
	bind(t, bed, testbed.Consumer, "projects")
	bind(t, bed, testbed.Consumer, "disks")
	kubectl(t, bed, testbed.Consumer, "get", "project/shop", "disk/archive")
	after := children(t, bed)
	for name, was := range before {
		if is := after[name]; is == nil || is.GetUID() != was.GetUID() || fmt.Sprint(is.Object["data"]) != fmt.Sprint(was.Object["data"]) {
			t.Errorf("%s was %v, and is %v", name, was, is)
		}
	}
}
