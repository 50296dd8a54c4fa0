package packages

import (
	"context"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/registry"
)

// requests are the annotations that ask for a revision. They are never stored.
var requests = []string{v1alpha1.AnnotationRollbackTo, v1alpha1.AnnotationUpgrade, v1alpha1.AnnotationAllowBreakingOnce, v1alpha1.AnnotationAllowDataLossOnce}

var _ kinds.Admission[v1alpha1.Package] = &admission{}

// admission decides on one request.
type admission struct {
	*Controller
	unlock func() // nil unless the request has the workspace's lock
	// last is kept since the store admits again if the controller has written the status meanwhile.
	last verdict
}

// verdict is the result of revise for one input.
type verdict struct {
	input   string
	revised *v1alpha1.Package
	changes v1alpha1.PackageChanges
	err     error
}

func specPath(name string) *field.Path { return field.NewPath("spec", name) }

func annotationPath(key string) *field.Path { return field.NewPath("metadata", "annotations").Key(key) }

// listIn splits an annotation at commas.
func listIn(p *v1alpha1.Package, key string) []string {
	return strings.Fields(strings.ReplaceAll(p.Annotations[key], ",", " "))
}

func invalid(p *v1alpha1.Package, errs ...*field.Error) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Package").GroupKind(), p.Name, errs)
}

// Admit gives a Package a revision if its spec changes, if an annotation asks for one, or if it gets a consent. All other writes pass.
func (a *admission) Admit(ctx context.Context, w *kinds.Write[v1alpha1.Package]) error {
	p := w.Object
	asksForRevision := slices.ContainsFunc(requests, func(key string) bool { return metav1.HasAnnotation(p.ObjectMeta, key) })
	addsConsent := p.DeletionTimestamp == nil && len(consentsOfWrite(p, w.Old)) > 0
	switch w.Finish = a.finish; {
	case registry.AsksForChanges(ctx) && !w.DryRun:
		return apierrors.NewBadRequest("krop-changes needs dryRun=All")
	case !w.ChangesSpec() && !asksForRevision && !addsConsent:
		return nil
	case p.DeletionTimestamp != nil:
		return invalid(p, field.Forbidden(field.NewPath("spec"), "the Package is being deleted"))
	case consent.CheckOnce(p) != nil:
		return invalid(p, consent.CheckOnce(p))
	case w.Old != nil:
		p.Generation = w.Old.GetGeneration() + 1 // also if the spec stays as it is
	}
	stored := p.Status.Objects
	if input := engine.HashOf([]any{p.UID, p.Generation, p.Spec, p.Annotations, p.Status.Revisions, p.Status.Pending}); a.last.input != input {
		a.last = verdict{input: input, revised: p}
		a.last.changes, a.last.err = a.revise(ctx, w)
	}
	if a.last.err != nil {
		return a.last.err
	}
	p = a.last.revised
	for _, row := range stored { // the controller may have listed more since the first try
		if !slices.ContainsFunc(p.Status.Objects, func(known v1alpha1.PackageObject) bool { return keyOfRow(known) == keyOfRow(row) }) {
			p.Status.Objects = append(p.Status.Objects, kept(row, ""))
		}
	}
	w.AddFinalizer()
	return encode(p, w.Raw)
}

func encode(p *v1alpha1.Package, object *unstructured.Unstructured) error {
	for _, key := range requests {
		unstructured.RemoveNestedField(object.Object, "metadata", "annotations", key)
	}
	object.SetGeneration(p.Generation)
	specOf(object)["source"], specOf(object)["version"] = p.Spec.Source, p.Spec.Version
	if err := kinds.CopyStatus(object, p); err != nil {
		return err
	}
	return registry.Refused(budget.Limits{}.Check(budget.StoredBytes, engine.JSONSize(object.Object)))
}

// revise chooses versions, checks what they would do, and stores their content. It changes w.Object.
func (a *admission) revise(ctx context.Context, w *kinds.Write[v1alpha1.Package]) (changes v1alpha1.PackageChanges, _ error) {
	ctx, cancel := withShare(ctx, admissionShare)
	defer cancel()
	for _, override := range overridesOf(w.Object) { // a Package of another author may be the one that writes the Function
		if err := w.CheckSecret(ctx, a.Planes, override.Runtime.PullSecretRef); err != nil {
			return changes, err
		}
	}
	c, err := a.newChooser(ctx, w)
	if err != nil {
		return changes, err
	}
	m, err := c.choose(ctx)
	if err != nil {
		return changes, err
	}
	record := c.commit
	if len(m.blockers) > 0 {
		record = c.postpone
	}
	if changes, err = record(ctx, m, w.DryRun); err != nil {
		return changes, err
	}
	if err := c.checkSize(); err != nil {
		return changes, err
	}
	if !w.DryRun {
		if err := c.store(ctx, c.p, c.downloads); err != nil {
			return changes, registry.Unavailable("the package can't be stored now", err)
		}
	}
	if !registry.AsksForChanges(ctx) { // otherwise the answer says it
		warnOf(ctx, changes, w.DryRun)
	}
	return changes, nil
}

// newChooser reads the Packages of the workspace. Unless this is a dry run, no other request of this replica changes them until finish.
func (a *admission) newChooser(ctx context.Context, w *kinds.Write[v1alpha1.Package]) (_ *chooser, err error) {
	p, cluster := w.Object, logicalcluster.From(w.Object)
	if a.unlock == nil && !w.DryRun {
		if a.unlock, err = a.choosing.Acquire(ctx, cluster, 1); err != nil {
			return nil, registry.TryAgain("another Package of the workspace is still being resolved")
		}
	}
	stored, err := a.packagesIn(ctx, cluster)
	if err != nil {
		return nil, registry.Unavailable("the Packages of the workspace can't be read now", err)
	}
	c := &chooser{Controller: a.Controller, workspace: workspaceOf(stored), p: p, downloads: downloads{}}
	c.asked = v1alpha1.PendingRevision{Author: authorOf(registry.AuthorFrom(ctx)), Consents: consentsOfWrite(p, w.Old)}
	before := named(c.workspace.packages, p.Name)
	if before == nil { // counted again, since creates may have queued for the lock
		return c, registry.Refused(a.Limits.Check(budget.Packages, len(stored)+1))
	}
	p.Status = *before.Status.DeepCopy()
	return c, nil
}

// finish ends the request, and adds the changes to the answer if it asks for them.
func (a *admission) finish(ctx context.Context, stored runtime.Object, err error) (runtime.Object, error) {
	if a.unlock != nil {
		a.unlock()
	}
	if err != nil || !registry.AsksForChanges(ctx) {
		return stored, err
	}
	changes, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&a.last.changes)
	if err != nil {
		return nil, err
	}
	answer := registry.AsObject(stored).DeepCopy()
	return answer, unstructured.SetNestedMap(answer.Object, changes, "status", v1alpha1.FieldChanges)
}
