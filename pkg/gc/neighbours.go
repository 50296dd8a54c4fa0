package gc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/deletionwait"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// neighbours implements deletion.Neighbours for the instances of all kinds. Its index only says which instances to read.
type neighbours struct {
	controller *InstanceController

	mutex sync.Mutex
	// instances has only those that own or occupy a container.
	instances         map[types.UID]containerUse
	owners, occupants map[deletion.Place]sets.Set[types.UID]
	// workspaces are the owners of Workspaces, and residents the occupants of logical clusters.
	workspaces, residents map[deletion.Place]sets.Set[types.UID]

	paths *lru.Cache
}

// containerUse is what an instance has to do with namespaces, definitions of kinds and Workspaces.
type containerUse struct {
	key v1alpha1.InstanceKey
	// owns are its children. occupies would take along what it keeps or protects.
	owns, occupies sets.Set[deletion.Place]
	// saves would take along data whose last step has not ended.
	saves sets.Set[deletion.Place]
	// workspaces are the Workspaces among its children, and resides the logical clusters with what it keeps or protects.
	workspaces, resides sets.Set[deletion.Place]
}

func newNeighbours(controller *InstanceController) *neighbours {
	return &neighbours{
		controller: controller, instances: map[types.UID]containerUse{},
		owners: map[deletion.Place]sets.Set[types.UID]{}, occupants: map[deletion.Place]sets.Set[types.UID]{},
		workspaces: map[deletion.Place]sets.Set[types.UID]{}, residents: map[deletion.Place]sets.Set[types.UID]{}, paths: lru.New(maxPaths),
	}
}

// Neighbours is for the field of that name of compose.Composer.
func (l *InstanceController) Neighbours() deletion.Neighbours { return l.neighbours }

func childOf(key v1alpha1.InstanceKey, instance *unstructured.Unstructured, object v1alpha1.ObjectKey) deletion.Child {
	return deletion.Child{ObjectKey: object, Host: engine.HostOf(instance), Instance: key, InstanceUID: instance.GetUID()}
}

// located has only what deletion.Child.Place needs.
func (c candidate) located() deletion.Child {
	return deletion.Child{ObjectKey: c.key(), Host: c.host, Instance: v1alpha1.InstanceKey{Export: c.export, Cluster: c.consumer}}
}

func containerUseOf(key v1alpha1.InstanceKey, instance *unstructured.Unstructured) containerUse {
	none := sets.New[deletion.Place]
	use := containerUse{key: key, owns: none(), occupies: none(), saves: none(), workspaces: none(), resides: none()}
	isLiving := instance.GetDeletionTimestamp() == nil
	isProtected := isLiving && deletion.IsProtected(instance)
	isLeftAlive := isLiving && (engine.IsOrphaned(instance) || fate.IsGuardedByParent(instance))
	keepsData := deletion.IsHeld(instance) || isLeftAlive
	var ending deletion.Ending
	if !isLiving {
		ending = deletion.EndingOf(instance, composition(instance), false)
	}
	if isProtected {
		use.keep(childOf(key, instance, v1alpha1.ObjectKey{Target: v1alpha1.TargetConsumer, Namespace: key.Namespace}))
	}
	for _, row := range inventory(instance) {
		if row.Name == "" {
			continue
		}
		child := childOf(key, instance, row.Key())
		if fate.IsContainer(child.GroupResource) {
			use.owns.Insert(child.Place())
		}
		if child.IsWorkspace() {
			use.workspaces.Insert(child.Place())
		}
		switch {
		case isProtected, row.DeletionPolicy.Keeps(), keepsData && row.HoldsData != v1alpha1.DataNone:
			use.keep(child)
		case isLiving && row.State == v1alpha1.StateOrphaned, !isLiving && deletion.Decide(ending.OfRow(row)).Verdict == deletion.Orphan:
			use.keep(child)
		case ending.IsSaving(row):
			use.saves.Insert(child.Containers()...)
		}
	}
	return use
}

func (u containerUse) keep(child deletion.Child) {
	u.occupies.Insert(child.Containers()...)
	u.resides.Insert(child.Residence()...)
}

func (n *neighbours) put(key v1alpha1.InstanceKey, instance *unstructured.Unstructured) {
	n.update(instance.GetUID(), containerUseOf(key, instance))
}

func (n *neighbours) forget(uid types.UID) {
	n.update(uid, containerUse{})
}

// update enqueues the other instances whose containers this one has entered or left.
func (n *neighbours) update(uid types.UID, use containerUse) {
	for place := range use.workspaces.Union(use.resides) {
		n.pathOf(place.Workspace) // while there is a binding
	}
	containers, clusters := n.set(uid, use)
	for _, cluster := range clusters {
		containers = append(containers, n.around(cluster.Workspace)...)
	}
	for _, container := range containers {
		for _, key := range n.keysIn(n.owners, container, uid) {
			n.controller.enqueue(key, resync)
		}
	}
}

