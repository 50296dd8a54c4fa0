package histories

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// summary is the last move's line in a record: its answer, and the writes on the planes.
func (p *position) summary() string {
	parts := []string{"accepted"}
	if err := p.transition.answer; err != nil {
		parts[0] = "rejected " + string(apierrors.ReasonForError(err))
	}
	for _, w := range p.writes {
		if !w.key.place.isStorage() {
			parts = append(parts, w.String())
		}
	}
	if p.offer.hasNested() { // two nested instances are written in parallel, each with its children
		slices.Sort(parts[1:])
	}
	return strings.Join(parts, "; ")
}

// story tells a history with all answers, writes and rows.
func (p *position) story() string {
	var out strings.Builder
	for _, at := range p.path() {
		fmt.Fprintf(&out, "\n== %s\n", at.history)
		if err := at.transition.answer; err != nil {
			fmt.Fprintf(&out, "rejected: %v\n", err)
		}
		for line := range strings.Lines(at.transition.warnings) {
			fmt.Fprint(&out, "warning: ", line)
		}
		for i, w := range at.writes {
			fmt.Fprintf(&out, "%2d %s\n", i+1, w)
		}
		for _, in := range []place{inStore, onHost, atProvider} {
			for _, stale := range at.stale.keys(in, "") {
				fmt.Fprintf(&out, "stale in the cache: %s\n", stale)
			}
		}
		if err := at.transition.retried; err != nil {
			fmt.Fprintf(&out, "retries: %v\n", err)
		}
	}
	return out.String()
}

func (w write) String() string {
	line, object := fmt.Sprint(w.verb, " ", w.key), w.entry.object
	switch {
	case object == nil:
		return line + " gone"
	case w.key.place == inLedger:
		return fmt.Sprint(line, " ", text(object, "spec", "child", "name"), " ", text(object, "spec", "cause"), " ", text(object, "spec", "kept"))
	case w.key.place == inReservations:
		return fmt.Sprint(w.verb, " reservation ", object.Object["value"])
	case w.key.place == outside:
		return line + " of " + writerOf(object)
	case w.key.place == inStore:
		return line + describeStatus(object)
	case object.GetDeletionTimestamp() != nil:
		return line + " terminating"
	default:
		return line + describeAnnotations(object)
	}
}

func describeAnnotations(object *unstructured.Unstructured) (line string) {
	annotations := object.GetAnnotations()
	for _, name := range slices.Sorted(maps.Keys(annotations)) {
		switch short := strings.TrimPrefix(name, v1alpha1.Prefix); short {
		case "app", "planted", "instance", "consumer-cluster", "namespace-uid", "desired-hash", "renew-on": // they would only hide the others
		case "counter":
			line += " counter=" + strings.Split(annotations[name], "/")[1]
		default:
			line += " " + short + "=" + annotations[name]
		}
	}
	return line
}

func describeStatus(instance *unstructured.Unstructured) string {
	ready := readyCondition(instance)
	counter, _, _ := unstructured.NestedInt64(instance.Object, "status", "composition", "counter")
	lines := fmt.Sprintf(" counter=%d Ready=%s %s", counter, text(ready, "status"), text(ready, "message"))
	for _, row := range rowsOf(instance) {
		lines += "\n       " + text(row, "id")
		for _, field := range []string{"name", "state", "holdsData", "dataBasis", "deletionPolicy", "cause", "requestedHash", "requestedNames"} {
			if value := text(row, field); value != "" {
				lines += " " + field + "=" + value
			}
		}
	}
	return lines
}
