package blueprint

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
	"go.opendefense.cloud/krop/pkg/registry"
)

// pathsAfterStart is how long krop expects a path after its start, which the bindings of another export may still bring.
const pathsAfterStart = time.Minute

// placed adds the path of an instance's workspace, for its stage and for messages.
func (r *Reconciler) placed(export v1alpha1.ExportKey, i rollout.Instance) rollout.Instance {
	own, isKnown := r.Consumers.PathOf(i.Consumer)
	if !own.Empty() {
		i.Name = strings.TrimSuffix(i.Name, i.Consumer.String()) + own.String()
	}
	i.Place.Path = own
	if i.Place.Cluster != i.Consumer {
		i.Place.Path, isKnown = r.Consumers.PathOf(i.Place.Cluster)
	}
	if i.Place.Path.Empty() {
		_, isListed := r.Consumers.Unaccepted(export, i.Consumer, nil)
		i.IsUnplaced = !isListed || (!isKnown && time.Since(r.since) < pathsAfterStart)
	}
	return i
}

// isProven says whether a new revision is what a rollback to a completed one would give.
func isProven(blueprint *v1alpha1.ResourceGraphDefinition, stored *v1alpha1.RolloutStatus, revisions []*v1alpha1.GraphRevision, newest int64) bool {
	at := slices.IndexFunc(revisions, func(revision *v1alpha1.GraphRevision) bool { return revision.Spec.Revision == newest })
	if stored == nil || stored.Revision >= newest || at < 0 || !hasStages(blueprint) {
		return false
	}
	graph, completed := revisions[at].Spec.Graph, rollout.CompletedRevisions(stored)
	return slices.ContainsFunc(revisions, func(earlier *v1alpha1.GraphRevision) bool {
		return slices.Contains(completed, earlier.Spec.Revision) && engine.SpecHash(rollback.Spec(graph, earlier.Spec.Graph)) == engine.SpecHash(graph)
	})
}

func hasStages(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return blueprint.Spec.Rollout != nil && len(blueprint.Spec.Rollout.Stages) > 0
}

// checkStages rejects a blueprint's first stages while a replica would ignore them. old may be nil.
func (w *write) checkStages(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, old *unstructured.Unstructured) error {
	if !hasStages(blueprint) || w.Replicas == nil {
		return nil
	}
	if old != nil {
		if _, hadStages, _ := unstructured.NestedFieldNoCopy(old.Object, "spec", "rollout", "stages"); hadStages {
			return nil
		}
	}
	areKnown, err := w.Replicas.AllKnowStages(ctx)
	if err != nil {
		return registry.Unavailable("krop can't find out whether all of its replicas know spec.rollout.stages", err)
	}
	if !areKnown {
		return apierrors.NewServiceUnavailable("a replica of krop does not know spec.rollout.stages yet: try again when the administrator has finished the upgrade")
	}
	return nil
}

// stagesOf says who would be in which stage with the blueprint of a dry run. It is empty for an API that is not served yet.
func (w *write) stagesOf(ctx context.Context, answer *unstructured.Unstructured) ([]v1alpha1.StageStatus, error) {
	blueprint, err := decode(answer)
	if err != nil || !hasStages(blueprint) {
		return nil, err
	}
	served, isServed := w.Catalog.Lookup(exportOf(blueprint))
	if !isServed || served.Blueprint() != blueprint.Name {
		return nil, nil
	}
	stored, err := served.Records.List(ctx)
	if err != nil {
		return nil, registry.Unavailable("krop can't read which instances are in which stage", err)
	}
	var instances []rollout.Instance
	for i := range stored {
		if stored[i].GetDeletionTimestamp() == nil {
			instances = append(instances, rollout.Instance{Place: served.Programs.PlaceOf(rollout.RootOf(&stored[i]))})
		}
	}
	if state := blueprint.Status.Rollout; state != nil && w.changes.Instances == 0 { // a new revision would begin at the first stage
		if count := rollout.Overtaking(state, blueprint.Spec.Rollout, instances); count > 0 {
			warning.AddWarning(ctx, "", fmt.Sprintf("spec.rollout.stages: the edit takes %s out of a stage that waits, and into one that already has revision %d",
				v1alpha1.Count(count, "instance"), state.Revision))
		}
	}
	return rollout.Divide(blueprint.Spec.Rollout, instances), nil
}
