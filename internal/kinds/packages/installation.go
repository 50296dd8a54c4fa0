package packages

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// installation compares what a Package wants with what its workspace has. Admission and the controller work with one.
type installation struct {
	*Controller
	p       *v1alpha1.Package
	cluster logicalcluster.Name
	others  []*v1alpha1.Package
	// pins and items are empty if the Package is being deleted. Each item comes after those that it needs.
	pins  []v1alpha1.PinnedPackage
	items []*item
	// crds are those that the packages bring.
	crds map[schema.GroupKind]crd
	// superseded are the live Functions that are other versions of items.
	superseded []v1alpha1.PackageObject
	// live has all objects of the workspace, also those of no package.
	live objects
	// wanted has the objects of the items. In a preview, it also has those of the other Packages that change.
	wanted objects
	// shared are the live objects that other Packages have listed as theirs.
	shared sets.Set[objectKey]
	// overridden has the Package whose override a Function gets, by the Function's name in its package.
	overridden map[string]*v1alpha1.Package
}

// installationOf reads the objects of p's workspace, whose Packages are all. The result wants nothing until load is called.
func (c *Controller) installationOf(ctx context.Context, p *v1alpha1.Package, all []*v1alpha1.Package) (*installation, error) {
	live, err := c.liveIn(ctx, logicalcluster.From(p))
	if err != nil {
		return nil, err
	}
	return c.newInstallation(p, all, live), nil
}

func (c *Controller) liveIn(ctx context.Context, cluster logicalcluster.Name) (objects, error) {
	live := objects{}
	for name, of := range c.Installable {
		stored, err := of.Records.ListIn(ctx, cluster)
		if err != nil {
			return nil, err
		}
		for i := range stored {
			live[objectKey{name, stored[i].GetName()}] = &stored[i]
		}
	}
	return live, nil
}

func (c *Controller) newInstallation(p *v1alpha1.Package, all []*v1alpha1.Package, live objects) *installation {
	in := &installation{
		Controller: c, p: p, cluster: logicalcluster.From(p), others: without(all, p), live: live,
		crds: map[schema.GroupKind]crd{}, wanted: objects{}, shared: sets.New[objectKey](), overridden: map[string]*v1alpha1.Package{},
	}
	for key := range live {
		if in.claimant(key) != nil { // without pins, every other Package counts
			in.shared.Insert(key)
		}
	}
	return in
}

// load adds the objects of the current revision.
func (in *installation) load(ctx context.Context, fresh downloads) error {
	functions := map[string]map[string]string{}
	in.pins = currentPins(in.p)
	for _, pin := range in.pins {
		unpacked, err := in.read(ctx, in.cluster, pin, fresh)
		if err != nil {
			return err
		}
		functions[pin.Name] = map[string]string{}
		for _, needed := range releaseOf(pin).DependsOn {
			maps.Copy(functions[pin.Name], functions[needed.Name])
		}
		for _, object := range unpacked.Objects {
			in.add(pin, object, functions[pin.Name])
		}
	}
	return nil
}

// add takes an object of a package. functions has the names under which the Functions of that package and its dependencies are installed.
func (in *installation) add(pin v1alpha1.PinnedPackage, object *unstructured.Unstructured, functions map[string]string) {
	name := object.GetName()
	switch object.GetKind() {
	case kindCRD:
		in.crds[kindDefinedBy(object)] = crdOf(object, pin)
		return
	case kindFunction:
		in.superseded = append(in.superseded, in.otherVersionsOf(object, pin)...)
		functions[object.GetName()] = in.nameOfFunction(object)
		object.SetName(functions[object.GetName()])
	}
	for _, step := range stepsOf(object) {
		if name, isOurs := functions[textAt(step, "function")]; isOurs {
			step["function"] = name
		}
	}
	key := objectKey{object.GetKind(), object.GetName()}
	it := &item{objectKey: key, from: pin, owner: pin.Name, object: object, invalid: fmt.Errorf("this version of krop installs no %s", key.kind)}
	if of, isKnown := in.Installable[key.kind]; isKnown {
		it = newItem(object, pin, of.Kind)
	}
	if first := in.item(key); first != nil {
		if key.kind != kindFunction || first.mark.Hash != it.mark.Hash {
			first.invalid = bothHave(first.from, pin)
		}
		return
	}
	if live := in.live[key]; key.kind == kindFunction && live != nil && packageOf(live) != "" && (markOf(live).Hash == it.mark.Hash || in.lists(key)) {
		it.owner = packageOf(live)
	}
	if key.kind == kindFunction && it.invalid == nil && imageOf(object) != "" {
		it.predecessor, it.invalid = in.predecessorOf(it, name), in.override(it, name)
	}
	if it.invalid == nil && in.rollsBack(it) {
		it.invalid = in.keepAddedFields(it)
	}
	in.items, in.wanted[key] = append(in.items, it), it.object
}

