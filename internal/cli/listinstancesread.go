package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kcp-dev/sdk/apis/core"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/pager"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

// keptResources have the records of what consumers have left.
var keptResources = []string{"orphans", "releasedchildren"}

// fleet is what a provider's consumers have, and have left.
type fleet struct {
	instances []unstructured.Unstructured
	kept      []keptRecord
	// notes say what is left out, and why.
	notes []string
}

// keptRecord is an Orphan or a ReleasedChild. The fields of the latter are among those of the former.
type keptRecord struct {
	object unstructured.Unstructured
	spec   v1alpha1.OrphanSpec
}

func (f fleet) isEmpty() bool { return len(f.instances)+len(f.kept) == 0 }

// read goes on after an error, and returns it beside all that it has read.
func (q *fleetQuery) read(ctx context.Context, args []string) (found fleet, unread error) {
	all, err := q.blueprints(args)
	if err != nil {
		return found, err
	}
	paths := kcp.ConsumerPaths{}
	for _, blueprint := range all {
		instances, err := q.instancesOf(ctx, blueprint, paths)
		found.instances = append(found.instances, instances...)
		unread = errors.Join(unread, q.explainInstances(&found, blueprint, err))
	}
	// These are read even if they are not listed: only they have the paths of workspaces without a binding.
	for _, resource := range keptResources {
		records, err := q.recordsOf(ctx, resource)
		found.kept = append(found.kept, records...)
		unread = errors.Join(unread, q.explainRecords(&found, resource, err))
	}
	found.name(paths)
	var onlyOf string
	if len(args) > 0 {
		onlyOf = all[0].Name
	}
	q.narrow(&found, onlyOf)
	return found, unread
}

// explainInstances takes the error of a list of instances. It adds a note, or returns what the command fails with.
func (q *fleetQuery) explainInstances(found *fleet, blueprint *v1alpha1.ResourceGraphDefinition, err error) error {
	if err == nil {
		return nil
	}
	if !apierrors.IsNotFound(err) {
		return fmt.Errorf("rgd/%s: %w", blueprint.Name, err)
	}
	// kcp serves no list of an API that no workspace binds. Each instance that is left has an Orphan, which stands for it.
	if left := int(blueprint.Status.Instances); left > 0 && !q.listsKept() {
		found.notes = append(found.notes, fmt.Sprintf("not listed: %s of rgd/%s, since no workspace binds its API; see krop orphans",
			v1alpha1.Count(left, "instance"), blueprint.Name))
	}
	return nil
}

// explainRecords is explainInstances for a list of records.
func (q *fleetQuery) explainRecords(found *fleet, resource string, err error) error {
	switch {
	case err == nil, !q.listsKept():
	case apierrors.IsForbidden(err):
		found.notes = append(found.notes, fmt.Sprintf("not listed: %s, since you may not list them", resource))
	case plane.IsNotServed(err):
		found.notes = append(found.notes, fmt.Sprintf("not listed: %s, since the administrator has to run krop bootstrap again", resource))
	default:
		return fmt.Errorf("%s: %w", resource, err)
	}
	return nil
}

// listsKept is false with a selector, since a record has neither the labels nor the fields of its instance.
func (q *fleetQuery) listsKept() bool {
	return q.withKept && q.selectors.LabelSelector == "" && q.selectors.FieldSelector == ""
}

// blueprints returns the one that the arguments name, or else all.
func (q *fleetQuery) blueprints(args []string) (all []*v1alpha1.ResourceGraphDefinition, _ error) {
	if len(args) > 0 {
		blueprint, err := blueprintOf(q.kubectl, args)
		return append(all, blueprint), err
	}
	found, _, err := find(q.kubectl, []string{blueprints.GroupResource().String()})
	if err != nil {
		return nil, err
	}
	for _, info := range found {
		object, _ := info.Object.(*unstructured.Unstructured)
		blueprint, err := asBlueprint(object)
		if err != nil {
			return nil, err
		}
		all = append(all, blueprint)
	}
	return all, nil
}