// set returns the containers that the instance has entered or left, and the clusters whose first or last resident it is.
func (n *neighbours) set(uid types.UID, use containerUse) (containers, clusters []deletion.Place) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	before := n.instances[uid]
	reindex(n.owners, uid, before.owns, use.owns)
	reindex(n.occupants, uid, before.occupies.Union(before.saves), use.occupies.Union(use.saves))
	reindex(n.workspaces, uid, before.workspaces, use.workspaces)
	reindex(n.residents, uid, before.resides, use.resides)
	delete(n.instances, uid)
	if len(use.owns)+len(use.occupies)+len(use.saves) > 0 {
		n.instances[uid] = use
	}
	for cluster := range before.resides.SymmetricDifference(use.resides) {
		if len(n.residents[cluster]) <= 1 {
			clusters = append(clusters, cluster)
		}
	}
	return before.occupies.SymmetricDifference(use.occupies).Union(before.saves.SymmetricDifference(use.saves)).UnsortedList(), clusters
}

func reindex(index map[deletion.Place]sets.Set[types.UID], uid types.UID, before, after sets.Set[deletion.Place]) {
	for place := range before.Difference(after) {
		remove(index, place, uid)
	}
	for place := range after {
		insert(index, place, uid)
	}
}

func (n *neighbours) keysIn(index map[deletion.Place]sets.Set[types.UID], container deletion.Place, except types.UID) (keys []v1alpha1.InstanceKey) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for uid := range index[container] {
		if uid != except {
			keys = append(keys, n.instances[uid].key)
		}
	}
	return keys
}

// checkLoaded fails until the index has all instances.
func (n *neighbours) checkLoaded() error {
	if n.controller.config.HasLoaded() && !slices.ContainsFunc(n.controller.allKinds(), func(kind *servedKind) bool { return !kind.listed.Load() }) {
		return nil
	}
	return registry.TryAgain("krop is still loading the instances that may share a namespace with this one")
}

// read returns an instance with its storage; nil if it is gone.
func (n *neighbours) read(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, Instances, error) {
	kind := n.controller.kind(key.Export)
	if kind == nil {
		return nil, nil, nil
	}
	_, instances := kind.current()
	instance, err := instances.Get(ctx, key)
	if apierrors.IsNotFound(err) {
		return nil, nil, nil
	}
	return instance, instances, err
}

// IsOccupied implements deletion.Neighbours. An occupant records a release before it leaves, so the owners are read last.
func (n *neighbours) IsOccupied(ctx context.Context, container deletion.Child) (bool, error) {
	place, loading := container.Place(), n.checkLoaded()
	if container.IsWorkspace() {
		stays, err := n.hasResidents(ctx, container)
		if stays {
			return true, err
		}
		loading = cmp.Or(loading, err)
	}
	var saving error
	for _, key := range n.keysIn(n.occupants, place, container.InstanceUID) {
		occupant, _, err := n.read(ctx, key)
		var use containerUse
		if occupant != nil {
			use = containerUseOf(key, occupant)
		}
		if err != nil || use.occupies.Has(place) {
			return true, err
		}
		if use.saves.Has(place) {
			saving = fmt.Errorf("%w%s", deletion.ErrBeingSaved, deletionwait.Until(occupant))
		}
	}
	for _, key := range n.keysIn(n.owners, place, "") {
		owner, _, err := n.read(ctx, key)
		if err != nil || owner != nil && slices.ContainsFunc(inventory(owner), func(row v1alpha1.ComposedResource) bool {
			return row.HoldsReleased && childOf(key, owner, row.Key()).Place() == place
		}) {
			return true, err
		}
	}
	hasOrphan := n.controller.config.Orphans.AnyIn(place, func(spec v1alpha1.OrphanSpec) bool {
		return orphan.IsUnlisted(spec) && spec.Kept != "" && spec.Instance.UID != container.InstanceUID &&
			slices.Contains(candidateOfRecord(spec).located().Containers(), place)
	})
	if hasOrphan {
		return true, loading
	}
	return false, cmp.Or(loading, saving)
}

// RecordRelease implements deletion.Neighbours. The child's own instance keeps its containers by itself.
func (n *neighbours) RecordRelease(ctx context.Context, child deletion.Child) error {
	if err := n.checkLoaded(); err != nil {
		return err
	}
	containers := child.Containers()
	for _, cluster := range child.Residence() {
		containers = append(containers, n.around(cluster.Workspace)...)
	}
	for _, container := range containers {
		for _, key := range n.keysIn(n.owners, container, child.InstanceUID) {
			if err := retry.OnConflict(retry.DefaultRetry, func() error { return n.keepContainer(ctx, key, container) }); err != nil {
				return registry.Unavailable("its namespace can't be marked as kept now", err)
			}
		}
	}
	return nil
}

func (n *neighbours) keepContainer(ctx context.Context, key v1alpha1.InstanceKey, container deletion.Place) error {
	owner, instances, err := n.read(ctx, key)
	if owner == nil || err != nil {
		return err
	}
	next, made := owner.DeepCopy(), composition(owner)
	for i, row := range made.Resources {
		if childOf(key, owner, row.Key()).Place() == container {
			fate.NoteRelease(&made.Resources[i])
		}
	}
	if err := engine.SetComposition(next, made); err != nil {
		return err
	}
	_, err = instances.Record(ctx, owner, next)
	return err
}
