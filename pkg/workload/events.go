package workload

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// eventsTimeout keeps a namespace with very many events from using up a check.
const eventsTimeout = 5 * time.Second

var eventResource = corev1.SchemeGroupVersion.WithResource("events")

// eventsOf returns those of a finding's Pod and container, the newest first. Events only add to a cause, so there are none if they
// can't be read.
func eventsOf(ctx context.Context, at Reader, namespace string, f finding) []corev1.Event {
	return slices.DeleteFunc(eventsWith(ctx, at, namespace, fields.OneTermEqualSelector("involvedObject.uid", string(f.pod))), func(event corev1.Event) bool {
		return event.InvolvedObject.UID != f.pod || !slices.Contains([]string{"", f.container}, event.InvolvedObject.FieldPath)
	})
}

// eventsWith is like eventsOf, for any selector.
func eventsWith(ctx context.Context, at Reader, namespace string, selector fields.Selector) (events []corev1.Event) {
	ctx, cancel := context.WithTimeout(ctx, eventsTimeout)
	defer cancel()
	selected := scope{namespace: namespace, selector: labels.Everything(), fields: selector.String()}
	err := selected.each(ctx, at, eventResource, func(object *unstructured.Unstructured) error {
		var event corev1.Event
		err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &event)
		events = append(events, event)
		return err
	})
	if err != nil {
		return nil
	}
	slices.SortStableFunc(events, func(a, b corev1.Event) int {
		return cmp.Or(timeOf(b).Compare(timeOf(a)), cmp.Compare(setupStepOf(b), setupStepOf(a))) // times are whole seconds
	})
	return events
}

// timeOf is when the event last occurred, in the fields of either API for events.
func timeOf(event corev1.Event) time.Time {
	if event.Series != nil {
		return event.Series.LastObservedTime.Time
	}
	return latest(event.LastTimestamp.Time, event.EventTime.Time)
}

// isDuring is false for an event of an earlier stage.
func (f finding) isDuring(event corev1.Event) bool {
	return !timeOf(event).Before(f.since) && event.Reason != "FailedScheduling"
}

// withLastWarning prefers the container's warning, since some about a Pod are harmless and repeat forever.
func withLastWarning(f finding, events []corev1.Event) Cause {
	for _, path := range []string{f.container, ""} {
		for _, event := range events {
			if event.Type == corev1.EventTypeWarning && event.InvolvedObject.FieldPath == path && f.isDuring(event) {
				f.Said, f.hasEvent = event.Message, true
				return f.Cause
			}
		}
	}
	return f.Cause
}

// setupStep is something that a node does before it starts a container.
type setupStep struct {
	events       []string
	reason, hint string
}

// setupSteps are in the kubelet's order.
var setupSteps = []setupStep{
	{[]string{"FailedAttachVolume", "FailedMount", "FailedMapVolume"}, v1alpha1.ReasonContainerNotCreated, "a volume can't be mounted"},
	{[]string{"NetworkNotReady", "FailedCreatePodContainer", "FailedCreatePodSandBox"}, v1alpha1.ReasonContainerNotCreated, "its sandbox can't be created"},
	{[]string{"Pulling"}, v1alpha1.ReasonPodWaiting, "an image is being pulled"},
}

func setupStepOf(event corev1.Event) int {
	return slices.IndexFunc(setupSteps, func(step setupStep) bool { return slices.Contains(step.events, event.Reason) })
}

// withSetupStep names the step that the node has last reported.
func withSetupStep(f finding, events []corev1.Event) Cause {
	for _, event := range events {
		if i := setupStepOf(event); i >= 0 && f.isDuring(event) {
			f.Summary += " (" + setupSteps[i].hint + ")"
			f.Reason, f.Said, f.hasEvent = setupSteps[i].reason, event.Message, true
			return f.Cause
		}
	}
	return withLastWarning(f, events)
}

// withFailedProbe tells a container that the kubelet has stopped from one that has crashed.
func withFailedProbe(f finding, events []corev1.Event) Cause {
	if len(events) == 0 && f.suspectedProbes != "" {
		f.Summary = "a container is restarted, probably by its " + f.suspectedProbes + " probe"
	}
	stop := slices.IndexFunc(events, func(event corev1.Event) bool {
		// A kubelet drops most events of a long loop, so an earlier run counts if the last one looks the same.
		isCurrent := f.isDuring(event) || f.suspectedProbes != ""
		return event.Reason == "Killing" && probeIn(event.Message) != "" && isCurrent
	})
	if stop < 0 {
		return f.Cause
	}
	probe := probeIn(events[stop].Message)
	f.Summary, f.hasEvent = "a container fails its "+probe+" probe", true
	if i := slices.IndexFunc(events, func(event corev1.Event) bool { return event.Reason == "Unhealthy" && probeIn(event.Message) == probe }); i >= 0 {
		f.Said = events[i].Message
	}
	return f.Cause
}

// probeIn is empty unless the kubelet's message is about a probe that restarts containers.
func probeIn(message string) string {
	for _, probe := range []string{"liveness", "startup"} {
		if strings.Contains(strings.ToLower(message), probe+" probe") {
			return probe
		}
	}
	return ""
}
