package offerings

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	lacksMemory   = "a Pod is unschedulable (not enough memory)"
	schedulerSays = "Insufficient memory"
	fittingMemory = `{"spec": {"memory": "2Gi"}}`
)

// createTooLarge asks for more memory than a node has.
func (o order) createTooLarge(kind string) {
	o.Helper()
	manifest := o.read(cache, "shop.yaml", "rotation: initial", "memory: 2Ti", "kind: Cache", "kind: "+kind)
	_, err := o.instances().Patch(o.Context(), instanceName, types.ApplyYAMLPatchType, []byte(manifest), metav1.PatchOptions{FieldManager: "test"})
	must(o.T, err)
}

// awaitCause returns the row with this reason, once the instance is blocked by these words.
func (o order) awaitCause(reason, words string) (found v1alpha1.ComposedResource) {
	o.Helper()
	o.await(func(instance *unstructured.Unstructured) error {
		blockedBy, _, _ := unstructured.NestedString(instance.Object, "status", v1alpha1.FieldBlockedBy)
		composition, err := engine.CompositionOf(instance)
		must(o.T, err)
		for _, found = range composition.Resources {
			if found.Reason == reason && strings.HasPrefix(blockedBy, words) {
				return nil
			}
		}
		return fmt.Errorf("want %s and %q", reason, words)
	})
	return found
}

func (o order) namespaceOnHost() string {
	o.Helper()
	secrets, err := o.core(testbed.Host).Secrets("").List(o.Context(), o.children())
	must(o.T, err)
	return secrets.Items[0].Namespace
}

// reportContainer plays the kubelet for the Pod of a cache whose container is not ready.
func (o order) reportContainer(server, state string) {
	o.Helper()
	pods := o.core(testbed.Host).Pods(o.namespaceOnHost())
	running, err := pods.List(o.Context(), metav1.ListOptions{LabelSelector: "cache=" + strings.TrimSuffix(server, "-cache"), FieldSelector: "status.phase=" + string(corev1.PodRunning)})
	must(o.T, err)
	status := `{"status": {"conditions": [{"type": "Ready", "status": "False"}], "containerStatuses": [{"name": "valkey", "ready": false, ` + state + `}]}}`
	for _, pod := range running.Items {
		_, err := pods.Patch(o.Context(), pod.Name, types.MergePatchType, []byte(status), metav1.PatchOptions{}, "status")
		must(o.T, err)
	}
}

func TestAConsumerUnderstandsAndRepairsACache(t *testing.T) {
	t.Parallel()
	s := newScene(t, "explained")
	s.offer(cache)
	o := s.of(testbed.Consumer, cache)
	o.createTooLarge("Cache")
	server := o.awaitCause(v1alpha1.ReasonUnschedulable, lacksMemory).Name
	why, err := bed.Kubectl(o.user).Run(t.Context(), "krop", "why", "-n", s.name, o.resource+"."+s.group()+"/"+instanceName)
	must(t, err)
	t.Log(why.Stdout)
	for words, want := range map[string]bool{lacksMemory: true, schedulerSays: true, "kubectl edit cache/shop": true, "Only the provider": false} {
		if strings.Contains(why.Stdout, words) != want {
			t.Errorf("krop why has %q: want %t", words, want)
		}
	}
	o.patch(fittingMemory)
	o.await(ready)

	const loops = `"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": {"exitCode": 1, "reason": %q, "message": "bad password %s"}}`
	o.reportContainer(server, fmt.Sprintf(loops, "Error", o.credential()))
	if got := o.awaitCause(v1alpha1.ReasonCrashing, "a container crashes").Message; !strings.HasSuffix(got, "exited with code 1: bad password (hidden)") {
		t.Errorf("got %q", got)
	}
	why, err = bed.Kubectl(o.user).Run(t.Context(), "krop", "why", "-n", s.name, o.resource+"."+s.group()+"/"+instanceName)
	if must(t, err); !strings.Contains(why.Stdout, "krop logs cache/shop") {
		t.Errorf("krop why does not lead to the exposed logs: %s", why.Stdout)
	}
	// From here on, the Deployment stays as it is.
	o.reportContainer(server, fmt.Sprintf(loops, "OOMKilled", ""))
	o.awaitCause(v1alpha1.ReasonOutOfMemory, "a container runs out of memory")
	o.reportContainer(server, `"state": {"running": {"startedAt": "2020-01-01T00:00:00Z"}}`)
	o.awaitCause(v1alpha1.ReasonPodWaiting, "a container does not pass its readiness probe")
}

const storeWithCache = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: inner-stores}
spec:
  schema: {group: inner.example.org, apiVersion: v1alpha1, kind: Store, spec: {memory: string}}
  resources:
  - id: cache
    target: provider
    template:
      apiVersion: inner.example.org/v1alpha1
      kind: Cache
      metadata: {namespace: default, name: store}
      spec: {memory: "${schema.spec.memory}"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: inner-caches}
rules: [{apiGroups: [inner.example.org], resources: [caches], verbs: ["*"]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: inner-caches}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: inner-caches}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}]
`

func TestACausePassesUpThroughANestedInstanceWithoutTheHostsText(t *testing.T) {
	t.Parallel()
	s := newScene(t, "inner")
	_, err := s.publish(cache)
	must(t, err)
	s.kubectl(testbed.Provider, "wait", "--for=condition=Ready", "rgd/inner-caches")
	s.kubectl(testbed.Provider, "krop", "bind", testbed.Provider.Workspace()+":caches."+s.group(), "--name=inner-caches")
	eventually(t, func() error { // until kcp serves the kind and knows the role
		_, err := bed.Kubectl(testbed.Provider).Apply(t.Context(), storeWithCache)
		return err
	})
	s.kubectl(testbed.Provider, "wait", "--for=condition=Ready", "rgd/inner-stores")
	s.kubectl(testbed.Consumer, "krop", "bind", testbed.Provider.Workspace()+":stores."+s.group(), "--name=inner-stores")

	o := s.of(testbed.Consumer, example{folder: "store", resource: "stores"})
	o.createTooLarge("Store")
	o.awaitCause(v1alpha1.ReasonUnschedulable, lacksMemory)
	if status := fmt.Sprint(o.await(exists)); strings.Contains(status, schedulerSays) {
		t.Errorf("the host is quoted: %s", status)
	}
	o.patch(fittingMemory)
	o.await(ready)
}

func TestLongAStatefulSetIsRepairedOrSaysThatItIsStuck(t *testing.T) {
	for _, policy := range []string{"Parallel", "OrderedReady"} {
		s := newScene(t, strings.ToLower(policy))
		s.offer(cache, "kind: Deployment", "kind: StatefulSet", "        selector:\n", "        podManagementPolicy: "+policy+"\n        selector:\n")
		o := s.of(testbed.Consumer, cache)
		o.createTooLarge("Cache")
		server := o.awaitCause(v1alpha1.ReasonUnschedulable, lacksMemory+", so").Name
		o.patch(fittingMemory)
		if policy == "OrderedReady" {
			o.awaitCause(v1alpha1.ReasonUnschedulable, lacksMemory+" with an earlier spec")
			s.kubectl(testbed.Host, "delete", "pod", server+"-0")
		}
		o.await(ready)
	}
}
