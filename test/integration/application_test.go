package integration

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// The kinds of examples/application, and those that the host's controllers make of them.
var (
	exampleApplications = schema.GroupVersionResource{Group: "apps.example.org", Version: "v1alpha1", Resource: "applications"}
	appDeployments      = schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "deployments"}
	appJobs             = schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "jobs"}
	appPods             = schema.GroupVersionResource{Version: "v1", Resource: "pods"}
	appKinds            = []schema.GroupVersionResource{
		secrets, appDeployments, appJobs, appPods,
		{Version: "v1", Resource: "services"},
		{Group: "apps", Version: "v1", Resource: "replicasets"},
		{Group: "autoscaling", Version: "v2", Resource: "horizontalpodautoscalers"},
		{Group: "discovery.k8s.io", Version: "v1", Resource: "endpointslices"},
	}
)

// TestAReadyApplicationIsNotWrittenAgain has one application whose Job stays, and one whose Job is deleted as soon as it is done.
func TestAReadyApplicationIsNotWrittenAgain(t *testing.T) {
	alone(t)
	restart := resyncEverySecond(t)
	consumer := newApplicationConsumer(t, "quietapps")
	kept, cleaned := consumer.createsApplication("quiet-kept", 3600), consumer.createsApplication("quiet-cleaned", 0)
	kept.awaitReady(2)
	cleaned.awaitReady(2)
	eventually(t, "krop has released both Jobs, and one is cleaned up", func() error {
		return errors.Join(fieldIs(kept.child(appJobs, "migration"), nil, "metadata", "finalizers"), cleaned.hasNone(appJobs))
	})
	kept.awaitPasses(1)
	cleaned.awaitPasses(1)

	writes := slices.Concat(kept.writes(), cleaned.writes())
	deployment := kept.child(appDeployments, "deployment")
	kept.host.kubectl("scale", "deployment", deployment.GetName(), "-n", deployment.GetNamespace(), "--replicas=3")
	kept.awaitReady(3)
	versions := func() [2]string {
		return [2]string{kept.instance().GetResourceVersion(), cleaned.instance().GetResourceVersion()}
	}
	before := versions()
	kept.awaitPasses(3)
	cleaned.awaitPasses(2)
	if now := slices.Concat(kept.writes(), cleaned.writes()); !slices.Equal(now, writes) {
		t.Errorf("krop's writes were\n%q\nwhen the applications were ready, and are now\n%q", writes, now)
	}
	if now := versions(); now != before {
		t.Errorf("the instances had the resourceVersions %v, and have %v", before, now)
	}

	restart()
	must(t, settled(t.Context())) // although Endpoints and EndpointSlices have the labels of their Services
	kept.hasMigrated(1)
	cleaned.hasMigrated(1)

	consumer.patch(exampleApplications, cleaned.name, `{"spec":{"image":"example.org/shop:2"}}`)
	eventually(t, "the new image is rolled out", func() error { return cleaned.runs("example.org/shop:2") })
	cleaned.awaitReady(2)
	cleaned.hasMigrated(2)
	consumer.kubectl("delete", "applications", "--all", "--timeout=60s")
	eventually(t, "nothing is left", func() error { return errors.Join(kept.hasNone(appKinds...), cleaned.hasNone(appKinds...)) })
}

// resyncEverySecond restarts krop with that period. It has the usual one again after restart, or when the test ends.
func resyncEverySecond(t *testing.T) (restart func()) {
	t.Helper()
	var once sync.Once
	restart = func() {
		once.Do(func() {
			must(t, bed.Krop.Stop())
			must(t, bed.Krop.Start(context.Background())) // the test's own context may have ended
		})
	}
	t.Cleanup(restart)
	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context(), testbed.WithFlags("--resync=1s")))
	return restart
}

func applicationFile(name string) string {
	return filepath.Join(checkout, "examples", "application", name)
}

// newApplicationConsumer publishes and binds the example as its README does.
func newApplicationConsumer(t *testing.T, name string) actor {
	t.Helper()
	provider, consumer := theOffers(t), newUser(t, name)
	provider.offersFile(applicationFile("blueprint.yaml"), consumer.user)
	return consumer
}

// hostedApplication is an instance of the example. The names of all its objects on the host begin with its own.
type hostedApplication struct {
	t              *testing.T
	consumer, host actor
	name           string
}

func (a actor) application(name string) hostedApplication {
	return hostedApplication{t: a.t, consumer: a, host: theHost(a.t), name: name}
}