func bothHave(a, b v1alpha1.PinnedPackage) error {
	return fmt.Errorf("the packages %s and %s both have it", a.Name, b.Name)
}

func (in *installation) item(key objectKey) *item {
	if i := slices.IndexFunc(in.items, func(it *item) bool { return it.objectKey == key }); i >= 0 {
		return in.items[i]
	}
	return nil
}

// unwritten are the items that differ from what krop has last written.
func (in *installation) unwritten() []*item {
	return slices.DeleteFunc(slices.Clone(in.items), func(it *item) bool { return it.isWritten(in.live[it.objectKey]) })
}

// inventory is status.objects with a row for each item. It is stored before the items are written, so that none is ever forgotten.
func (in *installation) inventory() (rows []v1alpha1.PackageObject) {
	for _, it := range in.items {
		row := in.storedRow(it)
		// A row that speaks of an earlier revision must not make the Package ready, or stall it.
		if row.State == "" || row.State == v1alpha1.ObjectKept || isWritten(row) && !it.isWritten(in.live[it.objectKey]) {
			row = it.row(v1alpha1.ObjectPending, "")
		}
		rows = append(rows, row)
	}
	for _, row := range in.leftovers() {
		rows = append(rows, kept(row, "it stays until the current revision is written"))
	}
	return rows
}

// relist gives a derived revision its inventory, so that the other Packages see what it claims. If that fails, its installation tells.
func (c *Controller) relist(ctx context.Context, p *v1alpha1.Package, all []*v1alpha1.Package) {
	if in, err := c.installationOf(ctx, p, all); err == nil && in.load(ctx, nil) == nil {
		p.Status.Objects = in.inventory()
	}
}

// storedRow is empty if status.objects doesn't have the item.
func (in *installation) storedRow(it *item) v1alpha1.PackageObject {
	for _, row := range in.p.Status.Objects {
		if keyOfRow(row) == it.objectKey && row.Package == it.owner {
			return row
		}
	}
	return v1alpha1.PackageObject{}
}

// withoutValues keeps the deadline of a request, and hides the request from the storages of other kinds.
type withoutValues struct{ context.Context }

func (withoutValues) Value(any) any { return nil }

// asAuthor is the context for calls of REST storages.
func (in *installation) asAuthor(ctx context.Context) context.Context {
	ctx = klog.NewContext(withoutValues{ctx}, klog.FromContext(ctx))
	ctx = genericapirequest.WithNamespace(etcd.WithCluster(ctx, in.cluster), "")
	return kind.WithInternal(registry.WithAuthor(ctx, userOf(in.p.Status.Author))) // newItem has removed all that is reserved
}

// write creates or updates an object, unless it is no longer as live. ctx is from asAuthor.
func (in *installation) write(ctx context.Context, it *item, live *unstructured.Unstructured, dryRun []string) (*unstructured.Unstructured, error) {
	of := in.Installable[it.kind]
	if live == nil {
		created, err := of.Storage.Create(ctx, it.over(nil, in.p), rest.ValidateAllObjectFunc, &metav1.CreateOptions{DryRun: dryRun})
		return registry.AsObject(created), err
	}
	edit := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, stored runtime.Object) (runtime.Object, error) {
		now := registry.AsObject(stored)
		if !isUnchanged(live, now) {
			return nil, apierrors.NewServiceUnavailable("it has just been changed")
		}
		return it.over(now, in.p), nil
	})
	updated, _, err := of.Storage.Update(ctx, it.name, edit, rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{DryRun: dryRun})
	return registry.AsObject(updated), err
}

// isUnchanged compares two reads of an object. Each is nil if there was none.
func isUnchanged(before, now *unstructured.Unstructured) bool {
	if before == nil || now == nil {
		return before == now
	}
	return now.GetUID() == before.GetUID() && now.GetGeneration() == before.GetGeneration() && markOf(now).Hash == markOf(before).Hash
}
