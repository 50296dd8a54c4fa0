package blueprint

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/plane/crdschema"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// siblingSchemas adds to the consumers' plane the kinds that other blueprints of the workspace publish. A kind that the workspace
// serves wins, as it does for permission claims. Like planeSchemas, it lives no longer than its context.
type siblingSchemas struct {
	Schemas
	ctx       context.Context
	stores    *stores
	blueprint *v1alpha1.ResourceGraphDefinition
	// stored reads the workspace's blueprints once. The catalog would lack one that another replica has just published.
	stored func() ([]*v1alpha1.ResourceGraphDefinition, error)
	// taken are the group versions of the kinds that siblings have provided.
	taken sets.Set[schema.GroupVersion]
}

func (s *stores) withSiblings(ctx context.Context, planes Schemas, workspace logicalcluster.Name, blueprint *v1alpha1.ResourceGraphDefinition) *siblingSchemas {
	return &siblingSchemas{
		Schemas: planes, ctx: ctx, stores: s, blueprint: blueprint, taken: sets.New[schema.GroupVersion](),
		stored: sync.OnceValues(func() ([]*v1alpha1.ResourceGraphDefinition, error) { return s.blueprintsIn(ctx, workspace) }),
	}
}

// Resolve implements kro.Schemas.
func (s *siblingSchemas) Resolve(target v1alpha1.Target, gvk schema.GroupVersionKind) (kro.Kind, error) {
	kind, err := s.Schemas.Resolve(target, gvk)
	if !errors.As(err, new(*kro.KindNotFoundError)) || target == v1alpha1.TargetHost || !engine.MayDefine(s.blueprint, gvk.GroupKind()) {
		return kind, err
	}
	stored, err := s.stored()
	if err != nil {
		return kro.Kind{}, err
	}
	notFound := &kro.KindNotFoundError{Target: target, GVK: gvk}
	switch publisher := publisherOf(gvk.GroupKind(), stored); {
	case publisher != nil && target == v1alpha1.TargetConsumer:
		return s.take(publisher, gvk)
	case publisher != nil:
		notFound.Remedy = fmt.Sprintf("check the version, or run `krop bind %s`: objects in your own workspace need a binding", publisher.Status.ExportedAPI)
	case target == v1alpha1.TargetConsumer:
		notFound.Remedy = "check the spelling, publish its blueprint first, or bind the APIExport that offers it in the blueprint's workspace"
	}
	return kro.Kind{}, notFound
}

// Document implements Schemas. The plane's document stays the same when a sibling changes.
func (s *siblingSchemas) Document(target v1alpha1.Target, gv schema.GroupVersion) string {
	if target == v1alpha1.TargetConsumer && s.taken.Has(gv) {
		return ""
	}
	return s.Schemas.Document(target, gv)
}

func (s *siblingSchemas) take(publisher *v1alpha1.ResourceGraphDefinition, gvk schema.GroupVersionKind) (kro.Kind, error) {
	crd, err := s.stores.publishedDefinition(s.ctx, publisher)
	if err != nil {
		return kro.Kind{}, err
	}
	if crd == nil || !apihelpers.HasServedCRDVersion(crd, gvk.Version) {
		return kro.Kind{}, &kro.KindNotFoundError{Target: v1alpha1.TargetConsumer, GVK: gvk, Remedy: fmt.Sprintf("blueprint %q does not serve this version", publisher.Name)}
	}
	if bound, err := s.isBound(publisher, gvk.GroupVersion().WithResource(crd.Spec.Names.Plural)); err != nil {
		return kro.Kind{}, err
	} else if bound {
		return kro.Kind{}, &kro.KindNotFoundError{Target: v1alpha1.TargetConsumer, GVK: gvk, Remedy: "the workspace's APIBinding for it does not serve this version now"}
	}
	s.taken.Insert(gvk.GroupVersion())
	return kindIn(crd, gvk, s.stores.Compiler.Limits)
}

// isBound says whether the workspace has bound a resource, although its discovery lacks the kind. That happens while kcp can't reach
// krop, and must not cause a revision. The binding may also be to another provider.
func (s *siblingSchemas) isBound(publisher *v1alpha1.ResourceGraphDefinition, resource schema.GroupVersionResource) (bool, error) {
	if s.stores.Compiler.Origins == nil {
		return false, nil
	}
	origins, err := s.stores.Compiler.Origins(s.ctx, &engine.Program{
		Export: exportOf(publisher), Nodes: []engine.Node{{Target: v1alpha1.TargetProvider, GVR: resource}},
	})
	return len(origins) > 0, err
}

