package packages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/internal/clients/artifact"
	"go.opendefense.cloud/krop/internal/clients/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

var rollbackPath = field.NewPath("metadata", "annotations").Key(v1alpha1.AnnotationRollbackTo)

// write is one create or update.
type write struct {
	*REST
	isDryRun bool
	unlock   func() // nil unless the request has the workspace's lock
	// last is kept since the store admits again if the controller has written the status meanwhile.
	last *verdict
}

// verdict is the result of revise for one input.
type verdict struct {
	input   string
	revised *v1alpha1.Package
	changes v1alpha1.PackageChanges
	err     error
}

func specPath(name string) *field.Path { return field.NewPath("spec", name) }

func invalid(p *v1alpha1.Package, errs ...*field.Error) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Package").GroupKind(), p.Name, errs)
}

// admit gives a Package a revision if its spec changes, or if it is rolled back. All other writes pass.
func (w *write) admit(ctx context.Context, object, old *unstructured.Unstructured) error {
	p, err := ownkind.Decode[v1alpha1.Package](object)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	_, isRollback := p.Annotations[v1alpha1.AnnotationRollbackTo]
	switch {
	case registry.AsksForChanges(ctx) && !w.isDryRun:
		return apierrors.NewBadRequest("krop-changes needs dryRun=All")
	case old != nil && !isRollback && equality.Semantic.DeepEqual(object.Object["spec"], old.Object["spec"]):
		return nil
	case p.DeletionTimestamp != nil:
		return invalid(p, field.Forbidden(field.NewPath("spec"), "the Package is being deleted"))
	case old != nil:
		p.Generation = old.GetGeneration() + 1 // also if a rollback leaves the spec as it is
	}
	stored := p.Status.Objects
	if input := engine.HashOf([]any{p.UID, p.Generation, p.Spec, p.Annotations, p.Status.Revisions}); w.last == nil || w.last.input != input {
		w.last = &verdict{input: input, revised: p}
		w.last.changes, w.last.err = w.revise(ctx, p)
	}
	if w.last.err != nil {
		return w.last.err
	}
	p = w.last.revised
	for _, row := range stored { // the controller may have listed more since the first try
		if !slices.ContainsFunc(p.Status.Objects, func(known v1alpha1.PackageObject) bool { return keyOfRow(known) == keyOfRow(row) }) {
			p.Status.Objects = append(p.Status.Objects, kept(row, ""))
		}
	}
	return encode(p, object)
}

