package compose

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// A child with data that is lost comes back empty, and may be ready. Its user has to learn of that.

func isRecreatedSecret(row v1alpha1.ComposedResource) bool {
	return engine.IsRecreated(row) && row.Key().GroupResource == schema.GroupResource{Resource: "secrets"}
}

func hasLostAPart(row v1alpha1.ComposedResource) bool {
	return strings.Contains(string(row.LostUID), engine.PartialLoss)
}

func hasLostAClaim(row v1alpha1.ComposedResource) bool {
	return engine.IsRecreated(row) && !isRecreatedSecret(row) && hasLostAPart(row)
}

// mayHaveKeptVolumes is false where krop has checked the claims.
func mayHaveKeptVolumes(row v1alpha1.ComposedResource) bool {
	return engine.IsRecreated(row) && !hasLostAClaim(row) && row.Key().GroupResource != workloads.StatefulSets.GroupResource() && deletion.LeavesClaims(row.Key(), row.HoldsData)
}

// losses describes the children that were created again, and returns the value that acknowledges just these.
func losses(rows []v1alpha1.ComposedResource) (children []string, token string) {
	var lost []string
	for _, row := range rows {
		if !engine.IsRecreated(row) {
			continue
		}
		child := engine.Describe(row)
		if hasLostAClaim(row) {
			child = "a volume claim of " + child
		}
		children, lost = append(children, child), append(lost, string(row.LostUID))
	}
	if len(lost) == 0 {
		return nil, ""
	}
	slices.Sort(lost)
	return children, tokenOf(strings.Join(lost, ","))
}

// unrepeatedSteps are the resources that run once, and that read a resource whose child was lost.
func unrepeatedSteps(rows []v1alpha1.ComposedResource) (ids []string) {
	isOf := func(read string, matches func(v1alpha1.ComposedResource) bool) bool {
		id, _, _ := strings.Cut(read, ".")
		return slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.ID == id && matches(row) })
	}
	wasLost := func(read string) bool { return isOf(read, engine.IsRecreated) && !isOf(read, isRecreatedSecret) }
	readsUID := func(read string) bool {
		return wasLost(read) && !isOf(read, hasLostAClaim) && strings.HasSuffix(read, ".metadata.uid")
	}
	for _, row := range rows {
		if row.RunHash != "" && slices.ContainsFunc(row.DependsOn, wasLost) && !slices.ContainsFunc(row.DependsOn, readsUID) {
			ids = append(ids, fmt.Sprintf("resource %q", row.ID))
		}
	}
	return ids
}

// dataRecreated is that condition, if it holds and the author has none of its type.
func dataRecreated(s status) []engine.Condition {
	rows := s.composition.Resources
	if !slices.ContainsFunc(rows, engine.IsRecreated) || slices.ContainsFunc(s.author, func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionDataRecreated }) {
		return nil
	}
	return []engine.Condition{{
		Type: v1alpha1.ConditionDataRecreated, Status: string(metav1.ConditionTrue), Reason: v1alpha1.ReasonRecreated, Message: describeLosses(rows),
	}}
}

// describeLosses is for rows that have one. It ends with the way to acknowledge them.
func describeLosses(rows []v1alpha1.ComposedResource) string {
	children, token := losses(rows)
	advice := "Restore the data if you need it"
	if slices.ContainsFunc(rows, isRecreatedSecret) {
		advice = "A Secret has new values, and a server may still expect the old ones: if logins fail, rotate the password, or ask the provider " +
			"to restart the server or to restore the Secret. Restore other data if you need it"
	}
	lost := strings.Join(children, ", ")
	if slices.ContainsFunc(rows, mayHaveKeptVolumes) {
		lost += ". Some operators keep their volumes, so look at the data first"
	}
	if slices.ContainsFunc(rows, hasLostAClaim) {
		lost += ". Other replicas or a snapshot may have filled the new volume, so look at the data first"
	}
	if steps := unrepeatedSteps(rows); len(steps) > 0 {
		lost += ". What " + strings.Join(steps, ", ") + " did to it may be lost too, and is only done again when its template changes: " +
			"change a field that it reads, such as a password's rotation, or tell the provider"
	}
	return fmt.Sprintf("lost, and created again without its data: %s. %s, and then set the annotation %s=%s",
		engine.Truncated(lost), advice, v1alpha1.AnnotationAcknowledgeDataLoss, token)
}
