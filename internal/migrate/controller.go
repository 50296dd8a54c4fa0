package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// What krop-controller writes. Its labels on children have krop's keys, but LabelBlueprint holds the name of the export.
const (
	oldManager   = "krop-controller"
	oldFinalizer = v1alpha1.Prefix + "gc"
	oldLease     = "krop-controller-leader"
	// labelLiveness is on a ConfigMap in the provider's workspace for each instance. The controller renews it every 30 s.
	labelLiveness = v1alpha1.Prefix + "liveness"
)

// quietPeriod is long enough for the controller to miss two renewals.
const quietPeriod = 75 * time.Second

// checkStopped blocks the migration while the controller shows signs of life. It would delete the children of removed instances,
// and the exports of removed blueprints.
func (m *migration) checkStopped(ctx context.Context, records []*unstructured.Unstructured) error {
	held, err := items(m.provider.Resource(leases).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + oldLease}))
	if err != nil {
		return fmt.Errorf("looking for krop-controller's Lease: %w", err)
	}
	if age := min(youngest(records, "data", "lastReconciled"), youngest(held, "spec", "renewTime")); age < quietPeriod {
		m.blockers.add("krop-controller was running %s ago. Stop it, and wait %s.", age.Round(time.Second), quietPeriod)
	}
	return nil
}

// youngest is the lowest age of a time in the objects, but at most quietPeriod.
func youngest(objects []*unstructured.Unstructured, path ...string) time.Duration {
	age := quietPeriod
	for _, object := range objects {
		text, _, _ := unstructured.NestedString(object.Object, path...)
		if at, err := time.Parse(time.RFC3339, text); err == nil {
			age = min(age, time.Since(at))
		}
	}
	return age
}

// reactionTime is many times what the controller takes to react to a changed blueprint.
const reactionTime = 5 * time.Second

// releaseBlueprints removes the blueprints' finalizers, and fails if one comes back. That also finds a controller without
// liveness records: it prunes its own if a blueprint has ConfigMaps in the provider's workspace.
func (m *migration) releaseBlueprints(ctx context.Context) error {
	if !m.replacesKind {
		return nil
	}
	objects := m.provider.Resource(blueprints)
	found, err := items(objects.List(ctx, metav1.ListOptions{}))
	for _, object := range found {
		object.SetFinalizers(nil)
		_, failure := objects.Update(ctx, object, metav1.UpdateOptions{FieldManager: fieldManager})
		err = errors.Join(err, failure)
	}
	for begun := time.Now(); err == nil && time.Since(begun) < reactionTime; {
		time.Sleep(retryPause)
		found, err = items(objects.List(ctx, metav1.ListOptions{}))
		if slices.ContainsFunc(found, func(object *unstructured.Unstructured) bool { return len(object.GetFinalizers()) > 0 }) {
			return finalError{errors.New("a controller is running, and has put its finalizer back on a blueprint: stop it")}
		}
	}
	return err
}
