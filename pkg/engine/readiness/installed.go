package readiness

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Installed is what is known of the objects that a release has made.
type Installed struct {
	// Workloads have no template for Pods.
	Workloads []*unstructured.Unstructured
	// Unchecked says why krop does not look at them, in words for consumers; usually empty.
	Unchecked string
	// IsUnread says that they can't be read now.
	IsUnread bool
}

// report is that of a release whose own status says that it is ready.
func (i *Installed) report(own Report) Report {
	switch {
	case i == nil:
		return own
	case i.IsUnread:
		return Report{Summary: "its workloads can't be read now"}
	case i.Unchecked != "":
		return Report{Level: Unchecked, Summary: i.Unchecked}
	}
	for _, workload := range i.Unready() {
		report := Of(Input{Object: workload})
		report.Summary = strings.TrimSuffix("its "+workload.GetKind()+" "+workload.GetName()+": "+report.Summary, ": ")
		if own.CountsAsReady() || report.Level > own.Level {
			own = report
		}
	}
	return own
}

// Unready returns the workloads that would keep an instance from being ready if they were its children.
func (i *Installed) Unready() (unready []*unstructured.Unstructured) {
	for _, workload := range i.Workloads {
		if !Of(Input{Object: workload}).CountsAsReady() {
			unready = append(unready, workload)
		}
	}
	return unready
}
