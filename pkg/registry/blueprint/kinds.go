package blueprint

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
)

// Schemas reads kinds from the planes of a workspace's blueprints, as they are now.
type Schemas interface {
	kro.Schemas
	// Document identifies all that the plane says of a group version; empty if that can't be recognised. While it stays the same,
	// so do the kinds.
	Document(target v1alpha1.Target, gv schema.GroupVersion) string
}

// PlaneSchemas reads kinds from the planes themselves, anew for each compilation.
func PlaneSchemas(planes *plane.Set) func(ctx context.Context, workspace logicalcluster.Name) (Schemas, error) {
	return func(ctx context.Context, workspace logicalcluster.Name) (Schemas, error) {
		s := &planeSchemas{ctx: ctx, planes: planes, export: v1alpha1.ExportKey{Cluster: workspace}, known: map[v1alpha1.Target]*plane.Schemas{}}
		_, err := s.on(v1alpha1.TargetProvider)
		return s, err
	}
}

// planeSchemas keeps the request's context, since kro asks without one; it lives no longer than the request.
type planeSchemas struct {
	ctx    context.Context
	planes *plane.Set
	export v1alpha1.ExportKey
	known  map[v1alpha1.Target]*plane.Schemas
}

// Resolve implements kro.Schemas.
func (s *planeSchemas) Resolve(target v1alpha1.Target, gvk schema.GroupVersionKind) (kro.Kind, error) {
	schemas, err := s.on(target)
	if err != nil {
		return kro.Kind{}, err
	}
	found, err := schemas.Resolve(s.ctx, gvk)
	var unknown *plane.UnknownKindError
	if errors.As(err, &unknown) {
		return kro.Kind{}, &kro.KindNotFoundError{Target: target, GVK: gvk}
	}
	if err != nil {
		return kro.Kind{}, err
	}
	return kro.Kind{GVR: found.GVR, Namespaced: found.Namespaced, Schema: found.Schema, Hash: found.Hash, Managed: found.Managed}, nil
}

// Document implements Schemas.
func (s *planeSchemas) Document(target v1alpha1.Target, gv schema.GroupVersion) string {
	schemas, err := s.on(target)
	if err != nil {
		return ""
	}
	return schemas.Document(gv)
}

// on is the kinds of a plane, as they were when they were first asked for.
func (s *planeSchemas) on(target v1alpha1.Target) (*plane.Schemas, error) {
	if schemas, ok := s.known[target]; ok {
		return schemas, nil
	}
	schemas, err := s.planes.Schemas(s.ctx, target, s.export)
	if errors.Is(err, plane.ErrNoHost) {
		return nil, &kro.NoPlaneError{Target: target, Remedy: plane.ErrNoHost.Error()}
	}
	if isMissingHost(err) {
		return nil, &kro.NoPlaneError{Target: target, Remedy: err.Error()}
	}
	if err != nil {
		return nil, err
	}
	s.known[target] = schemas
	return schemas, nil
}

// isNotServed says whether it is known that there is no such kind, as opposed to not knowing.
func isNotServed(err error) bool {
	var notFound *kro.KindNotFoundError
	var noPlane *kro.NoPlaneError
	return errors.As(err, &notFound) || errors.As(err, &noPlane)
}

// unchanged says whether the planes still say of kinds what they said earlier. A thorough look doesn't take an unchanged
// document for proof: for some seconds after a change, servers tell in one place what they don't tell in another.
func unchanged(now Schemas, kinds engine.UsedKinds, thorough bool) (bool, error) {
	for _, was := range kinds {
		if !thorough && was.Document != "" && now.Document(was.Target, was.GVK.GroupVersion()) == was.Document {
			continue
		}
		is, err := now.Resolve(was.Target, was.GVK)
		if isHostError(err) {
			continue // the blueprint goes on for its other hosts, and is looked at when this one is back
		}
		if err != nil && !isNotServed(err) {
			return false, err
		}
		if is.Hash != was.Hash {
			return false, nil
		}
	}
	return true, nil
}

// usedKinds are the kinds that one blueprint uses, each with what its plane has said of it.
type usedKinds struct {
	planes Schemas // nil if all kinds are known, since they are those of a revision
	known  map[kindKey]usedKind
}

type kindKey struct {
	target v1alpha1.Target
	gvk    schema.GroupVersionKind
}

type usedKind struct {
	kro.Kind
	document string
	err      error
}

// Resolve implements kro.Schemas.
func (k *usedKinds) Resolve(target v1alpha1.Target, gvk schema.GroupVersionKind) (kro.Kind, error) {
	key := kindKey{target, gvk}
	used, ok := k.known[key]
	switch {
	case ok:
	case k.planes == nil:
		used.err = &kro.KindNotFoundError{Target: target, GVK: gvk}
	default:
		used.Kind, used.err = k.planes.Resolve(target, gvk)
		used.document = k.planes.Document(target, gvk.GroupVersion())
		k.known[key] = used
	}
	return used.Kind, used.err
}

// all are the kinds of which is known whether and how their planes serve them.
func (k *usedKinds) all() engine.UsedKinds {
	kinds := make(engine.UsedKinds, 0, len(k.known))
	for key, used := range k.known {
		if used.err == nil || isNotServed(used.err) {
			kinds = append(kinds, engine.UsedKind{
				Target: key.target, GVK: key.gvk, Hash: used.Hash, Document: used.document, SchemaBytes: footprint.OfKind(used.Hash, used.Schema),
			})
		}
	}
	return kinds
}

// unread fails if planes could not be asked for kinds, and names them.
func (k *usedKinds) unread() (planes string, err error) {
	failures := map[v1alpha1.Target]error{}
	for key, used := range k.known {
		var over *budget.Over
		if used.err != nil && !isNotServed(used.err) && !errors.As(used.err, &over) {
			failures[key.target] = used.err
		}
	}
	var unread []string
	for _, target := range slices.Sorted(maps.Keys(failures)) {
		unread = append(unread, "the "+string(target)+" plane serves")
		err = errors.Join(err, failures[target])
	}
	return strings.Join(unread, " and that "), err
}

// revisionKind is a kind as a revision has it, with its schema.
type revisionKind struct {
	v1alpha1.RevisionKind
	schema *spec.Schema // nil if the plane did not serve the kind, or has no schema of it
}

// ofRevision are the kinds as the program's revision has them, with the exports that its nodes have them from.
func (k *usedKinds) ofRevision(program *engine.Program) []revisionKind {
	kinds := make([]revisionKind, 0, len(program.Kinds))
	for _, used := range program.Kinds {
		found := k.known[kindKey{used.Target, used.GVK}]
		kind := revisionKind{schema: found.Schema, RevisionKind: v1alpha1.RevisionKind{
			Target: used.Target, APIVersion: used.GVK.GroupVersion().String(), Kind: used.GVK.Kind,
			Resource: found.GVR.Resource, Namespaced: found.Namespaced, Managed: found.Managed, Hash: used.Hash, Document: used.Document,
		}}
		for _, node := range program.Nodes {
			if node.Target == used.Target && node.GVK == used.GVK && node.Origin.Name != "" {
				kind.Export = &v1alpha1.ExportReference{Cluster: node.Origin.Cluster.String(), Name: node.Origin.Name}
			}
		}
		kinds = append(kinds, kind)
	}
	return kinds
}
