// Package orphantext describes orphans in plain words, for krop orphans and krop check.
package orphantext

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/duration"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

// causes and keptBecause are the API's values in words. Values of a newer krop are shown as they are.
var (
	causes = map[v1alpha1.Cause]string{
		v1alpha1.CauseBindingDeleted:     "the consumer deleted the binding",
		v1alpha1.CauseBindingAbsent:      "the consumer has no binding",
		v1alpha1.CauseBindingOrphaned:    "the binding was deleted with --cascade=orphan",
		v1alpha1.CauseNamespaceAbsent:    "its namespace is missing",
		v1alpha1.CauseProviderAbsent:     "the provider is missing",
		v1alpha1.CauseInstanceAbsent:     "the instance that created it is missing",
		v1alpha1.CauseNotInInventory:     "its instance does not list it",
		v1alpha1.CauseRevisionChanged:    "the blueprint no longer has it",
		v1alpha1.CauseReferenceChanged:   "an object that the instance reads has changed",
		v1alpha1.CauseNoConsent:          "a change of the instance has removed it without a consent",
		v1alpha1.CauseDataLossAllowed:    "the blueprint no longer has it, and its instance is protected",
		v1alpha1.CauseDependencyExcluded: "a resource that it reads was switched off",
		v1alpha1.CauseNamespaceReplaced:  "its namespace was deleted and created again",
		v1alpha1.CauseStatefulSetDeleted: "its StatefulSet was deleted",
		v1alpha1.CauseDataLeft:           "no child has this name any more, and its data may still exist",
		v1alpha1.CauseInstanceMoved:      "its instance is on another host",
	}
	keptBecause = map[v1alpha1.Kept]string{
		v1alpha1.KeptData:           "until you delete it: it holds data",
		v1alpha1.KeptProtected:      "until you delete it: it is protected",
		v1alpha1.KeptUnproven:       "until you delete it: krop can't ask all shards",
		v1alpha1.KeptOtherStorage:   "until you delete it: it is older than krop's storage",
		v1alpha1.KeptCopy:           "until you delete it: somebody has restored or copied it",
		v1alpha1.KeptShared:         "while another object names the same data",
		v1alpha1.KeptPaused:         "while it is paused",
		v1alpha1.KeptNotEmpty:       "while it is not empty",
		deletion.KeptNeeded:         "while an orphan with data needs it",
		v1alpha1.KeptConsumer:       "until the consumer deletes it",
		v1alpha1.KeptOtherNamespace: "until you delete it, or the consumer takes it back",
	}
	// reach says which children of an instance krop can still delete, if not all.
	reach = map[v1alpha1.Cause]string{
		v1alpha1.CauseBindingDeleted: withoutConsumer, v1alpha1.CauseBindingAbsent: withoutConsumer, v1alpha1.CauseBindingOrphaned: withoutConsumer,
		v1alpha1.CauseProviderAbsent: " on the host",
	}
	places = map[v1alpha1.Target]string{
		v1alpha1.TargetConsumer: "in the consumer's workspace",
		v1alpha1.TargetProvider: "in the provider's workspace",
		v1alpha1.TargetHost:     "on the host",
	}
)

const withoutConsumer = " outside of that workspace"

// Sort puts the orphans of one blueprint, and of one instance, next to each other.
func Sort(orphans []v1alpha1.Orphan) {
	key := func(o v1alpha1.Orphan) []string {
		return slices.Concat([]string{o.Spec.Export.Cluster, o.Spec.Blueprint}, instanceCells(o.Spec), ObjectCells(o.Spec), []string{o.Name})
	}
	slices.SortFunc(orphans, func(a, b v1alpha1.Orphan) int { return slices.Compare(key(a), key(b)) })
}

// Extent says what is deleted with an Orphan.
func Extent(spec v1alpha1.OrphanSpec) string {
	switch {
	case spec.Name != nil:
		return quote.Printable(fmt.Sprintf("the reservation of %s. The data is not deleted: whoever orders the name next gets what is left", outsideName(spec.Name)))
	case spec.Child != nil:
		child := strings.TrimSpace(childName(spec.Child) + " " + places[spec.Child.Target] + " " + spec.Child.Host)
		if policy := spec.Child.DeletionPolicy; policy.Keeps() {
			return quote.Printable(fmt.Sprintf("only the record of %s. The object is released and stays, since its policy is %s", child, policy))
		}
		return quote.Printable(child)
	case spec.Instance != nil:
		return quote.Printable(fmt.Sprintf("instance %s of blueprint %s in workspace %s, with its children%s",
			path.Join(spec.Instance.Namespace, spec.Instance.Name), spec.Blueprint, exactWorkspaceOf(spec.Instance), reach[spec.Cause]))
	default:
		return quote.Printable(fmt.Sprintf("blueprint %s in workspace %s, once its instances are gone", spec.Blueprint, spec.Export.Cluster))
	}
}

// Companions returns those of all orphans that may go with the chosen ones: the Secrets that their instances have left on the same plane.
// Only krop knows which of them the data reads.
func Companions(chosen, all []v1alpha1.Orphan) (secrets []v1alpha1.Orphan) {
	for _, other := range all {
		isChosen := slices.ContainsFunc(chosen, func(each v1alpha1.Orphan) bool { return each.Name == other.Name })
		mayBeRead := slices.ContainsFunc(chosen, func(each v1alpha1.Orphan) bool { return mayRead(each.Spec, other.Spec) })
		if mayBeRead && !isChosen {
			secrets = append(secrets, other)
		}
	}
	return secrets
}