// kindIn describes a kind as plane.Schemas would once it is bound.
func kindIn(crd *apiextensionsv1.CustomResourceDefinition, gvk schema.GroupVersionKind, limits budget.Limits) (kro.Kind, error) {
	components, name, err := crdschema.Build(crd, gvk.Version)
	if err != nil {
		return kro.Kind{}, err
	}
	resolved, err := crdschema.Resolve(components, name)
	if err != nil {
		return kro.Kind{}, err
	}
	if err := limits.Check(budget.KindFields, crdschema.Fields(resolved)); err != nil {
		return kro.Kind{}, err
	}
	content, err := json.Marshal(resolved)
	names, namespaced := crd.Spec.Names, crd.Spec.Scope == apiextensionsv1.NamespaceScoped
	return kro.Kind{
		GVR: gvk.GroupVersion().WithResource(names.Plural), Namespaced: namespaced, Schema: resolved,
		Managed: slices.Contains(names.Categories, v1alpha1.CategoryManaged),
		Hash:    fmt.Sprintf("%s/%t/%x", names.Plural, namespaced, sha256.Sum256(content)),
	}, err
}

// siblingExport is the export of the sibling that publishes a kind; zero if there is none.
func siblingExport(schemas Schemas, kind schema.GroupKind) (v1alpha1.ExportKey, error) {
	siblings, has := schemas.(*siblingSchemas)
	if !has || !engine.MayDefine(siblings.blueprint, kind) {
		return v1alpha1.ExportKey{}, nil
	}
	stored, err := siblings.stored()
	if publisher := publisherOf(kind, stored); publisher != nil {
		return exportOf(publisher), nil
	}
	return v1alpha1.ExportKey{}, err
}

func publisherOf(kind schema.GroupKind, stored []*v1alpha1.ResourceGraphDefinition) *v1alpha1.ResourceGraphDefinition {
	for _, each := range stored {
		if wasPublished(each) && engine.DefinedKind(each) == kind {
			return each
		}
	}
	return nil
}

// listIn reads the blueprints of a workspace; from etcd while the cache is being filled.
func (s *stores) listIn(ctx context.Context, workspace logicalcluster.Name) ([]unstructured.Unstructured, error) {
	if stored, err := s.records.ListIn(ctx, workspace); err == nil {
		return stored, nil
	}
	return s.records.ListIn(etcd.WithoutCache(ctx), workspace)
}

func (s *stores) blueprintsIn(ctx context.Context, workspace logicalcluster.Name) ([]*v1alpha1.ResourceGraphDefinition, error) {
	stored, err := s.listIn(ctx, workspace)
	if err != nil {
		return nil, fmt.Errorf("reading the workspace's blueprints: %w", err)
	}
	blueprints := make([]*v1alpha1.ResourceGraphDefinition, len(stored))
	for i := range stored {
		if blueprints[i], err = decode(&stored[i]); err != nil {
			return nil, err
		}
	}
	return blueprints, nil
}

// publishedDefinition is the kind of the revision that a blueprint's status names; nil if that is gone, or doesn't compile.
func (s *stores) publishedDefinition(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (*apiextensionsv1.CustomResourceDefinition, error) {
	status := blueprint.Status
	if served, ok := s.Catalog.Lookup(exportOf(blueprint)); ok && served.Blueprint() == blueprint.Name &&
		served.Program.Revision == status.Revision && served.Program.SpecHash == status.ObservedSpecHash {
		return served.Program.CRD, nil
	}
	revisions, err := s.Revisions.List(ctx, s.keyOf(blueprint))
	at := slices.IndexFunc(revisions, func(revision *v1alpha1.GraphRevision) bool { return revision.Spec.Revision == status.Revision })
	if at < 0 {
		return nil, err
	}
	kinds, err := s.Revisions.Kinds(ctx, revisions[at])
	if err != nil {
		return nil, err
	}
	// The caller may have the workspace's turn to compile, so this only waits for a core.
	release, err := budget.CPU.Acquire(ctx, logicalcluster.From(blueprint).String())
	if err != nil {
		return nil, fmt.Errorf("no core is free to compile blueprint %q", blueprint.Name) // a limit's error would be blamed on the kind
	}
	defer release()
	program, err := s.Compiler.CompileRevision(ctx, revisions[at], kinds, true)
	switch {
	case apierrors.IsInvalid(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return program.CRD, nil
}

// warnOfUsers names the siblings that use the kind of a blueprint that is being deleted. A rejection would stop kubectl delete -f, which
// takes files in the order in which they were applied.
func (w *write) warnOfUsers(ctx context.Context) {
	stored, _ := w.stores.blueprintsIn(ctx, w.key.Cluster) // the deletion doesn't depend on it
	for _, user := range stored {
		if user.DeletionTimestamp == nil && slices.ContainsFunc(slices.Collect(maps.Values(engine.KindsUsedBy(user))), func(gvk schema.GroupVersionKind) bool {
			publisher := publisherOf(gvk.GroupKind(), stored)
			return publisher != nil && publisher.Name == w.key.Name
		}) {
			warning.AddWarning(ctx, "", fmt.Sprintf("blueprint %q uses the kind of %q, and does not work without it", user.Name, w.key.Name))
		}
	}
}