func encode(p *v1alpha1.Package, object *unstructured.Unstructured) (err error) {
	unstructured.RemoveNestedField(object.Object, "metadata", "annotations", v1alpha1.AnnotationRollbackTo)
	if !slices.Contains(object.GetFinalizers(), v1alpha1.Finalizer) {
		object.SetFinalizers(append(object.GetFinalizers(), v1alpha1.Finalizer))
	}
	object.SetGeneration(p.Generation)
	if object.Object["spec"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(&p.Spec); err != nil {
		return err
	}
	if err := setStatus(object, p.Status); err != nil {
		return err
	}
	return registry.Refused(budget.Limits{}.Check(budget.StoredBytes, engine.JSONSize(object.Object)))
}

// revise chooses versions, checks what they would do, and stores their content. It changes p.
func (w *write) revise(ctx context.Context, p *v1alpha1.Package) (changes v1alpha1.PackageChanges, _ error) {
	ctx, cancel := withShare(ctx, admissionShare)
	defer cancel()
	c, before := w.controller, p.Status.DeepCopy().Current()
	all, err := w.workspaceOf(ctx, p)
	if err != nil {
		return changes, err
	}
	p.Status.Author = authorOf(registry.AuthorFrom(ctx))
	choose := c.resolve
	if _, isRollback := p.Annotations[v1alpha1.AnnotationRollbackTo]; isRollback {
		choose = c.rollBack
	}
	next, packages, err := choose(ctx, p, all)
	if err != nil {
		return changes, err
	}
	for _, other := range all {
		if current := other.Status.Current(); current != nil {
			next.Sequence = max(next.Sequence, current.Sequence+1)
		}
	}
	addRevision(&p.Status, next)
	if err := c.checkWorkspace(p, all); err != nil {
		return changes, err
	}
	in, err := c.compare(ctx, p, all, packages)
	if err != nil {
		return changes, registry.Unavailable("the objects of the workspace can't be read now", err)
	}
	changes.Packages = versionChanges(before, &next)
	if changes.Objects, err = in.preview(ctx, w.isDryRun); err != nil {
		return changes, err
	}
	p.Status.Objects = in.inventory()
	setReady(p, v1alpha1.ReasonInstalling, fmt.Sprintf("krop installs %s %s", next.Root().Name, next.Root().Version))
	for i := 0; i < len(packages) && !w.isDryRun; i++ {
		if err := c.store(ctx, in.cluster, packages[i]); err != nil {
			return changes, registry.Unavailable("the package can't be stored now", err)
		}
	}
	return changes, nil
}

// workspaceOf returns the stored Packages beside p. Unless this is a dry run, no other request of this replica changes them until finish.
func (w *write) workspaceOf(ctx context.Context, p *v1alpha1.Package) (_ []*v1alpha1.Package, err error) {
	cluster := logicalcluster.From(p)
	if w.unlock == nil && !w.isDryRun {
		if w.unlock, err = w.workspaces.Lock(ctx, v1alpha1.InstanceKey{Cluster: cluster}); err != nil {
			return nil, registry.TryAgain("another Package of the workspace is still being resolved")
		}
	}
	all, err := w.controller.packagesIn(ctx, cluster)
	if err != nil {
		return nil, registry.Unavailable("the Packages of the workspace can't be read now", err)
	}
	if len(without(all, p)) < len(all) {
		return all, nil
	}
	return all, registry.Refused(w.controller.Limits.Check(budget.Packages, len(all)+1))
}

// rollBack returns a stored revision, and makes the spec name exactly its version. It calls no registry.
func (c *Controller) rollBack(ctx context.Context, p *v1alpha1.Package, all []*v1alpha1.Package) (next v1alpha1.PackageRevision, _ []*artifact.Package, _ error) {
	to := p.Annotations[v1alpha1.AnnotationRollbackTo]
	var numbers []string
	for _, revision := range p.Status.Revisions {
		numbers = append(numbers, strconv.FormatInt(revision.Number, 10))
	}
	i := slices.Index(numbers, to)
	if i < 0 {
		return next, nil, invalid(p, field.Invalid(rollbackPath, to, fmt.Sprintf("there is no such revision; the revisions are %v", numbers)))
	}
	next = v1alpha1.PackageRevision{Cause: "rollback to " + to, Packages: p.Status.Revisions[i].DeepCopy().Packages}
	for i := range next.Packages {
		next.Packages[i].SignedBy = signersOf(next.Packages[i].Digest, all)
	}
	root, byDigest := next.Root(), resolve.IsDigest(p.Spec.Version)
	if p.Spec.Source, p.Spec.Version = root.Source, root.Version; byDigest {
		p.Spec.Version = root.Digest
	}
	packages, err := c.load(ctx, logicalcluster.From(p), next.Packages)
	if err != nil {
		return next, nil, registry.Unavailable("the content of revision "+to+" can't be read", err)
	}
	return next, packages, nil
}

// signersOf are the keys with which krop has verified a package for any revision of the workspace.
func signersOf(digest string, all []*v1alpha1.Package) (signers []string) {
	for _, p := range all {
		for _, revision := range p.Status.Revisions {
			for _, pin := range revision.Packages {
				if pin.Digest == digest {
					signers = union(signers, pin.SignedBy)
				}
			}
		}
	}
	return signers
}

// checkWorkspace rejects a revision that doesn't suit all Packages, or that is too much to store. all has p as it is stored.
func (c *Controller) checkWorkspace(p *v1alpha1.Package, all []*v1alpha1.Package) error {
	after := append(without(all, p), p)
	_, known := settle(all)
	_, conflicts := settle(after)
	maps.DeleteFunc(conflicts, func(name string, _ error) bool { return name != p.Name && known[name] != nil })
	if names := slices.Sorted(maps.Keys(conflicts)); len(names) > 0 {
		return invalid(p, field.Invalid(specPath("version"), p.Spec.Version, cmp.Or(conflicts[p.Name], conflicts[names[0]]).Error()))
	}
	size := func() (total int) {
		for _, each := range sizesOf(after...) {
			total += int(each)
		}
		return total
	}
	for size() > c.Limits.Of(budget.PackageStoredBytes) && len(p.Status.Revisions) > 2 { // the one before stays, for a rollback
		p.Status.Revisions = p.Status.Revisions[1:]
	}
	if _, isRollback := p.Annotations[v1alpha1.AnnotationRollbackTo]; isRollback {
		return nil // it stores nothing new
	}
	return registry.Refused(c.Limits.Check(budget.PackageStoredBytes, size()))
}

// finish ends the request, and adds the changes to the answer if it asks for them.
func (w *write) finish(ctx context.Context, stored runtime.Object, err error) (runtime.Object, error) {
	if w.unlock != nil {
		w.unlock()
	}
	if err != nil || !registry.AsksForChanges(ctx) {
		return stored, err
	}
	changes, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&cmp.Or(w.last, &verdict{}).changes)
	if err != nil {
		return nil, err
	}
	answer := registry.AsObject(stored).DeepCopy()
	return answer, unstructured.SetNestedMap(answer.Object, changes, "status", v1alpha1.FieldChanges)
}
