package check

import (
	"context"
	"errors"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func (i *instance) child(row v1alpha1.ComposedResource) location {
	key := row.Key()
	at := location{GroupResource: key.GroupResource, namespace: key.Namespace, name: key.Name}
	switch row.Target {
	case v1alpha1.TargetConsumer:
		at.cluster = i.at.cluster
	case v1alpha1.TargetProvider:
		at.cluster = i.export.Cluster
	case v1alpha1.TargetHost:
		at.host = i.host()
	}
	return at
}

func (i *instance) host() v1alpha1.HostKey { return i.export.Host(i.Status.Composition.Host) }

// checkInstances compares instances with their blueprints, bindings and children.
func (l *look) checkInstances(ctx context.Context) error {
	l.report.Checked.Instances = len(l.instances)
	for _, i := range l.instances {
		for _, row := range i.Status.Composition.Resources {
			if row.Name != "" {
				l.report.Checked.Children++
			}
		}
	}
	orphans := l.recorded()
	living := slices.DeleteFunc(slices.Clone(l.instances), func(i *instance) bool {
		of := l.blueprintOf(i.export)
		return orphans.Has(i.UID) || of != nil && orphans.Has(of.UID)
	})
	return errors.Join(
		each(ctx, byNamespace(living), l.checkNamespace),
		each(ctx, living, func(ctx context.Context, i *instance) { l.checkInstance(ctx, i, orphans) }),
	)
}

func (l *look) checkInstance(ctx context.Context, i *instance, orphans sets.Set[types.UID]) {
	bound, known := l.bindings[i.export]
	_, isBound := bound[i.at.cluster]
	of := l.blueprintOf(i.export)
	switch {
	case of == nil:
		l.add(NoBlueprint, i.at, nil, "no stored blueprint has its kind")
		return
	case !known:
		return // the report says that bindings could not be read
	case !isBound:
		l.add(NoBinding, i.at, nil, "its workspace has no APIBinding to "+i.export.String())
		return
	case i.DeletionTimestamp != nil:
		return // children go one after the other
	case l.checkHold(ctx, i):
		return
	case i.hasReason(v1alpha1.ReasonPaused):
		return // krop leaves it as it is
	case i.hasReason(v1alpha1.ReasonOrphaned):
		l.add(Stale, i.at, nil, "its status says that it is orphaned, and it has no Orphan")
		return
	}
	composition := i.Status.Composition
	if composition.ObservedGeneration != i.Generation {
		l.add(Stale, i.at, nil, "its children were not composed for its present generation")
	}
	l.checkRevisionOf(i, of)
	for _, row := range composition.Resources {
		switch {
		case row.State == v1alpha1.StateOrphaned && !orphans.Has(row.UID):
			l.add(Stale, i.child(row), i, "the inventory says that it is orphaned, and it has no Orphan")
		case row.State != v1alpha1.StateOrphaned && row.Name != "":
			l.checkRow(ctx, i, row)
		}
	}
}

func (i *instance) hasReason(reason string) bool {
	return slices.ContainsFunc(i.Status.Conditions, func(c metav1.Condition) bool { return c.Reason == reason })
}

// isProtected says whether the instance is protected, or is part of one that is.
func (i *instance) isProtected() bool {
	return v1alpha1.IsProtected(i) || i.Annotations[v1alpha1.AnnotationProtectedByUsage] == "true" || i.Annotations[v1alpha1.AnnotationInstanceProtected] == "true"
}

func (l *look) checkRow(ctx context.Context, i *instance, row v1alpha1.ComposedResource) {
	at := i.child(row)
	found, labelled := l.labelled[at]
	if !labelled && isUnwritten(row) {
		return // the row says why
	}
	if !labelled {
		var err error
		if found, err = l.find(ctx, i, row); err != nil {
			l.notChecked(at.GroupResource.String()+" on plane "+l.planeOf(at)+" of "+i.export.String(), err)
			return
		}
	}
	if problem, message := l.compare(i, row, found); problem != "" {
		l.add(problem, at, i, message)
	}
}

// isUnwritten says whether the row explains why its child doesn't exist.
func isUnwritten(row v1alpha1.ComposedResource) bool {
	return row.UID == "" && !engine.WaitsForPipeline(row)
}

// compare says what is wrong with a child; found is nil if it doesn't exist.
func (l *look) compare(i *instance, row v1alpha1.ComposedResource, found metav1.Object) (Problem, string) {
	switch {
	case found == nil && row.State == v1alpha1.StateDeleting:
		return Stale, "it is deleted, and still in the inventory"
	case found == nil && engine.WaitsForPipeline(row):
		return Lost, "it doesn't exist, and krop can't write it while the pipeline fails"
	case found == nil && row.UID == "":
		return Lost, "it was about to be written, and doesn't exist"
	case found == nil:
		return Lost, "it was written, and doesn't exist any more"
	case row.UID != "" && found.GetUID() != row.UID:
		return Replaced, "another object of its name exists"
	case !isLabelled(found, i):
		if row.UID == "" { // somebody else's: the row says so
			return "", ""
		}
		return Unowned, "it lacks krop's labels, or has those of another instance"
	case row.UID == "":
		return Stale, "it exists, and the inventory doesn't have its UID"
	case i.isProtected() && row.State != v1alpha1.StateDeleting && hasMarks(found) && l.hasOwner(i, found):
		return Stale, "its instance is protected, and kcp would delete it with the consumer's APIBinding"
	case !i.isProtected() && needsOwner(row) && !l.hasOwner(i, found):
		return Unowned, "it has no ownerReference to the consumer's APIBinding"
	default:
		return "", ""
	}
}

func isLabelled(object metav1.Object, i *instance) bool {
	labels := object.GetLabels()
	return labels[v1alpha1.LabelInstanceUID] == string(i.UID) && labels[v1alpha1.LabelConsumerCluster] == i.at.cluster.String()
}

// hasMarks is false for a child of an earlier release that krop has not updated yet.
func hasMarks(child metav1.Object) bool {
	return child.GetAnnotations()[v1alpha1.AnnotationInstance] != ""
}

// needsOwner says whether kcp's garbage collector is to delete the child after its consumer has unbound.
func needsOwner(row v1alpha1.ComposedResource) bool {
	return row.Target == v1alpha1.TargetConsumer && !row.DeletionPolicy.Keeps() && !row.Occupied
}

func (l *look) hasOwner(i *instance, child metav1.Object) bool {
	return slices.ContainsFunc(child.GetOwnerReferences(), func(owner metav1.OwnerReference) bool {
		return owner.UID == l.bindings[i.export][i.at.cluster].UID
	})
}

// checkServed compares what krop serves, as kcp's clients see it, with what it has stored. A cache that lacks objects shows here.
func (l *look) checkServed(ctx context.Context) error {
	return each(ctx, slices.Collect(maps.Keys(l.bindings)), l.checkServedBy)
}

func (l *look) checkServedBy(ctx context.Context, export v1alpha1.ExportKey) {
	resource, stored := schema.GroupVersionResource{}, map[types.UID]location{}
	for _, i := range l.instances {
		if i.export == export {
			resource, stored[i.UID] = i.GroupVersionKind().GroupVersion().WithResource(i.at.GroupResource.Resource), i.at
		}
	}
	l.checkListed(ctx, export, resource, stored)
}

// checkListed reports the stored objects that are missing in a list of their resource. It changes stored.
func (l *look) checkListed(ctx context.Context, export v1alpha1.ExportKey, resource schema.GroupVersionResource, stored map[types.UID]location) {
	maps.DeleteFunc(stored, func(_ types.UID, at location) bool {
		_, bound := l.bindings[export][at.cluster]
		return !bound // kcp shows nothing of its workspace
	})
	if len(stored) == 0 {
		return
	}
	served, err := l.listServed(ctx, export, resource)
	if err != nil {
		l.notChecked("whether krop serves all "+resource.GroupResource().String(), err)
		return
	}
	for i := range served {
		delete(stored, served[i].UID)
	}
	for _, at := range stored {
		l.add(NotServed, at, nil, "it is stored, and krop doesn't list it")
	}
}
