package crossplane

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Options say where a blueprint's resources go.
type Options struct {
	// Target is consumer or host. If it is empty, it is host unless a workspace serves all kinds.
	Target v1alpha1.Target
	// Kinds are those whose definitions are known.
	Kinds *builtin.Set
	// Composites are the kinds that krop serves itself. Their objects stay in the consumer's workspace.
	Composites sets.Set[schema.GroupKind]
	// APIs are all that are imported together.
	APIs []*API
	// Isolate sets spec.pipeline.composite.isolate.
	Isolate bool
}

// builder makes one blueprint.
type builder struct {
	*API
	Options
	spec     v1alpha1.ResourceGraphDefinitionSpec
	found    []Note
	ids      sets.Set[string]
	idOfKind map[schema.GroupVersionKind]string
}

// reservedIDs are those of the compiler's reserved words that an id could become here.
var reservedIDs = []string{"dependencies", "externalRefs", "externalReferences", "items", "resources", "variables", "vars"}

// Blueprint returns the blueprint as YAML, from all that is known so far.
func (a *API) Blueprint(options Options) (string, []Note, error) {
	b := a.newBuilder(options)
	b.chooseTarget(slices.ContainsFunc(a.kinds(), b.needsCluster) || b.isAskedForDetails())
	var err error
	if b.spec.Schema, err = b.schema(); err != nil {
		return "", nil, err
	}
	b.spec.Pipeline.Composite = b.composite()
	if err := b.addReads(a.learned.reads, nil, func(message string) { b.notePipeline("%s", message) }); err != nil {
		return "", nil, err
	}
	b.addProduced()
	b.checkKinds()
	b.warnOfNested()
	return b.finish(b.addSteps)
}

func (a *API) newBuilder(options Options) *builder {
	return &builder{
		API: a, Options: options, found: slices.Clone(a.notes), ids: sets.New(reservedIDs...), idOfKind: map[schema.GroupVersionKind]string{},
		spec: v1alpha1.ResourceGraphDefinitionSpec{Pipeline: &v1alpha1.Pipeline{}},
	}
}

func (b *builder) chooseTarget(needsHost bool) {
	if b.Target == v1alpha1.TargetHost || (b.Target == "" && needsHost) {
		b.spec.DefaultTarget, b.spec.Hosts = v1alpha1.TargetHost, &v1alpha1.Hosts{Namespaces: v1alpha1.NamespacesIsolated}
	}
}

// finish adds the steps of all Compositions, and writes the blueprint.
func (b *builder) finish(addSteps func(*composition) error) (string, []Note, error) {
	for _, c := range b.compositions {
		if err := addSteps(c); err != nil {
			return "", nil, err
		}
	}
	text, err := write("ResourceGraphDefinition", b.name(), b.spec)
	return text, b.found, err
}

// name is the definition's, which has the group: two kinds of one name can be imported together.
func (a *API) name() string {
	guessed, _ := meta.UnsafeGuessKindToResource(a.GVK())
	return cmp.Or(a.names().Plural, guessed.Resource) + "." + guessed.Group
}

// warnOfNested names the APIs that must be published before the blueprint compiles.
func (b *builder) warnOfNested() {
	nested := sets.New[string]()
	for _, gvk := range b.kinds() {
		if b.Composites.Has(gvk.GroupKind()) && !b.Owns(gvk.GroupKind()) {
			nested.Insert(`"krop bind WORKSPACE:` + b.exportOf(gvk) + `"`)
		}
	}
	if len(nested) > 0 {
		b.notePipeline("this Composition uses other blueprints: apply them first, or apply the output twice. "+
			"If they are in another workspace, or before krop migrate, run %s in yours",
			strings.Join(sets.List(nested), ", "))
	}
}

// exportOf is the name by which a composite kind is bound.
func (b *builder) exportOf(gvk schema.GroupVersionKind) string {
	if i := slices.IndexFunc(b.APIs, func(other *API) bool { return other.GVK().GroupKind() == gvk.GroupKind() }); i >= 0 {
		return b.APIs[i].name()
	}
	resource, _ := meta.UnsafeGuessKindToResource(gvk)
	if known, err := b.Kinds.Resolve(v1alpha1.TargetConsumer, gvk); err == nil {
		resource = known.GVR
	}
	return resource.GroupResource().String()
}

func (b *builder) onHost(gvk schema.GroupVersionKind) bool {
	return b.spec.DefaultTarget != "" && b.targetOf(gvk) == ""
}

func (b *builder) needsCluster(gvk schema.GroupVersionKind) bool {
	return !b.Composites.Has(gvk.GroupKind()) && (!builtin.IsBuiltIn(gvk) || builtin.NeedsCluster(gvk))
}

// targetOf is empty for the blueprint's default.
func (b *builder) targetOf(gvk schema.GroupVersionKind) v1alpha1.Target {
	if b.spec.DefaultTarget != "" && b.Composites.Has(gvk.GroupKind()) {
		return v1alpha1.TargetConsumer
	}
	return ""
}

func (b *builder) note(object *unstructured.Unstructured, at, message string) {
	b.found = append(b.found, Note{Object: object, Field: at, Message: message})
}

// notePipeline is for what no single step is the cause of.
func (b *builder) notePipeline(format string, args ...any) {
	first, at := b.compositions[0], "spec.pipeline"
	if first.hasResourcesMode() {
		at = "spec.resources"
	}
	b.note(first.object, at, fmt.Sprintf(format, args...))
}

// add gives the resource an id that is like the name, and returns it.
func (b *builder) add(name string, resource v1alpha1.Resource) string {
	resource.ID = unique(name, b.ids.Has)
	b.ids.Insert(resource.ID)
	b.spec.Resources = append(b.spec.Resources, resource)
	return resource.ID
}

// plural is an id for objects of a kind.
func plural(kind string) string {
	id := identifier(kind, "kind")
	switch {
	case strings.HasSuffix(id, "s"), strings.HasSuffix(id, "x"), strings.HasSuffix(id, "ch"):
		return id + "es"
	case strings.HasSuffix(id, "y") && len(id) > 1 && !strings.ContainsAny(id[len(id)-2:], "aeou"):
		return id[:len(id)-1] + "ies"
	default:
		return id + "s"
	}
}