func mayRead(data, secret v1alpha1.OrphanSpec) bool {
	if data.Child == nil || secret.Child == nil || data.Instance.UID != secret.Instance.UID {
		return false
	}
	isOnSamePlane := data.Child.Target == secret.Child.Target && data.Child.Host == secret.Child.Host
	goes := !data.Child.DeletionPolicy.Keeps() && !secret.Child.DeletionPolicy.Keeps()
	return isOnSamePlane && goes && secret.Kept != "" && deletion.MayNeed(resourceOf(data.Child)) && deletion.MayBeNeeded(resourceOf(secret.Child))
}

func resourceOf(child *v1alpha1.OrphanChild) schema.GroupResource {
	return v1alpha1.ComposedResource{APIVersion: child.APIVersion, Resource: child.Resource}.Key().GroupResource
}

// Table shows one orphan in each line.
type Table struct {
	// Now is what times are counted from.
	Now time.Time
	// Providers adds a column for the provider's workspace.
	Providers bool
}

// padding is the blanks between two columns, as kubectl has them.
const padding = 3

// Write writes the table.
func (t Table) Write(out io.Writer, orphans []v1alpha1.Orphan) error {
	table := tabwriter.NewWriter(out, 0, 0, padding, ' ', 0)
	t.writeRow(table, []string{"PROVIDER", "NAME", "BLUEPRINT", "CONSUMER", "INSTANCE", "PLANE", "OBJECT", "AGE", "WHY", "KEPT"})
	for _, orphan := range orphans {
		spec := orphan.Spec
		t.writeRow(table, slices.Concat(
			[]string{spec.Export.Cluster, orphan.Name, spec.Blueprint}, instanceCells(spec), ObjectCells(spec),
			[]string{duration.HumanDuration(max(0, t.Now.Sub(spec.Since.Time))), why(spec), t.kept(orphan)},
		))
	}
	return table.Flush()
}

func why(spec v1alpha1.OrphanSpec) string {
	if spec.Child != nil && spec.Child.Release != nil {
		return fmt.Sprintf("its %s %s was deleted", spec.Child.Release.Kind, spec.Child.Release.Name)
	}
	switch spec.Message {
	case "":
		return cmp.Or(causes[spec.Cause], string(spec.Cause))
	case deletion.KeptForClaims:
		return spec.Message
	default:
		return "not saved by beforeDeletion: " + spec.Message
	}
}

func (t Table) writeRow(table io.Writer, cells []string) {
	if !t.Providers {
		cells = cells[1:]
	}
	for i, cell := range cells {
		cells[i] = cmp.Or(quote.Printable(cell), "-")
	}
	_, _ = fmt.Fprintln(table, strings.Join(cells, "\t")) // Flush returns the error
}

// kept says how long an orphan stays.
func (t Table) kept(orphan v1alpha1.Orphan) string {
	const over = "no longer: it is being deleted"
	spec := orphan.Spec
	if orphan.DeletionTimestamp != nil && spec.Kept != deletion.KeptNeeded {
		return over
	}
	reason := cmp.Or(keptBecause[spec.Kept], string(spec.Kept))
	if spec.DeleteAfter == nil {
		return reason
	}
	switch left := spec.DeleteAfter.Sub(t.Now); {
	case left <= 0:
		return cmp.Or(reason, over)
	case reason == "":
		return "for another " + duration.HumanDuration(left)
	default:
		return reason + "; children without data for another " + duration.HumanDuration(left)
	}
}

func instanceCells(spec v1alpha1.OrphanSpec) []string {
	if spec.Instance == nil {
		return []string{"", ""}
	}
	return []string{cmp.Or(spec.Instance.Workspace, spec.Instance.Cluster), path.Join(spec.Instance.Namespace, spec.Instance.Name)}
}

// exactWorkspaceOf has the id too, since a later workspace can have the same path.
func exactWorkspaceOf(instance *v1alpha1.OrphanInstance) string {
	if instance.Workspace == "" {
		return instance.Cluster
	}
	return fmt.Sprintf("%s (%s)", instance.Workspace, instance.Cluster)
}

// ObjectCells say on which plane an orphan is, and what it is.
func ObjectCells(spec v1alpha1.OrphanSpec) []string {
	switch {
	case spec.Name != nil:
		return []string{strings.TrimSpace(string(spec.Name.Target) + " " + spec.Name.Host), outsideName(spec.Name)}
	case spec.Child != nil:
		return []string{strings.TrimSpace(string(spec.Child.Target) + " " + spec.Child.Host), childName(spec.Child)}
	case spec.Instance != nil:
		return []string{"", "the instance"}
	default:
		return []string{"", "the blueprint"}
	}
}

func outsideName(name *v1alpha1.OrphanName) string {
	return fmt.Sprintf("the name %s (%s)", name.Value, strings.TrimSuffix(name.Kind+", "+name.Within, ", "))
}

func childName(child *v1alpha1.OrphanChild) string {
	return cmp.Or(child.Kind, child.Resource) + " " + path.Join(child.Namespace, child.Name)
}
