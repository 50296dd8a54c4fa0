package events_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/poll"
)

var server *planetest.Server

func TestMain(m *testing.M) {
	os.Exit(planetest.Run(func(started *planetest.Server) int {
		server = started
		return m.Run()
	}))
}

// workspaces are all the same API server.
type workspaces struct{}

func (workspaces) Config(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (*rest.Config, error) {
	return server.Admin, nil
}

// refusing are consumers who accept no claim.
type refusing logicalcluster.Name

func (r refusing) Unaccepted(_ v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) ([]v1alpha1.PermissionClaim, bool) {
	if consumer == logicalcluster.Name(r) {
		return claims, true
	}
	return nil, true
}

func object(uid string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.org/v1", "kind": "Widget", "metadata": map[string]any{"name": "one", "namespace": "default", "uid": uid},
	}}
}

func TestSameEventsAreCountedWhereTheClaimIsAccepted(t *testing.T) {
	client, err := kubernetes.NewForConfig(server.Admin)
	if err != nil {
		t.Fatal(err)
	}
	recorder := events.New(workspaces{}, refusing("refuses"))
	go recorder.Run(t.Context())
	happened := events.Event{Warning: true, Reason: "ChildFailed", Message: "no"}
	const times = 3
	for range times {
		recorder.Record(events.Place{Target: v1alpha1.TargetConsumer, Consumer: "refuses"}, object("unseen"), happened)
		recorder.Record(events.Place{Target: v1alpha1.TargetConsumer, Consumer: "accepts"}, object("seen"), happened)
	}
	var found []corev1.Event
	const patience = 30 * time.Second
	err = poll.Within(patience).Until(t.Context(), func() error {
		list, err := client.CoreV1().Events("default").List(t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=one"})
		if err != nil {
			return err
		}
		found = list.Items
		return poll.Want(len(found) > 0 && found[0].Count == times, "the count differs")
	})
	if err != nil || len(found) != 1 || found[0].InvolvedObject.UID != "seen" || found[0].Type != corev1.EventTypeWarning {
		t.Errorf("%v: events %+v, want one that has happened %d times", err, found, times)
	}
}

func TestEachRequestIsCounted(t *testing.T) {
	client, err := kubernetes.NewForConfig(server.Admin)
	if err != nil {
		t.Fatal(err)
	}
	recorder := events.New(workspaces{}, refusing(""))
	go recorder.Run(t.Context())
	about := object("requested")
	about.SetName("two")
	const times = 30 // client-go drops all after 25
	for range times {
		recorder.Record(events.Place{Target: v1alpha1.TargetConsumer, Consumer: "accepts"}, about, events.Event{Reason: "SessionOpened", Requested: true})
	}
	poll.Within(time.Minute).Holds(t, "the event has counted all", func() bool {
		list, err := client.CoreV1().Events("default").List(t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=two"})
		return err == nil && len(list.Items) == 1 && list.Items[0].Count == times
	})
}
