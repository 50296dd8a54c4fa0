package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// awaitEventOf finds an event by the UID of its object, as kubectl describe does.
func (s side) awaitEventOf(object *unstructured.Unstructured, reason api.Reason, text string) {
	s.t.Helper()
	eventually(s.t, func() error {
		found, err := s.of(events).List(s.t.Context(), metav1.ListOptions{FieldSelector: fmt.Sprintf("involvedObject.uid=%s,reason=%s", object.GetUID(), reason)})
		if err == nil && !slices.ContainsFunc(found.Items, func(e unstructured.Unstructured) bool { return strings.Contains(fmt.Sprint(e.Object["message"]), text) }) {
			err = fmt.Errorf("no event %s has %q: %v", reason, text, found.Items)
		}
		return err
	})
}

// addEventOf writes an event like krop's, for tests that have to choose its name, order or time.
func (s side) addEventOf(object *unstructured.Unstructured, name string, at time.Time) {
	s.t.Helper()
	must(s.t, s.add(events, fmt.Sprintf(`{apiVersion: v1, kind: Event, metadata: {name: %s}, source: {component: krop}, type: Normal, reason: Test,
  count: 1, lastTimestamp: %q, involvedObject: {apiVersion: %s, kind: Store, namespace: %s, name: %s, uid: %q}}`,
		name, at.Format(time.RFC3339), object.GetAPIVersion(), s.namespace, object.GetName(), object.GetUID())))
}

func TestKropsEventsReachOnlyTheirOwnInstance(t *testing.T) {
	s := shared(t, "copied-events")
	local, remote := s.ready("a", ""), s.remote.hasStore("a")
	earlier := remote.DeepCopy()
	earlier.SetUID("earlier")
	s.remote.addEventOf(earlier, "first", time.Now())
	s.remote.addEventOf(remote, "second", time.Now())
	s.local.await(events, "second", field(1, "count"), field("Normal", "type"))
	s.local.lacks(events, "first") // events are copied in their order
	must(t, s.remote.patch(events, "second", "{count: 2, message: again}"))
	s.local.await(events, "second", field(2, "count"), field("again", "message"), field(local.GetUID(), "involvedObject", "uid"))
}

func TestKropsWarningsReachTheUserAndBecomeEvents(t *testing.T) {
	s := shared(t, "copied-warnings")
	local := s.ready("a", "")
	output, err := s.local.kubectl("annotate", s.api(), "a", krop.AnnotationProtected+"=yes", krop.Prefix+"data-polcy=Retain")
	must(t, err)
	contains(t, output.Stderr, "has no effect unless", "data-polcy can't be written by users")
	s.local.awaitEventOf(local, api.ReasonAcceptedWithWarning, "has no effect unless")

	s.local.annotate("a", krop.AnnotationPaused, `"true"`)
	s.local.awaitStore("a", condition("Synced", "Unknown/Paused"))
	output, err = s.local.kubectl("delete", s.api(), "a", "--wait=false")
	must(t, err)
	contains(t, output.Stderr, "Warning", "paused")
	s.local.annotate("a", krop.AnnotationPaused, "null")
	s.local.awaitGone(s.local.stores, "a")
}

// It runs alone, since it kills the agent, and krop drops events for a while if another test has made one fail.
func TestLongARestartedAgentCatchesUpWithEvents(t *testing.T) {
	s := newScene(t, sharedAPI, "missed-events")
	local, remote := s.ready("a", ""), s.remote.hasStore("a")
	must(t, s.remote.delete(api.ConfigMaps, "a-settings"))
	s.local.awaitEventOf(local, krop.ReasonRecreated, "a-settings")

	s.remote.addEventOf(remote, "copied", time.Now())
	s.local.await(events, "copied")
	must(t, s.local.patch(events, "copied", "reason: Untouched")) // another write would undo this

	cluster.Agents[0].Kill()
	s.remote.addEventOf(remote, "expired", time.Now().Add(-2*time.Hour))
	s.remote.addEventOf(remote, "missed", time.Now())
	must(t, s.local.create("new", ""))
	_, why := s.local.kubectl("krop", "why", s.api()+"/new")
	must(t, cluster.Agents[0].Start(context.Background()))
	contains(t, why, "has no status from the agent yet")
	_, advice, _ := strings.Cut(why.Error(), "see kubectl ")
	advice, _, _ = strings.Cut(advice, "\n")
	contains(t, s.local.prints(strings.Fields(advice)...), sharedAPI)

	s.local.await(events, "missed") // the last by name
	s.local.has(events, "copied", field("Untouched", "reason"), field(1, "count"))
	s.local.lacks(events, "expired")
	s.local.awaitStore("new", isReady)
}
