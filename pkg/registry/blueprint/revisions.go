package blueprint

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const (
	// historyLimit is how many revisions that no instance uses can still be chosen: as many as a Deployment keeps.
	historyLimit = 10
	// historyReserve is how many more are kept. Otherwise, one could be deleted while a request is about to pin an instance to it.
	historyReserve = 3
)

// Revisions are the accepted versions of blueprints, as they are stored: GraphRevisions, which users can read, and the
// schemas of the kinds that they were compiled against. A revision never changes. Safe for concurrent use, also by several replicas.
type Revisions struct {
	records *registry.Records
	schemas *etcd.Values
}

// NewRevisions gives access to the stored revisions.
func NewRevisions(records *registry.Records, schemas *etcd.Values) *Revisions {
	return &Revisions{records: records, schemas: schemas}
}

// List returns the revisions of a blueprint, the oldest first.
func (r *Revisions) List(ctx context.Context, blueprint v1alpha1.InstanceKey) ([]*v1alpha1.GraphRevision, error) {
	stored, err := r.records.ListIn(ctx, blueprint.Cluster)
	if err != nil {
		return nil, fmt.Errorf("reading revisions: %w", err)
	}
	var revisions []*v1alpha1.GraphRevision
	for i := range stored {
		if name, _, _ := unstructured.NestedString(stored[i].Object, "spec", "blueprint"); name != blueprint.Name {
			continue
		}
		revision, err := v1alpha1.Decode[v1alpha1.GraphRevision](&stored[i])
		if err != nil {
			return nil, fmt.Errorf("revision %s: %w", stored[i].GetName(), err)
		}
		revisions = append(revisions, revision)
	}
	slices.SortFunc(revisions, func(a, b *v1alpha1.GraphRevision) int { return cmp.Compare(a.Spec.Revision, b.Spec.Revision) })
	return revisions, nil
}

// Add stores what was compiled as the next revision, unless the newest one is the same. known are the blueprint's revisions; it
// returns them with the new one.
func (r *Revisions) Add(ctx context.Context, blueprint v1alpha1.InstanceKey, spec v1alpha1.ResourceGraphDefinitionSpec, compiled *Compiled, known []*v1alpha1.GraphRevision) ([]*v1alpha1.GraphRevision, error) {
	for {
		if newest := history(known).newest(); len(known) > 0 && newest.SpecHash == compiled.Program.SpecHash && sameKinds(newest.Kinds, compiled.kinds) {
			return known, nil
		}
		revision, err := r.create(ctx, blueprint, history(known).next(spec, compiled.mayLoseData), compiled)
		if !apierrors.IsAlreadyExists(err) {
			return append(known, revision), err
		}
		if known, err = r.List(ctx, blueprint); err != nil { // another replica has created one
			return nil, err
		}
	}
}

func (r *Revisions) create(ctx context.Context, blueprint v1alpha1.InstanceKey, next v1alpha1.GraphRevisionSpec, compiled *Compiled) (*v1alpha1.GraphRevision, error) {
	next.Blueprint, next.SpecHash, next.PermissionClaims = blueprint.Name, compiled.Program.SpecHash, compiled.Program.Claims
	revision := &v1alpha1.GraphRevision{Spec: next}
	revision.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("GraphRevision"))
	revision.Name = engine.RevisionName(blueprint.Name, next.Revision)
	revision.Labels = map[string]string{v1alpha1.LabelBlueprint: engine.BlueprintLabel(blueprint.Name)}
	revision.Annotations = map[string]string{v1alpha1.AnnotationCluster: blueprint.Cluster.String()}
	schemas := map[string][]byte{}
	for _, kind := range compiled.kinds {
		name, packed, err := packSchema(kind.schema)
		if err != nil {
			return nil, err
		}
		if name != "" {
			schemas[name] = packed
		}
		kind.SchemaHash = name
		revision.Spec.Kinds = append(revision.Spec.Kinds, kind.RevisionKind)
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(revision)
	if err != nil {
		return nil, fmt.Errorf("revision %s: %w", revision.Name, err)
	}
	if err := r.putSchemas(ctx, schemas); err != nil {
		return nil, err
	}
	if err := r.records.Create(ctx, &unstructured.Unstructured{Object: object}); err != nil {
		return nil, fmt.Errorf("storing revision %s: %w", revision.Name, err)
	}
	// Again: whoever deletes unused schemas may have done so before this revision was stored.
	return revision, r.putSchemas(ctx, schemas)
}

