package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// unfitInstance is stored as Ready, and is no longer after its next pass.
type unfitInstance struct {
	// Consumer is the logical cluster of its workspace.
	Consumer string `json:"consumer"`
	Object   string `json:"object"`
	Message  string `json:"message"`
}

func (u unfitInstance) String() string {
	return fmt.Sprintf("warning: %s in workspace %s will stop being Ready: %s", u.Object, u.Consumer, u.Message)
}

// unfitIn tells before an upgrade what the new server is going to find.
func unfitIn(instances []*instance) (found []unfitInstance) {
	for _, i := range instances {
		cause := meta.FindStatusCondition(i.Status.Conditions, unfitCondition(i.Status.Composition))
		if cause != nil && meta.IsStatusConditionTrue(i.Status.Conditions, v1alpha1.ConditionReady) {
			found = append(found, unfitInstance{Consumer: i.at.cluster.String(), Object: i.at.String(), Message: cause.Message})
		}
	}
	slices.SortFunc(found, func(a, b unfitInstance) int { return cmp.Compare(a.String(), b.String()) })
	return found
}

// unfitCondition is the type of the condition that has the cause; empty if there is none.
func unfitCondition(composition v1alpha1.Composition) string {
	if slices.ContainsFunc(composition.Resources, engine.HasLostItsData) {
		return v1alpha1.ConditionDataRecreated
	}
	for _, absent := range composition.References {
		isCopy := func(row v1alpha1.ComposedResource) bool {
			return row.UID != "" && slices.ContainsFunc(row.DependsOn, func(read string) bool { return readsNode(read, absent.ID) })
		}
		if absent.Reason == v1alpha1.ReasonNamedObjectMissing && slices.ContainsFunc(composition.Resources, isCopy) {
			return v1alpha1.ConditionChildrenWithheld
		}
	}
	return ""
}

func readsNode(read, id string) bool {
	node, _, _ := strings.Cut(read, ".")
	return node == id
}
