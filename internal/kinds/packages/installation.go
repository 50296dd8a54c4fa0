package packages

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/clients/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// suffixLength makes the versions of one Function differ.
const suffixLength = 8

// installation compares what a Package wants with what its workspace has. Admission and the controller work with one.
type installation struct {
	*Controller
	p       *v1alpha1.Package
	cluster logicalcluster.Name
	others  []*v1alpha1.Package
	// pins and items are empty if the Package is being deleted. Each item comes after those that it needs.
	pins  []v1alpha1.PinnedPackage
	items []*item
	// crds has the packages that bring a kind's definition.
	crds map[schema.GroupKind]v1alpha1.PinnedPackage
	// superseded are the live Functions that are other versions of items.
	superseded []v1alpha1.PackageObject
	// live has all objects of the workspace, also those of no package.
	live map[objectKey]*unstructured.Unstructured
}

// compare takes the Packages of the workspace, and the content of p's current revision; none if p is being deleted.
func (c *Controller) compare(ctx context.Context, p *v1alpha1.Package, all []*v1alpha1.Package, packages []*artifact.Package) (*installation, error) {
	in := &installation{
		Controller: c, p: p, cluster: logicalcluster.From(p), others: without(all, p),
		crds: map[schema.GroupKind]v1alpha1.PinnedPackage{}, live: map[objectKey]*unstructured.Unstructured{},
	}
	for name, of := range c.Installable {
		stored, err := of.Records.ListIn(ctx, in.cluster)
		if err != nil {
			return nil, err
		}
		for i := range stored {
			in.live[objectKey{name, stored[i].GetName()}] = &stored[i]
		}
	}
	functions := map[string]map[string]string{}
	for i, content := range packages {
		pin := p.Status.Current().Packages[i]
		functions[pin.Name] = map[string]string{}
		for _, needed := range releaseOf(pin).DependsOn {
			maps.Copy(functions[pin.Name], functions[needed.Name])
		}
		in.pins = append(in.pins, pin)
		for _, object := range content.Objects {
			in.add(pin, object.DeepCopy(), functions[pin.Name])
		}
	}
	return in, nil
}

func without(all []*v1alpha1.Package, p *v1alpha1.Package) []*v1alpha1.Package {
	return slices.DeleteFunc(slices.Clone(all), func(other *v1alpha1.Package) bool { return other.Name == p.Name })
}

// add takes an object of a package. functions has the names under which the Functions of that package and its dependencies are installed.
func (in *installation) add(pin v1alpha1.PinnedPackage, object *unstructured.Unstructured, functions map[string]string) {
	switch object.GetKind() {
	case kindCRD:
		in.crds[kindDefinedBy(object)] = pin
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
			first.invalid = fmt.Errorf("the packages %s and %s both have it", first.from.Name, pin.Name)
		}
		return
	}
	if live := in.live[key]; key.kind == kindFunction && live != nil && packageOf(live) != "" && (markOf(live).Hash == it.mark.Hash || in.lists(key)) {
		it.owner = packageOf(live)
	}
	in.items = append(in.items, it)
}

// nameOfFunction gives a new version of a Function another name, since Functions are immutable. The blueprints that name it change too,
// so instances get it by a rollout. The same lets two packages have different versions under one name.
func (in *installation) nameOfFunction(function *unstructured.Unstructured) string {
	name, version := function.GetName(), versionOf(function)
	suffixed := withVersion(name, version)
	live, first := in.live[objectKey{kindFunction, name}], in.item(objectKey{kindFunction, name})
	if in.live[objectKey{kindFunction, suffixed}] != nil || live != nil && packageOf(live) != "" && versionOf(live) != version ||
		first != nil && versionOf(first.object) != version {
		return suffixed
	}
	return name
}

func versionOf(function *unstructured.Unstructured) string {
	spec := specOf(function)
	return engine.HashOf([]string{textAt(spec, "address"), textAt(spec, "image"), textAt(spec, "host")})
}

func withVersion(name, version string) string {
	return strings.TrimRight(name[:min(len(name), validation.DNS1123SubdomainMaxLength-suffixLength-1)], ".-") + "-" + version[len(version)-suffixLength:]
}

// otherVersionsOf finds a package's Function under the names of its other versions. A deleted Package may have left these, so
// status.objects need not list them.
func (in *installation) otherVersionsOf(function *unstructured.Unstructured, pin v1alpha1.PinnedPackage) (rows []v1alpha1.PackageObject) {
	for key, live := range in.live {
		if key.kind == kindFunction && packageOf(live) == pin.Name && versionOf(live) != versionOf(function) &&
			(key.name == function.GetName() || key.name == withVersion(function.GetName(), versionOf(live))) {
			rows = append(rows, v1alpha1.PackageObject{Kind: key.kind, Name: key.name, Package: pin.Name})
		}
	}
	slices.SortFunc(rows, func(a, b v1alpha1.PackageObject) int { return strings.Compare(a.Name, b.Name) })
	return rows
}