// Kinds are what a revision was compiled against.
func (r *Revisions) Kinds(ctx context.Context, revision *v1alpha1.GraphRevision) (*usedKinds, error) {
	kinds := &usedKinds{known: map[kindKey]usedKind{}}
	for _, kind := range revision.Spec.Kinds {
		gvk := schema.FromAPIVersionAndKind(kind.APIVersion, kind.Kind)
		known := kro.KnownSchema(kind.Hash, kind.Kind)
		if known == nil {
			var err error
			if known, err = r.getSchema(ctx, kind.SchemaHash); err != nil {
				return nil, fmt.Errorf("schema of %s: %w", gvk, err)
			}
		}
		used := usedKind{document: kind.Document, Kind: kro.Kind{
			GVR: gvk.GroupVersion().WithResource(kind.Resource), Namespaced: kind.Namespaced, Schema: known, Hash: kind.Hash, Managed: kind.Managed,
		}}
		if kind.Hash == "" {
			used.err = &kro.KindNotFoundError{Target: kind.Target, GVK: gvk}
		}
		kinds.known[kindKey{kind.Target, gvk}] = used
	}
	return kinds, nil
}

// Prune deletes old revisions that no instance uses, but for the latest of them.
func (r *Revisions) Prune(ctx context.Context, revisions []*v1alpha1.GraphRevision, used sets.Set[int64]) error {
	old := beyond(historyLimit+historyReserve, revisions, used)
	if len(old) == 0 {
		return nil
	}
	return r.delete(ctx, old)
}

// beyond are the revisions that no instance uses, without the latest ones up to a limit, and without the newest revision of all.
func beyond(limit int, revisions []*v1alpha1.GraphRevision, used sets.Set[int64]) []*v1alpha1.GraphRevision {
	if len(revisions) == 0 {
		return nil
	}
	unused := slices.DeleteFunc(slices.Clone(revisions[:len(revisions)-1]), func(revision *v1alpha1.GraphRevision) bool {
		return used.Has(revision.Spec.Revision)
	})
	return unused[:max(0, len(unused)-limit)]
}

// DeleteAll deletes the revisions of a blueprint that is gone.
func (r *Revisions) DeleteAll(ctx context.Context, blueprint v1alpha1.InstanceKey) error {
	revisions, err := r.List(ctx, blueprint)
	if err != nil || len(revisions) == 0 {
		return err
	}
	return r.delete(ctx, revisions)
}

// delete deletes revisions, and the schemas that none of the others uses.
func (r *Revisions) delete(ctx context.Context, revisions []*v1alpha1.GraphRevision) error {
	candidates := sets.New[string]()
	var failures []error
	for _, revision := range revisions {
		key := v1alpha1.InstanceKey{Cluster: logicalcluster.From(revision), Name: revision.Name}
		if err := r.records.Delete(ctx, key); err != nil && !apierrors.IsNotFound(err) {
			failures = append(failures, fmt.Errorf("deleting revision %s: %w", revision.Name, err))
			continue
		}
		for _, kind := range revision.Spec.Kinds {
			candidates.Insert(kind.SchemaHash)
		}
	}
	return errors.Join(append(failures, r.deleteUnusedSchemas(ctx, candidates.Delete("")))...)
}

