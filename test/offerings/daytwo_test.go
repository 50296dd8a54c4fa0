package offerings

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// slowDisk is a class and a volume of it. The test plays their resizer.
const slowDisk = `
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: daytwo}, provisioner: example.org/disks, allowVolumeExpansion: true}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: daytwo}
spec: {storageClassName: daytwo, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: disks.example.org, volumeHandle: daytwo}}
`

// No resync comes in this suite, so each step also shows that an event or a poll leads to its pass.
func TestAShopGetsThroughDayTwoAndReturnsWithItsPassword(t *testing.T) {
	t.Parallel()
	s := newScene(t, "daytwo")
	page, err := manual.Read("docs/providers/day-two.md")
	must(t, err)
	_, err = bed.Kubectl(testbed.Host).Apply(t.Context(), "---"+slowDisk)
	must(t, err)
	must(t, bed.Apply(t.Context(), testbed.Provider, strings.NewReplacer(
		"group: example.org", "group: "+s.group(), "name: shops", "name: daytwo-shops", "accessModes:", "storageClassName: daytwo\n            accessModes:",
	).Replace(page.Blocks()[0].Text)))
	must(t, bed.Bind(t.Context(), testbed.Consumer, testbed.Provider, "daytwo-shops", "--name=daytwo-shops"))
	o := s.of(testbed.Consumer, example{folder: s.name, resource: "shops"})
	orderShop := func() string {
		_, err := bed.Kubectl(o.user).Apply(t.Context(), "apiVersion: daytwo.example.org/v1alpha1\nkind: Shop\nmetadata: {namespace: daytwo, name: shop}\nspec: {}")
		must(t, err)
		namespace, _, _ := unstructured.NestedString(o.await(ready).Object, "status", "namespace")
		return namespace
	}
	namespace := orderShop()
	onHost := func(args ...string) string {
		t.Helper()
		output, err := bed.Kubectl(testbed.Host).Run(t.Context(), append(args, "-n", namespace)...)
		must(t, err)
		return output.Stdout
	}
	awaitOnHost := func(objects, path, want string) {
		t.Helper()
		eventually(t, func() error {
			if got := onHost("get", objects, "-o=jsonpath="+path); got != want {
				return fmt.Errorf("%s have %q, want %q", objects, got, want)
			}
			return nil
		})
	}
	store := func() string {
		return onHost("get", "secret/login", "pvc/data-store-0", "-o=jsonpath={..data.password} {.items[*].metadata.uid}")
	}
	before := store()

	o.patch(`{"spec": {"size": "5Gi"}}`)
	awaitOnHost("pvc/data-store-0", "{.spec.resources.requests.storage}", "5Gi")
	o.await(func(shop *unstructured.Unstructured) error {
		return testbed.ConditionIs(shop, v1alpha1.ConditionVolumesResizing, "True")
	})
	onHost("patch", "pvc/data-store-0", "--subresource=status", "--type=merge", `-p={"status": {"capacity": {"storage": "5Gi"}}}`)
	o.await(func(shop *unstructured.Unstructured) error {
		if testbed.ConditionIs(shop, v1alpha1.ConditionVolumesResizing, "True") == nil {
			return errors.New("the volumes are still growing")
		}
		return ready(shop)
	})

	const configs = `{.items[?(@.data.LOG_LEVEL)].metadata.name}`
	onHost("rollout", "pause", "deployment/web")
	o.patch(`{"spec": {"logLevel": "debug", "autoscale": true}}`)
	onHost("patch", "deployment/web", "--type=json", `-p=[{"op": "replace", "path": "/spec/template/spec/containers/0/readinessProbe", "value": {"httpGet": {"port": 80}}}]`)
	awaitOnHost("deployment/web", "{.spec.replicas} {..readinessProbe.httpGet}{..readinessProbe.tcpSocket.port}", "3 8080")
	poll.Within(patience).Contains(t, "readinessProbe.httpGet", func() string {
		return fmt.Sprint(bed.Kubectl(o.user).Run(t.Context(), "get", "events", "-n", s.name, "--field-selector=reason=EditRemoved", "-o=jsonpath={..message}"))
	})
	awaitOnHost("configmaps", configs, "web-debug web-info")
	onHost("rollout", "resume", "deployment/web")
	awaitOnHost("configmaps", configs, "web-debug")

	o.remove()
	orderShop()
	if store() != before {
		t.Error("the next order has another password or another volume")
	}
}
