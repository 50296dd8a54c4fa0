package blueprint

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/plane"
)

// errLoading is about this replica, and says nothing about the blueprint.
var errLoading = errors.New("the instances can't be read yet")

// serveAndPublish serves first, so that kcp never routes a request for a kind that krop doesn't serve. In the end, it deletes
// old revisions that no instance uses. It returns the instances.
func (r *Reconciler) serveAndPublish(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program, revisions []*v1alpha1.GraphRevision) ([]*instanceSummary, error) {
	_, wasServed := r.Catalog.Lookup(program.Export)
	if !wasServed && !wasPublished(blueprint) {
		if err := r.Publisher.CheckOwner(ctx, program.Export, program.Blueprint); apierrors.IsConflict(err) {
			return nil, err // the instances belong to another blueprint
		}
	}
	served, err := r.serve(ctx, blueprint, program)
	if err != nil {
		return nil, err
	}
	r.configure(program.Export, blueprint)
	instances, err := served.Records.List(ctx)
	if apierrors.IsServiceUnavailable(err) {
		return nil, fmt.Errorf("%w: %w", errLoading, err)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the instances: %w", err)
	}
	summaries := r.summaries.update(program.Export, instances)
	used := needsOf(summaries)
	if len(instances) > 0 {
		used.revisions.Insert(served.Programs.Rollout().CompletedRevision) // instances get it if the rollout stops
	}
	for _, stage := range served.Programs.Rollout().Stages {
		used.revisions.Insert(stage.CompletedRevision) // its new instances get it
	}
	used.setHealthy(blueprint)
	identityHash, claims, err := r.Publisher.Publish(ctx, program, used.claims(program, revisions))
	if err != nil && !errors.Is(err, v1alpha1.ErrIdentityInvalid) {
		if !wasServed && apierrors.IsConflict(err) && apierrors.IsConflict(r.Publisher.CheckOwner(ctx, program.Export, program.Blueprint)) {
			r.stop(program.Export) // another replica has just published another blueprint as this export
		}
		return nil, err
	}
	setIdentity(blueprint, identityHash, err)
	blueprint.Status.PermissionClaims = claims
	setRoles(blueprint, r.Publisher.EnsureRoles(ctx, program))
	served.Programs.Retain(used.revisions)
	return summaries, r.Revisions.Prune(ctx, revisions, used.revisions)
}

// updateHealth stores how the instances are, which needs no plane.
func (r *Reconciler) updateHealth(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program) error {
	served, ok := r.Catalog.Lookup(program.Export)
	if !ok {
		return nil
	}
	instances, err := served.Records.List(ctx)
	if err != nil {
		return fmt.Errorf("reading the instances: %w", err)
	}
	needsOf(r.summaries.update(program.Export, instances)).setHealthy(blueprint)
	return r.updateStatus(ctx, blueprint)
}

// needs are what the instances of a blueprint need, and whether they have failed.
type needs struct {
	instances, failed int
	example           string // of a failed instance
	waitForFunction   bool   // some have failed only for that
	notReady          []v1alpha1.NotReadyInstance
	notices           []v1alpha1.NotReadyInstance
	revisions         sets.Set[int64]
	consumers         sets.Set[logicalcluster.Name]
	// children are the resources of children in consumers' workspaces.
	children sets.Set[schema.GroupResource]
}

func needsOf(instances []*instanceSummary) needs {
	u := needs{instances: len(instances), revisions: sets.New[int64](), consumers: sets.New[logicalcluster.Name](), children: sets.New[schema.GroupResource]()}
	for _, instance := range instances {
		composition := instance.Composition
		u.consumers.Insert(instance.Consumer)
		u.revisions.Insert(max(composition.GraphRevision, 1)) // instances that are older than revisions have the first
		if composition.PendingRevision != 0 {
			u.revisions.Insert(composition.PendingRevision)
		}
		if wanted := instance.Choice; wanted.Revision != 0 {
			u.revisions.Insert(wanted.Revision) // an instance may wait for a claim of it
		}
		for _, row := range composition.Resources {
			if row.Target == v1alpha1.TargetConsumer && row.Name != "" {
				u.children.Insert(row.Key().GroupResource)
			}
		}
		if found := instance.notReady; found != nil {
			u.notReady = append(u.notReady, *found)
		}
		u.notices = append(u.notices, instance.notices...)
		if instance.hasFailed {
			u.waitForFunction = u.waitForFunction || rollout.WaitsForFunction(composition)
			if u.failed++; u.failed == 1 {
				u.example = instance.Name + ": " + instance.Reason
			}
		}
	}
	return u
}

// setHealthy puts into the status how many instances there are, which are not ready, and whether they have failed.
func (u needs) setHealthy(blueprint *v1alpha1.ResourceGraphDefinition) {
	blueprint.Status.Instances, blueprint.Status.Consumers = int64(u.instances), int64(len(u.consumers))
	blueprint.Status.NotReady = rollout.SummarizeNotReady(u.notReady)
	if u.failed == 0 {
		reason, message := rollout.WithoutFailures(u.notices)
		set(blueprint, v1alpha1.ConditionInstancesHealthy, metav1.ConditionTrue, reason, message)
		return
	}
	reason := v1alpha1.ReasonFailed
	if u.waitForFunction {
		reason = v1alpha1.ReasonFunctionUnavailable
	}
	set(blueprint, v1alpha1.ConditionInstancesHealthy, metav1.ConditionFalse, reason,
		fmt.Sprintf("%d of %d instances have failed, for example %s", u.failed, u.instances, u.example))
}

// claims are what consumers have to accept for the current revision, for all revisions that instances have, and for the children
// in inventories: those of a kind that the blueprint no longer uses are yet to be deleted. A resource may be claimed more than
// once.
func (u needs) claims(current *engine.Program, revisions []*v1alpha1.GraphRevision) []v1alpha1.PermissionClaim {
	claims := slices.Clone(current.Claims)
	for _, revision := range revisions {
		if u.revisions.Has(revision.Spec.Revision) {
			claims = append(claims, revision.Spec.PermissionClaims...)
		}
	}
	own := schema.GroupResource{Group: current.CRD.Spec.Group, Resource: current.CRD.Spec.Names.Plural}
	for resource := range u.children {
		if resource != own {
			verbs := append([]string{"*"}, plane.ComposeVerbs...)
			claims = append(claims, v1alpha1.PermissionClaim{Group: resource.Group, Resource: resource.Resource, Verbs: verbs})
		}
	}
	return claims
}

func describeInstance(instance *unstructured.Unstructured) string {
	name := instance.GetName()
	if namespace := instance.GetNamespace(); namespace != "" {
		name = namespace + "/" + name
	}
	return fmt.Sprintf("%s in workspace %s", name, logicalcluster.From(instance))
}

func readyMessage(instance *unstructured.Unstructured) string {
	conditions, _ := engine.StatusConditions(instance) // krop has written them
	if ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady); ready != nil {
		return ready.Message
	}
	return ""
}