// usedSchemas are the schemas that stored revisions use, of all workspaces.
func (r *Revisions) usedSchemas(ctx context.Context) (sets.Set[string], error) {
	stored, err := r.records.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading revisions: %w", err)
	}
	used := sets.New[string]()
	for i := range stored {
		kinds, _, _ := unstructured.NestedSlice(stored[i].Object, "spec", "kinds")
		for _, kind := range kinds {
			if fields, ok := kind.(map[string]any); ok {
				hash, _ := fields["schemaHash"].(string)
				used.Insert(hash)
			}
		}
	}
	return used, nil
}

// sameKinds says whether a blueprint would be compiled against the same.
func sameKinds(stored []v1alpha1.RevisionKind, compiled []revisionKind) bool {
	if len(stored) != len(compiled) {
		return false
	}
	known := map[string]bool{}
	for _, kind := range stored {
		known[identityOf(kind)] = true
	}
	return !slices.ContainsFunc(compiled, func(kind revisionKind) bool { return !known[identityOf(kind.RevisionKind)] })
}

func identityOf(kind v1alpha1.RevisionKind) string {
	export := v1alpha1.ExportReference{}
	if kind.Export != nil {
		export = *kind.Export
	}
	return fmt.Sprint(kind.Target, kind.APIVersion, kind.Kind, kind.Hash, export)
}

// maxUnpacked bounds what is unpacked of a schema: text of schemas shrinks to a tenth, not to a thousandth.
const maxUnpacked = 64 << 20

// Schemas are stored by the hash of their content, compressed: many revisions use the same, and that of a
// Deployment alone has 200 KB.

// packSchema returns the name and the stored form of a schema; no name if there is none.
func packSchema(schema *spec.Schema) (name string, packed []byte, err error) {
	if schema == nil {
		return "", nil, nil
	}
	content, err := json.Marshal(schema)
	if err != nil {
		return "", nil, fmt.Errorf("encoding a schema: %w", err)
	}
	var buffer bytes.Buffer
	writer := gzip.NewWriter(&buffer)
	if _, err := writer.Write(content); err != nil {
		return "", nil, fmt.Errorf("compressing a schema: %w", err)
	}
	if err := writer.Close(); err != nil {
		return "", nil, fmt.Errorf("compressing a schema: %w", err)
	}
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:]), buffer.Bytes(), nil
}

// putSchemas stores schemas. One that is stored already gets a new version, so that nobody deletes it as unused.
func (r *Revisions) putSchemas(ctx context.Context, schemas map[string][]byte) error {
	for name, packed := range schemas {
		stored, err := r.schemas.Touch(ctx, name)
		if err == nil && !stored {
			err = r.schemas.Put(ctx, name, packed)
		}
		if err != nil {
			return fmt.Errorf("storing a schema: %w", err)
		}
	}
	return nil
}

// getSchema reads a schema; nil if it has no name.
func (r *Revisions) getSchema(ctx context.Context, name string) (*spec.Schema, error) {
	if name == "" {
		return nil, nil
	}
	packed, _, err := r.schemas.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	if packed == nil {
		return nil, fmt.Errorf("it is not stored")
	}
	reader, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	schema := &spec.Schema{}
	if err := json.NewDecoder(io.LimitReader(reader, maxUnpacked)).Decode(schema); err != nil {
		return nil, err
	}
	return schema, nil
}

// deleteUnusedSchemas deletes the schemas that no revision uses. One that is written again meanwhile has another version then, and
// stays.
func (r *Revisions) deleteUnusedSchemas(ctx context.Context, names sets.Set[string]) error {
	versions := map[string]int64{}
	for name := range names {
		_, version, err := r.schemas.Get(ctx, name)
		if err != nil {
			return err
		}
		versions[name] = version
	}
	used, err := r.usedSchemas(ctx) // after the versions were read
	if err != nil {
		return err
	}
	for name, version := range versions {
		if used.Has(name) || version == 0 {
			continue
		}
		if err := r.schemas.Delete(ctx, name, version); err != nil {
			return fmt.Errorf("deleting a schema: %w", err)
		}
	}
	return nil
}
