package check

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/orphantext"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

// Problem is a kind of difference.
type Problem string

const (
	// Lost children are in an inventory, and not on their plane.
	Lost Problem = "Lost"
	// Replaced children have another UID than the inventory says.
	Replaced Problem = "Replaced"
	// Unowned children are in an inventory, and lack krop's labels or their owner.
	Unowned Problem = "Unowned"
	// Orphaned objects carry krop's labels, are in no inventory, and have no Orphan.
	Orphaned Problem = "Orphaned"
	// Stale statuses don't say what is.
	Stale Problem = "Stale"
	// Held instances are older than a child, as after a restore.
	Held Problem = "Held"
	// NotServed objects are stored, and missing in what krop serves, or the other way round.
	NotServed Problem = "NotServed"
	// NoBlueprint is said of instances and exports whose blueprint isn't stored.
	NoBlueprint Problem = "NoBlueprint"
	// NoBinding is said of instances whose consumer has not bound the export.
	NoBinding Problem = "NoBinding"
	// NoNamespace is said of instances whose namespace doesn't exist.
	NoNamespace Problem = "NoNamespace"
	// NoExport is said of blueprints whose export is missing, or isn't routed to krop.
	NoExport Problem = "NoExport"
	// OpenAddress is said of exports that krop serves at an address which is not only theirs.
	OpenAddress Problem = "OpenAddress"
	// MissingClaim is said of exports that don't claim what krop needs.
	MissingClaim Problem = "MissingClaim"
	// UnneededClaim is said of exports that claim what krop doesn't need.
	UnneededClaim Problem = "UnneededClaim"
	// Unreadable objects can't be decoded.
	Unreadable Problem = "Unreadable"
)

// Difference is one thing that is not as it should be. Two reports have it in common if all fields are equal.
type Difference struct {
	Problem Problem `json:"problem"`
	// Plane is where the object is: "consumer" or "provider" with a logical cluster, or "host", with cluster and name if it is a provider's.
	Plane string `json:"plane"`
	// Object is its resource, namespace and name.
	Object string `json:"object"`
	// Instance that the object belongs to, if it is a child.
	Instance string `json:"instance,omitempty"`
	// Message says what is wrong.
	Message string `json:"message"`
	// Action says what to do about it.
	Action string `json:"action"`
}

// Unchecked is what could not be compared. Nothing follows from it.
type Unchecked struct {
	What   string `json:"what"`
	Reason string `json:"reason"`
}

// Counts say how much was compared.
type Counts struct {
	Blueprints int `json:"blueprints"`
	Revisions  int `json:"revisions"`
	Exports    int `json:"exports"`
	Bindings   int `json:"bindings"`
	Instances  int `json:"instances"`
	// Children are the rows of all inventories that name an object.
	Children int `json:"children"`
	// Labelled are the objects on all planes that carry krop's labels.
	Labelled int `json:"labelled"`
}

// Report is the result of a check.
type Report struct {
	// Differences, in a stable order.
	Differences []Difference `json:"differences"`
	NotChecked  []Unchecked  `json:"notChecked,omitempty"`
	Checked     Counts       `json:"checked"`
	// SliceWarnings are no differences: they say what workspaces need for a kcp after v0.32.
	SliceWarnings []string `json:"sliceWarnings,omitempty"`
	// Orphans are what krop keeps on purpose. They are no differences.
	Orphans []v1alpha1.Orphan `json:"orphans,omitempty"`
	// UnusedNamespaces are no differences either.
	UnusedNamespaces []UnusedNamespace `json:"unusedNamespaces,omitempty"`
	// AbsentOwners are no differences: the objects are their users'.
	AbsentOwners []absentOwner `json:"absentOwners,omitempty"`
	// WideBindings are no differences: consumers decide what they grant.
	WideBindings []claimscope.WideBinding `json:"wideBindings,omitempty"`
	// MissingGrants are no differences: krop keeps these children, but would not create them again.
	MissingGrants []missingGrant `json:"missingGrants,omitempty"`
	// WideSelectors are no differences: they may need none of the objects that they do not find.
	WideSelectors []wideSelector `json:"wideSelectors,omitempty"`
	// Leaks are no differences: only their providers can repair them.
	Leaks []leak `json:"leaks,omitempty"`
	// ClosedNamespaces are no differences: the administrator may want no new instance there.
	ClosedNamespaces []closedNamespace `json:"closedNamespaces,omitempty"`
	// BorrowedChildren are no differences: their instances keep them.
	BorrowedChildren []borrowedChild `json:"borrowed,omitempty"`
	// Unfit are no differences: their users have to act.
	Unfit []unfitInstance `json:"stopBeingReady,omitempty"`
}

