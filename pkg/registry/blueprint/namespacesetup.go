package blueprint

import (
	"context"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/plane"
)

// addSetupRights adds the verbs that the labels and objects of isolated namespaces need on the host.
func addSetupRights(wanted map[schema.GroupResource][]string, program *engine.Program) {
	add := func(resource schema.GroupResource, verbs ...string) {
		for _, verb := range verbs {
			if !slices.Contains(wanted[resource], verb) {
				wanted[resource] = append(slices.Clone(wanted[resource]), verb)
			}
		}
	}
	if len(program.NamespaceLabels)+len(program.NamespaceObjects) > 0 {
		add(namespaces, "get", "create", "patch")
	}
	for _, object := range program.NamespaceObjects {
		add(object.Key.GroupResource, "get", "create", "patch")
	}
}

// checkSetup dry-runs the labels and objects of isolated namespaces. The namespace default stands in for those.
func (h hostCheck) checkSetup(ctx context.Context) (errs field.ErrorList) {
	if labels := h.program.NamespaceLabels; len(labels) > 0 {
		sample := &unstructured.Unstructured{}
		sample.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: "Namespace"})
		sample.SetName(engine.Isolation{Provider: h.program.Export.Cluster}.Namespace("sample"))
		sample.SetLabels(labels)
		errs = h.dryRun(ctx, hostsPath().Child("namespaceLabels"), namespaces, sample)
	}
	for i, object := range h.program.NamespaceObjects {
		sample := object.Object.DeepCopy()
		sample.SetNamespace(metav1.NamespaceDefault)
		errs = append(errs, h.dryRun(ctx, hostsPath().Child("namespaceObjects").Index(i), object.Key.GroupResource, sample)...)
	}
	return errs
}

// dryRun leaves missing rights to CheckRights. An answer that may only hold for the sample's namespace is a warning.
func (h hostCheck) dryRun(ctx context.Context, path *field.Path, resource schema.GroupResource, sample *unstructured.Unstructured) field.ErrorList {
	at, err := h.planes.For(ctx, v1alpha1.TargetHost, h.program.Export, "")
	if err == nil {
		_, err = at.Create(ctx, resource.WithVersion(sample.GroupVersionKind().Version), sample, plane.WriteOptions{
			FieldManager: "krop", DryRun: true, Strict: true,
			Warn: func(text string) {
				warning.AddWarning(ctx, "", quote.Printable(fmt.Sprintf("%s: the host plane warns: %s", path, text)))
			},
		})
	}
	switch _, isDenied := plane.DeniedBy(err); {
	case err == nil, isDenied, apierrors.IsAlreadyExists(err):
	case apierrors.IsInvalid(err), apierrors.IsBadRequest(err), plane.IsNotServed(err):
		return field.ErrorList{field.Invalid(path, field.OmitValueType{}, engine.DescribeHost(h.name)+" rejects it: "+engine.Truncated(err.Error()))}
	case apierrors.IsForbidden(err):
		warning.AddWarning(ctx, "", fmt.Sprintf("%s: %s forbids it in a dry run; if it does so in an isolated namespace, no child is created there", path, engine.DescribeHost(h.name)))
	default:
		warning.AddWarning(ctx, "", fmt.Sprintf("%s: it can't be checked on %s now", path, engine.DescribeHost(h.name)))
	}
	return nil
}

// setupOf has the value of each label and the hash of each object, by their descriptions.
func setupOf(program *engine.Program) map[string]string {
	parts := map[string]string{}
	for key, value := range program.NamespaceLabels {
		parts["the label "+key] = value
	}
	for _, object := range program.NamespaceObjects {
		parts[fmt.Sprintf("the %s %q", object.Object.GroupVersionKind().GroupKind(), object.Key.Name)] = engine.HashOf(object.Object)
	}
	return parts
}

// warnOfSetup tells of labels and objects that an edit drops, and of those that another blueprint has with other values.
func (w *write) warnOfSetup(ctx context.Context, program *engine.Program) {
	if w.Hosts == nil {
		return
	}
	own := setupOf(program)
	isShared := func(host v1alpha1.HostKey) bool { return slices.Contains(program.HostKeys(), host) }
	for export, name := range w.Catalog.ExportsIn(program.Export.Cluster) {
		served, ok := w.Catalog.Lookup(export)
		if !ok || served.Program == nil {
			continue
		}
		theirs := setupOf(served.Program)
		meets := len(program.Hosts) == 0 || len(served.Program.Hosts) == 0 || slices.ContainsFunc(served.Program.HostKeys(), isShared)
		for _, part := range slices.Sorted(maps.Keys(theirs)) {
			switch value, has := own[part]; {
			case export == program.Export && !has:
				warning.AddWarning(ctx, "", fmt.Sprintf("spec.hosts: %s stays in the namespaces that have it: remove it on the host if it has to go", part))
			case export != program.Export && has && value != theirs[part] && meets:
				warning.AddWarning(ctx, "", fmt.Sprintf("spec.hosts: %s differs in the blueprint %q; where both share namespaces, that of %q applies", part, name, min(name, program.Blueprint)))
			}
		}
	}
}