// instancesOf adds the paths of the blueprint's consumers to paths.
func (q *fleetQuery) instancesOf(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, paths kcp.ConsumerPaths) ([]unstructured.Unstructured, error) {
	if blueprint.Status.ExportedAPI == "" {
		return nil, nil
	}
	config, err := q.kubectl.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	content, err := kcp.InstancesOf(config, blueprint)
	if err != nil {
		return nil, err
	}
	instances, err := listInPages(ctx, content, q.selectors)
	if len(instances) > 0 {
		maps.Copy(paths, kcp.ConsumerPathsOf(ctx, config, blueprint))
	}
	return instances, err
}

// recordsOf leaves out the Orphans of blueprints, which belong to no consumer.
func (q *fleetQuery) recordsOf(ctx context.Context, resource string) (records []keptRecord, _ error) {
	client, err := blueprintClient(q.kubectl)
	if err != nil {
		return nil, err
	}
	objects, err := listInPages(ctx, client.Resource(v1alpha1.GroupVersion.WithResource(resource)), metav1.ListOptions{})
	for _, object := range objects {
		record, err := asOrphan(&object)
		if err != nil {
			return nil, err
		}
		if record.Spec.Instance != nil {
			records = append(records, keptRecord{object: object, spec: record.Spec})
		}
	}
	return records, err
}

func listInPages(ctx context.Context, resource dynamic.ResourceInterface, options metav1.ListOptions) (objects []unstructured.Unstructured, _ error) {
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return resource.List(ctx, options)
	})
	err := pages.EachListItem(ctx, options, func(item runtime.Object) error {
		objects = append(objects, *item.(*unstructured.Unstructured))
		return nil
	})
	return objects, err
}

// name gives each object the path of its consumer, and sorts by that. It replaces any path that a consumer has written.
func (f *fleet) name(paths kcp.ConsumerPaths) {
	for _, record := range f.kept {
		if of := record.spec.Instance; of.Workspace != "" {
			paths[logicalcluster.Name(of.Cluster)] = logicalcluster.NewPath(of.Workspace)
		}
	}
	for i := range f.instances {
		instance := &f.instances[i]
		v1alpha1.Annotate(instance, core.LogicalClusterPathAnnotationKey, paths.Of(logicalcluster.From(instance)).String())
	}
	for i := range f.kept {
		record := &f.kept[i]
		v1alpha1.Annotate(&record.object, core.LogicalClusterPathAnnotationKey, paths.Of(logicalcluster.Name(record.spec.Instance.Cluster)).String())
	}
	slices.SortStableFunc(f.instances, func(a, b unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(consumerPathOf(&a), consumerPathOf(&b)), cmp.Compare(a.GetNamespace(), b.GetNamespace()))
	})
	slices.SortFunc(f.kept, func(a, b keptRecord) int { return slices.Compare(a.cells(), b.cells()) })
}

func consumerPathOf(object *unstructured.Unstructured) string {
	path, _, _ := unstructured.NestedString(object.Object, "metadata", "annotations", core.LogicalClusterPathAnnotationKey)
	return path
}

// narrow removes what was not asked for, and the Orphans of instances that are listed themselves. blueprint is empty for all.
func (q *fleetQuery) narrow(found *fleet, blueprint string) {
	found.instances = slices.DeleteFunc(found.instances, func(instance unstructured.Unstructured) bool {
		return !q.coversNamespace(instance.GetNamespace())
	})
	if !q.listsKept() {
		found.kept = nil
		return
	}
	listed := sets.New[types.UID]()
	for _, instance := range found.instances {
		listed.Insert(instance.GetUID())
	}
	found.kept = slices.DeleteFunc(found.kept, func(record keptRecord) bool {
		spec := record.spec
		isOfOtherBlueprint := blueprint != "" && spec.Blueprint != blueprint
		isOfOtherNamespace := !q.coversNamespace(spec.Instance.Namespace)
		isListedAsInstance := spec.Child == nil && listed.Has(spec.Instance.UID)
		return isOfOtherBlueprint || isOfOtherNamespace || isListedAsInstance
	})
}

func (q *fleetQuery) coversNamespace(namespace string) bool {
	return q.allNamespaces || q.namespace == "" || q.namespace == namespace
}