// drop removes the differences of one object.
func (r *Report) drop(plane, object string) {
	r.Differences = slices.DeleteFunc(r.Differences, func(d Difference) bool { return d.Plane == plane && d.Object == object })
}

func (r *Report) sort() {
	slices.SortFunc(r.Differences, func(a, b Difference) int {
		return cmp.Or(cmp.Compare(a.Plane, b.Plane), cmp.Compare(a.Object, b.Object), cmp.Compare(a.Problem, b.Problem), cmp.Compare(a.Message, b.Message))
	})
	r.Differences = slices.Compact(r.Differences)
	slices.SortFunc(r.NotChecked, func(a, b Unchecked) int {
		return cmp.Or(cmp.Compare(a.What, b.What), cmp.Compare(a.Reason, b.Reason))
	})
	r.NotChecked = slices.Compact(r.NotChecked)
	slices.Sort(r.SliceWarnings)
	r.AbsentOwners = sortedOwners(r.AbsentOwners)
	r.WideBindings = claimscope.SortedBindings(r.WideBindings)
	slices.SortFunc(r.MissingGrants, func(a, b missingGrant) int { return cmp.Compare(a.String(), b.String()) })
	orphantext.Sort(r.Orphans)
}

// tablePadding is the blanks between two columns, as kubectl has them.
const tablePadding = 3

// String is the report for people: a line for each difference and each orphan, then what was not checked, then what was.
func (r *Report) String() string {
	var out strings.Builder
	if len(r.Differences) > 0 {
		table := tabwriter.NewWriter(&out, 0, 0, tablePadding, ' ', 0)
		printRow(table, "PROBLEM", "PLANE", "OBJECT", "INSTANCE", "MESSAGE", "ACTION")
		for _, d := range r.Differences {
			printRow(table, string(d.Problem), d.Plane, d.Object, cmp.Or(d.Instance, "-"), d.Message, d.Action)
		}
		_ = table.Flush() // a Builder never fails
	}
	if len(r.Orphans) > 0 {
		fmt.Fprintf(&out, "krop keeps %s; see krop orphans --help:\n", v1alpha1.Count(len(r.Orphans), "orphan"))
		_ = orphantext.Table{Now: time.Now(), Providers: true}.Write(&out, r.Orphans)
	}
	for _, warning := range r.SliceWarnings {
		fmt.Fprintln(&out, "warning:", warning)
	}
	for _, unused := range r.UnusedNamespaces {
		fmt.Fprintf(&out, "unused: namespace %q on %s has no children: delete it if it holds no data that was kept\n", unused.Name, unused.Plane)
	}
	for _, absent := range r.AbsentOwners {
		fmt.Fprintf(&out, "absent owner: %s\n", absent)
	}
	for _, wide := range r.WideBindings {
		fmt.Fprintln(&out, wide)
	}
	for _, missing := range r.MissingGrants {
		fmt.Fprintln(&out, missing)
	}
	for _, wide := range r.WideSelectors {
		fmt.Fprintln(&out, wide)
	}
	for _, each := range r.Leaks {
		fmt.Fprintln(&out, quote.Printable(each.String()))
	}
	for _, closed := range r.ClosedNamespaces {
		fmt.Fprintln(&out, quote.Printable(closed.String()))
	}
	for _, child := range r.BorrowedChildren {
		fmt.Fprintln(&out, quote.Printable(child.String()))
	}
	for _, unfit := range r.Unfit {
		fmt.Fprintln(&out, quote.Printable(unfit.String()))
	}
	for _, u := range r.NotChecked {
		fmt.Fprintf(&out, "not checked: %s: %s\n", u.What, u.Reason)
	}
	c := r.Checked
	fmt.Fprintf(&out, "%s. Checked: blueprints %d, revisions %d, exports %d, bindings %d, instances %d, children in inventories %d, objects with krop's labels %d\n",
		v1alpha1.Count(len(r.Differences), "difference"), c.Blueprints, c.Revisions, c.Exports, c.Bindings, c.Instances, c.Children, c.Labelled)
	return out.String()
}

func printRow(table io.Writer, cells ...string) {
	_, _ = fmt.Fprintln(table, strings.Join(cells, "\t"))
}
