package operations

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	agent "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// checkLasts ends a run whose write a cluster's agent would revert. after is the result of the write's dry run.
func (a *attempt) checkLasts(ctx context.Context, write v1alpha1.RunWrite, object, after *unstructured.Unstructured) error {
	if after.GetAnnotations()[agent.AnnotationObjectUID] == "" || !slices.Contains(after.GetFinalizers(), v1alpha1.Finalizer) {
		return nil
	}
	_, live, err := a.lookAt(ctx, a.run.OperationRun, write)
	if err != nil {
		return err
	}
	reverted, err := revertedFields(object, live, after)
	if err != nil || len(reverted) == 0 {
		return err
	}
	return &ending{state: v1alpha1.RunFailed, message: a.secrets.Text(fmt.Sprintf(
		"%s: it belongs to a connected cluster, whose agent would revert %s. Change a child instead, or ask the consumer to change it in the cluster",
		describeWrite(write), strings.Join(reverted, ", ")))}
}

// revertedFields are the changed ones that the cluster owns: the whole spec, and the labels and annotations that it has sent.
func revertedFields(object, live, after *unstructured.Unstructured) (names []string, _ error) {
	sent := fieldpath.NewSet()
	for _, entry := range live.GetManagedFields() {
		if entry.Manager == agent.Name {
			fields, err := v1alpha1.OwnedFields(entry)
			if err != nil {
				return nil, err
			}
			sent = sent.Union(fields)
		}
	}
	for _, parent := range [][]string{{"spec"}, {"metadata", "labels"}, {"metadata", "annotations"}} {
		written, _, _ := unstructured.NestedMap(object.Object, parent...) // the dry run has checked the types
		before, _, _ := unstructured.NestedMap(live.Object, parent...)
		now, _, _ := unstructured.NestedMap(after.Object, parent...)
		for key := range written {
			if !reflect.DeepEqual(before[key], now[key]) && (parent[0] == "spec" || sent.Has(fieldpath.MakePathOrDie(parent[0], parent[1], key))) {
				names = append(names, strings.Join(parent, ".")+"."+key)
			}
		}
	}
	slices.Sort(names)
	return names, nil
}
