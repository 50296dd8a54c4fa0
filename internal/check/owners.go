package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/pager"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// absentOwner is an owner reference to an instance that is not stored. Only instances and objects of claimed kinds can be searched for one.
type absentOwner struct {
	// Plane and Object name the owned object, as in a Difference.
	Plane  string `json:"plane"`
	Object string `json:"object"`
	// Owner is the kind and the name in the reference.
	Owner string `json:"owner"`
	// UID is that in the reference. An instance that was applied again has another.
	UID types.UID `json:"uid"`
}

// String quotes what users have written.
func (a absentOwner) String() string {
	return fmt.Sprintf("%q on %s is owned by %q with the UID %q, which is not stored: the object stays; update or remove its owner reference",
		a.Object, a.Plane, a.Owner, a.UID)
}

func sortedOwners(owners []absentOwner) []absentOwner {
	slices.SortFunc(owners, func(a, b absentOwner) int {
		return cmp.Or(cmp.Compare(a.Plane, b.Plane), cmp.Compare(a.Object, b.Object), cmp.Compare(a.Owner, b.Owner), cmp.Compare(a.UID, b.UID))
	})
	return slices.Compact(owners)
}

// ownerSearch knows which owners are instances, and which of them are stored.
type ownerSearch struct {
	*look
	stored map[types.UID]logicalcluster.Name
	// byName has the exports of each resource, and resources the resource of each stored blueprint's kind.
	byName    map[string][]v1alpha1.ExportKey
	resources map[schema.GroupKind][]string
}

// findAbsentOwners reads instances from storage, so it needs no running krop.
func (l *look) findAbsentOwners(ctx context.Context) error {
	if l.unreadable {
		return nil // checkOrphans reports that
	}
	s := ownerSearch{l, map[types.UID]logicalcluster.Name{}, map[string][]v1alpha1.ExportKey{}, map[schema.GroupKind][]string{}}
	for export := range l.exports {
		s.byName[export.Name] = append(s.byName[export.Name], export)
	}
	for _, b := range l.blueprints {
		if b.Spec.Schema != nil {
			kind := schema.GroupKind{Group: schema.ParseGroupResource(b.export.Name).Group, Kind: b.Spec.Schema.Kind}
			s.resources[kind] = append(s.resources[kind], b.export.Name)
		}
	}
	for _, i := range l.instances {
		s.stored[i.UID] = i.at.cluster
	}
	for _, i := range l.instances {
		s.visit(i.at, i)
	}
	return each(ctx, l.claimed, s.search)
}

// claimedResources are what one export shows of its consumers on one shard.
type claimedResources struct {
	from      listedPlane
	config    *rest.Config
	resources []schema.GroupVersionResource
}

func (l *look) addClaimed(found claimedResources) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.claimed = append(l.claimed, found)
}

func (s ownerSearch) search(ctx context.Context, in claimedResources) {
	for _, resource := range in.resources {
		if len(s.byName[resource.GroupResource().String()]) > 0 {
			continue
		}
		err := s.visitAll(ctx, in.config, resource)
		if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) && !apierrors.IsMethodNotSupported(err) {
			s.notChecked("the owners of "+resource.GroupResource().String()+" of "+in.from.String(), err)
		}
	}
}

func (s ownerSearch) visitAll(ctx context.Context, config *rest.Config, resource schema.GroupVersionResource) error {
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return err
	}
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return client.Resource(resource).List(ctx, options)
	})
	return pages.EachListItem(ctx, metav1.ListOptions{}, func(item runtime.Object) error {
		object, err := meta.Accessor(item)
		if err == nil {
			s.visit(location{cluster: logicalcluster.From(object), GroupResource: resource.GroupResource(), namespace: object.GetNamespace(), name: object.GetName()}, object)
		}
		return err
	})
}

func (s ownerSearch) visit(at location, object metav1.Object) {
	for _, owner := range object.GetOwnerReferences() {
		if s.stored[owner.UID] == at.cluster || object.GetDeletionTimestamp() != nil || !s.isInstance(owner, at.cluster) {
			continue
		}
		s.mutex.Lock()
		s.report.AbsentOwners = append(s.report.AbsentOwners, absentOwner{
			Plane: s.planeOf(at), Object: at.String(), Owner: engine.Truncated(owner.Kind + " " + owner.Name), UID: types.UID(engine.Truncated(string(owner.UID))),
		})
		s.mutex.Unlock()
	}
}

// isInstance says whether the workspace has bound an export of the owner's kind. If the blueprint is absent too, the usual plural stands in.
func (s ownerSearch) isInstance(owner metav1.OwnerReference, cluster logicalcluster.Name) bool {
	kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
	usual, _ := meta.UnsafeGuessKindToResource(kind)
	for _, resource := range append([]string{usual.GroupResource().String()}, s.resources[kind.GroupKind()]...) {
		for _, export := range s.byName[resource] {
			if _, isBound := s.bindings[export][cluster]; isBound {
				return true
			}
		}
	}
	return false
}
