package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// cluster is a host in memory, for a clock that tests control and for states that no controller leaves. test/offerings has a real one.
type cluster struct {
	plane.Plane
	t *testing.T

	mutex   sync.Mutex
	objects []*unstructured.Unstructured
	err     error
	calls   int
	// denied is a resource that krop may not list.
	denied string
}

func (c *cluster) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return c, nil
}

func (c *cluster) List(_ context.Context, gvr schema.GroupVersionResource, _ string, options plane.ListOptions) ([]*unstructured.Unstructured, error) {
	objects, err := c.ofResource(gvr)
	return options.Deliver(objects), err // a visitor may list again
}

func (c *cluster) ofResource(gvr schema.GroupVersionResource) ([]*unstructured.Unstructured, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.calls++
	if c.err != nil {
		return nil, c.err
	}
	if gvr.Resource == c.denied {
		return nil, apierrors.NewForbidden(gvr.GroupResource(), "", errors.New("no"))
	}
	isOther := func(o *unstructured.Unstructured) bool { return strings.ToLower(o.GetKind())+"s" != gvr.Resource }
	return slices.DeleteFunc(slices.Clone(c.objects), isOther), nil
}

func (c *cluster) Get(_ context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	return c.objects[slices.IndexFunc(c.objects, func(o *unstructured.Unstructured) bool { return o.GetName() == object.Name })], nil
}

func (c *cluster) fail(err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.err = err
}

func (c *cluster) takeCalls() (calls int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	calls, c.calls = c.calls, 0
	return calls
}

var apiVersions = map[string]string{
	"Pod": "v1", "ConfigMap": "v1", "Deployment": "apps/v1", "ReplicaSet": "apps/v1", "StatefulSet": "apps/v1", "Job": "batch/v1",
	"CronJob": "batch/v1", "Server": "example.org/v1", "PodSet": "example.org/v1", "Typo": "example.org/..",
}

// put adds or replaces an object. All have the same labels. The owner may be nil.
func (c *cluster) put(kind, name string, owner *unstructured.Unstructured, status string) *unstructured.Unstructured {
	object := parse(c.t, fmt.Sprintf(`{apiVersion: %s, kind: %s, metadata: {namespace: shared, name: %s, uid: %[3]s, labels: {app: a}},
		spec: {selector: {matchLabels: {app: a}}}, status: {%s}}`, apiVersions[kind], kind, name, status))
	if owner != nil {
		object.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(owner, owner.GroupVersionKind())})
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.objects = append(slices.DeleteFunc(c.objects, func(o *unstructured.Unstructured) bool { return o.GetName() == name }), object)
	return object
}

func (c *cluster) OnHost(v1alpha1.HostKey) plane.Planes { return c }

func parse(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), object); err != nil {
		t.Fatal(err)
	}
	return object
}

func TestOnlyControlledPodsCount(t *testing.T) {
	c := &cluster{t: t}
	server := c.put("Server", "server", nil, "")
	web := c.put("Deployment", "web", server, "")
	set := c.put("ReplicaSet", "set", web, "")
	c.put("Pod", "of-web", set, "")
	c.put("Pod", "of-set", c.put("PodSet", "custom", server, ""), "")
	c.put("Pod", "direct", server, "")

	alone := c.put("Pod", "alone", nil, "")
	namesake := web.DeepCopy()
	namesake.SetUID("earlier")
	c.put("Pod", "of-namesake", c.put("ReplicaSet", "left", namesake, ""), "")
	c.put("Pod", "only-owned", nil, "").SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "set", UID: set.GetUID()}})
	c.put("Pod", "in-circle", c.put("Job", "circle", c.put("Job", "circle", nil, ""), ""), "")
	c.put("Pod", "of-typo", c.put("Typo", "typo", server, ""), "")

	for child, want := range map[*unstructured.Unstructured][]string{
		server: {"direct", "of-set", "of-web"}, web: {"of-web"}, alone: {"alone"}, c.put("ConfigMap", "settings", nil, ""): nil,
	} {
		pods, err := Pods(t.Context(), c, child)
		var got []string
		for _, pod := range pods {
			got = append(got, pod.Name)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %v, %v; want %v", child.GetName(), got, err, want)
		}
	}
}

func TestAListIsBounded(t *testing.T) {
	c := &cluster{t: t}
	server := c.put("Server", "server", nil, "")
	c.put("Pod", "large", server, "").SetAnnotations(map[string]string{"a": strings.Repeat("a", 1<<20)})
	c.objects = slices.Repeat(c.objects, maxListedBytes>>20)
	if _, err := Pods(t.Context(), c, server); !errors.Is(err, errTooMany) {
		t.Errorf("got %v", err)
	}
}

func TestOwnersDecideWhatAFailureMeans(t *testing.T) {
	c := &cluster{t: t}
	corrected := c.put("Deployment", "corrected", nil, "")
	corrected.SetAnnotations(map[string]string{deploymentRevision: "2"})
	c.put("Pod", "old", c.put("ReplicaSet", "first", corrected, ""), crashed)
	retried := c.put("Server", "retried", nil, "")
	c.put("Pod", "first-try", c.put("Job", "setup", retried, `completionTime: "2026-01-02T03:04:05Z"`), crashed)
	stuck := c.put("StatefulSet", "stuck", nil, "updateRevision: second")
	c.put("Pod", "stuck-0", stuck, crashed)
	full := c.put("Deployment", "full", nil, `conditions: [{type: ReplicaFailure, status: "True", reason: FailedCreate, message: "exceeded quota: private"}]`)

	for object, want := range map[*unstructured.Unstructured]string{
		corrected: "", retried: "", full: "the host rejects a Pod (a quota is used up)",
		stuck: "a container crashes with an earlier spec (if that stays, the provider has to delete the Pod stuck-0)",
	} {
		if got := c.diagnose(object); got.Summary != want {
			t.Errorf("%s: got %+v, want %q", object.GetName(), got, want)
		}
	}
}