func (a actor) createsApplication(name string, keepMigrationSeconds int64) hostedApplication {
	a.t.Helper()
	text, err := os.ReadFile(applicationFile("shop.yaml"))
	must(a.t, err)
	shop := &unstructured.Unstructured{}
	must(a.t, yaml.Unmarshal(text, shop))
	shop.SetName(name)
	must(a.t, unstructured.SetNestedField(shop.Object, keepMigrationSeconds, "spec", "keepMigrationSeconds"))
	_, err = a.in(exampleApplications).Create(a.t.Context(), shop, metav1.CreateOptions{})
	must(a.t, err)
	return a.application(name)
}

func (a hostedApplication) instance() *unstructured.Unstructured {
	a.t.Helper()
	return a.consumer.get(exampleApplications, a.name)
}

func (a hostedApplication) child(resource schema.GroupVersionResource, node string) *unstructured.Unstructured {
	a.t.Helper()
	selector := fmt.Sprintf("%s=%s,%s=%s", v1alpha1.LabelInstanceUID, a.instance().GetUID(), v1alpha1.LabelNode, node)
	found, err := a.host.Resource(resource).List(a.t.Context(), metav1.ListOptions{LabelSelector: selector})
	must(a.t, err)
	if len(found.Items) != 1 {
		a.t.Fatalf("%s has %d children of node %s, want 1", a.name, len(found.Items), node)
	}
	return &found.Items[0]
}

func (a hostedApplication) isReady(replicas int64) error {
	instance := a.instance()
	return errors.Join(conditionIs(instance, "Ready", "True"), fieldIs(instance, replicas, "status", "availableReplicas"))
}

func (a hostedApplication) awaitReady(replicas int64) {
	a.t.Helper()
	eventually(a.t, a.name+" is ready", func() error { return a.isReady(replicas) })
}

// runs says what is wrong unless the Deployment has rolled out an image.
func (a hostedApplication) runs(image string) error {
	var deployment appsv1.Deployment
	must(a.t, runtime.DefaultUnstructuredConverter.FromUnstructured(a.child(appDeployments, "deployment").Object, &deployment))
	got, status := deployment.Spec.Template.Spec.Containers[0].Image, deployment.Status
	if got != image || status.ObservedGeneration != deployment.Generation || status.UpdatedReplicas != status.Replicas {
		return fmt.Errorf("generation %d of the Deployment has the image %s, want %s rolled out: %+v", deployment.Generation, got, image, status)
	}
	return nil
}

// hasNone names the application's objects of these kinds, whoever has created them.
func (a hostedApplication) hasNone(resources ...schema.GroupVersionResource) error {
	var left []error
	for _, resource := range resources {
		list, err := a.host.Resource(resource).List(a.t.Context(), metav1.ListOptions{})
		must(a.t, err)
		for _, object := range list.Items {
			if strings.HasPrefix(object.GetName(), a.name+"-") {
				left = append(left, fmt.Errorf("%s %s is there", object.GetKind(), object.GetName()))
			}
		}
	}
	return errors.Join(left...)
}

// requests are those of krop for the application's children.
func (a hostedApplication) requests() []auditv1.Event {
	all, err := bed.HostRequests()
	must(a.t, err)
	return slices.DeleteFunc(all, func(r auditv1.Event) bool {
		return r.ObjectRef == nil || !strings.HasPrefix(r.ObjectRef.Name, a.name+"-")
	})
}

// writes include dry runs, and requests that have changed nothing.
func (a hostedApplication) writes() (writes []string) {
	for _, r := range a.requests() {
		if r.Verb != "get" {
			writes = append(writes, r.Verb+" "+r.ObjectRef.Resource+"/"+r.ObjectRef.Name)
		}
	}
	return writes
}

// count is the number of requests for a kind that had this answer, without dry runs.
func (a hostedApplication) count(resource schema.GroupVersionResource, code int32) (count int) {
	for _, r := range a.requests() {
		if r.ObjectRef.Resource == resource.Resource && r.ResponseStatus.Code == code && !strings.Contains(r.RequestURI, "dryRun") {
			count++
		}
	}
	return count
}

// awaitPasses waits until the controller has begun more passes, and so has finished those before. Each reads the Deployment.
func (a hostedApplication) awaitPasses(passes int) {
	a.t.Helper()
	before := a.count(appDeployments, http.StatusOK)
	eventually(a.t, a.name+" is reconciled", func() error {
		if begun := a.count(appDeployments, http.StatusOK) - before; begun < passes {
			return fmt.Errorf("%d passes have begun", begun)
		}
		return nil
	})
}

func (a hostedApplication) hasMigrated(times int) {
	a.t.Helper()
	if got := a.count(appJobs, http.StatusCreated); got != times {
		a.t.Errorf("krop has created the Job of %s %d times, want %d: %q", a.name, got, times, a.writes())
	}
}