func (in *installation) item(key objectKey) *item {
	if i := slices.IndexFunc(in.items, func(it *item) bool { return it.objectKey == key }); i >= 0 {
		return in.items[i]
	}
	return nil
}

// lists says whether status.objects has a live object, with the package that its label names.
func (in *installation) lists(key objectKey) bool {
	return slices.ContainsFunc(in.p.Status.Objects, func(row v1alpha1.PackageObject) bool {
		return keyOfRow(row) == key && row.Package == packageOf(in.live[key])
	})
}

// owns says whether a live object is of a package that is or was part of the Package, or is a Function that the Package shares.
func (in *installation) owns(key objectKey) bool {
	return in.lists(key) || slices.ContainsFunc(in.p.Status.Revisions, func(r v1alpha1.PackageRevision) bool {
		return hasPackage(r.Packages, packageOf(in.live[key]))
	})
}

// claimant is another Package that wants a live object; nil if there is none. The workspace has one version of each package, so others
// that have one of this Package's packages want no more of it than this one does.
func (in *installation) claimant(key objectKey) *v1alpha1.Package {
	owner := packageOf(in.live[key])
	for _, other := range in.others {
		current := other.Status.Current()
		if other.DeletionTimestamp != nil || current == nil || hasPackage(in.pins, owner) && hasPackage(current.Packages, owner) {
			continue
		}
		if slices.ContainsFunc(other.Status.Objects, func(row v1alpha1.PackageObject) bool {
			return keyOfRow(row) == key && row.Package == owner && row.State != v1alpha1.ObjectKept
		}) {
			return other
		}
	}
	return nil
}

// checkWritable fails if an item is invalid, or would take an object. An upgrade may move one from package to package.
func (in *installation) checkWritable(it *item) error {
	live := in.live[it.objectKey]
	switch {
	case it.invalid != nil || live == nil || it.isWritten(live):
		return it.invalid
	case packageOf(live) == "":
		return fmt.Errorf("it exists and is not part of a package: delete it, or leave out the package %s", it.from.Name)
	case !in.owns(it.objectKey):
		return fmt.Errorf("it exists and is part of the package %s", packageOf(live))
	case in.claimant(it.objectKey) != nil:
		return fmt.Errorf("it exists and is part of the package %s, and %s needs it as it is", packageOf(live), titleOf(in.claimant(it.objectKey)))
	default:
		return nil
	}
}

// unwritten are the items that differ from what krop has last written.
func (in *installation) unwritten() []*item {
	return slices.DeleteFunc(slices.Clone(in.items), func(it *item) bool { return it.isWritten(in.live[it.objectKey]) })
}

// inventory is status.objects with a row for each item. It is stored before the items are written, so that none is ever forgotten.
func (in *installation) inventory() (rows []v1alpha1.PackageObject) {
	stored := in.p.Status.Objects
	for _, it := range in.items {
		row := it.row(v1alpha1.ObjectPending, "")
		if i := slices.IndexFunc(stored, func(s v1alpha1.PackageObject) bool { return keyOfRow(s) == it.objectKey && s.Package == row.Package }); i >= 0 && stored[i].State != v1alpha1.ObjectKept {
			row = stored[i]
		}
		if hasStopped(row.Message) && !it.isWritten(in.live[it.objectKey]) { // that was the rollout of an earlier revision
			row = it.row(v1alpha1.ObjectPending, "")
		}
		rows = append(rows, row)
	}
	for _, row := range in.leftovers() {
		rows = append(rows, kept(row, "it stays until the current revision is written"))
	}
	return rows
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

// write creates or updates an object. ctx is from asAuthor.
func (in *installation) write(ctx context.Context, it *item, dryRun []string) (*unstructured.Unstructured, error) {
	of, live := in.Installable[it.kind], in.live[it.objectKey]
	if live == nil {
		object, err := it.over(nil, in.p)
		if err != nil {
			return nil, err
		}
		created, err := of.Storage.Create(ctx, object, rest.ValidateAllObjectFunc, &metav1.CreateOptions{DryRun: dryRun})
		return registry.AsObject(created), err
	}
	edit := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, stored runtime.Object) (runtime.Object, error) {
		now := registry.AsObject(stored)
		if now.GetUID() != live.GetUID() || markOf(now).Hash != markOf(live).Hash {
			return nil, apierrors.NewServiceUnavailable("it has just been changed")
		}
		return it.over(now, in.p)
	})
	updated, _, err := of.Storage.Update(ctx, it.name, edit, rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{DryRun: dryRun})
	return registry.AsObject(updated), err
}
