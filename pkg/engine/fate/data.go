package fate

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Data says whether a child holds data, and how krop knows. A missing or unknown mark counts as data.
type Data struct {
	Mark  v1alpha1.DataMark
	Basis v1alpha1.DataBasis
}

var (
	detected = Data{v1alpha1.DataHeld, v1alpha1.DataDetected}
	presumed = Data{v1alpha1.DataHeld, v1alpha1.DataPresumed}
)

// IsOpen says whether the object or its instance can still show data that the blueprint doesn't.
func (d Data) IsOpen() bool { return d.Basis == v1alpha1.DataDetected && d.Mark != v1alpha1.DataHeld }

// atLeast returns the one with more data, and d if they have the same.
func (d Data) atLeast(other Data) Data {
	if Most(d.Mark, other.Mark) == Most(d.Mark) {
		return d
	}
	return other
}

// Most is the mark of something that contains all of these.
func Most(marks ...v1alpha1.DataMark) v1alpha1.DataMark {
	most := v1alpha1.DataNone
	for _, mark := range marks {
		switch mark {
		case v1alpha1.DataNone:
		case v1alpha1.DataAssumed:
			most = mark
		default:
			return v1alpha1.DataHeld
		}
	}
	return most
}

// Resource is what a revision says about the children of one of its resources.
type Resource struct {
	schema.GroupResource
	// HoldsData is nil if the author has not said it.
	HoldsData *bool
	Policy    v1alpha1.DeletionPolicy
	// Stateful says that the kind's definition, or the table of known kinds, shows data.
	Stateful bool
	// Exported says that the kind comes from an APIExport. Its objects may be instances with volumes of their own.
	Exported bool
	// Stateless says that the table of known kinds denies data.
	Stateless bool
	// Replaceable says that the author lets krop delete a child to update it.
	Replaceable bool
}

// Data is what is known without an instance.
func (r Resource) Data() Data {
	switch {
	case !hasBasis(r.GroupResource):
		return Data{Mark: r.mark()}
	case r.HoldsData != nil:
		return Data{r.mark(), v1alpha1.DataDeclared}
	default:
		return Data{r.mark(), v1alpha1.DataDetected}
	}
}

func (r Resource) mark() v1alpha1.DataMark {
	switch {
	case r.HoldsData != nil && !*r.HoldsData:
		return v1alpha1.DataNone
	case r.HoldsData != nil, r.Stateful, slices.Contains(volumes, r.GroupResource), IsContainer(r.GroupResource):
		return v1alpha1.DataHeld
	case r.Exported, r.IsUnknown():
		return v1alpha1.DataAssumed
	default:
		return v1alpha1.DataNone
	}
}

// IsUnknown says whether the children are custom resources of which nobody has said anything. krop assumes data, so that no edit drops one
// without a consent. Otherwise they are like children without data.
func (r Resource) IsUnknown() bool {
	isAnswered := r.HoldsData != nil || r.Stateful || r.Stateless || r.Exported || r.Replaceable
	return IsCustom(r.Group) && !IsContainer(r.GroupResource) && !isAnswered
}

// data is what a child shows by itself, without its instance and its siblings.
func (c Child) data() Data {
	var found Data
	if c.Planned {
		found = c.Resource.Data()
	} else {
		found = c.mostRecorded()
	}
	// A controller may remove its finalizer, so the row remembers it.
	hadFinalizer := c.Recorded.Data == detected
	lacksSign := found.IsOpen() || found == presumed
	if lacksSign && (hadFinalizer || hasControllersFinalizer(c.Live)) {
		return detected
	}
	return found
}

// mostRecorded is the most that the row, the revision or the object says. Each may be older than the others.
func (c Child) mostRecorded() Data {
	found := c.Recorded.Data
	// Without a basis, the mark is from a release that looked for no signs. Only the revision can confirm its "no data".
	isUnchecked := found.Basis == "" && hasBasis(c.Key.GroupResource) && Most(found.Mark) != v1alpha1.DataHeld
	switch {
	case isUnchecked && c.Resource != nil:
		found = c.Resource.Data().atLeast(found)
	case isUnchecked && found.Mark == v1alpha1.DataNone:
		found.Mark = v1alpha1.DataHeld
	case c.Resource != nil:
		found = found.atLeast(c.Resource.Data())
	}
	// The mark on a container also stands for the children in it, which may be gone.
	if marked := Marked(c.Live).Data; marked.Mark != "" && !IsContainer(c.Key.GroupResource) {
		return found.atLeast(marked)
	}
	return found
}

// hasControllersFinalizer says whether a controller has something to clean up when the object goes. live may be nil.
func hasControllersFinalizer(live *unstructured.Unstructured) bool {
	return live != nil && slices.ContainsFunc(live.GetFinalizers(), func(name string) bool {
		return !strings.HasPrefix(name, v1alpha1.Prefix) && name != metav1.FinalizerDeleteDependents && name != metav1.FinalizerOrphanDependents
	})
}
