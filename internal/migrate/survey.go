package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// survey reads anew whatever has not begun to move, and finds what is in the way. It writes nothing.
func (m *migration) survey(ctx context.Context) error {
	if err := m.findBlueprints(ctx); err != nil {
		return err
	}
	records, err := items(m.provider.Resource(configMaps).List(ctx, metav1.ListOptions{LabelSelector: labelLiveness + "=true"}))
	if err != nil {
		return err
	}
	for _, a := range m.saved.APIs {
		if m.findPaths(ctx, a); a.Begun {
			m.checkDeleted(ctx, a)
			continue
		}
		if err := errors.Join(m.checkShardsSeen(ctx, a.exportKey()), m.surveyAPI(ctx, a, records)); err != nil {
			return fmt.Errorf("blueprint %s: %w", a.Blueprint.GetName(), err)
		}
	}
	if err := m.checkAdmission(ctx); err != nil {
		return err
	}
	if err := m.kcp.CheckHomeBinding(ctx, m.cluster); err != nil {
		m.blockers.add("krop's blueprint kind cannot be bound. Install krop, or name its workspace by --workspace: %v", err)
	}
	return m.checkStopped(ctx, records)
}

// findBlueprints reads them from the workspace until their kind is deleted. After that, those in the file count.
func (m *migration) findBlueprints(ctx context.Context) error {
	definition, err := m.kcp.OtherBlueprintKind(ctx, m.cluster)
	switch known := m.saved.Definition; {
	case err != nil:
		return err
	case definition == nil || definition.GetDeletionTimestamp() != nil:
		if known == nil {
			return errors.New("this workspace has no blueprints of krop-controller. To continue a migration, name its file by --file")
		}
		return nil
	case known != nil && known.GetUID() != definition.GetUID():
		return fmt.Errorf("the %s %s was created again after %s was written: delete it to continue, or begin with another file", definition.GetKind(), definition.GetName(), m.File)
	case slices.ContainsFunc(m.saved.APIs, func(a *api) bool { return a.Begun }):
		return fmt.Errorf("%s is ahead of the workspace: if kcp was restored, begin with another file", m.File)
	}
	m.saved.Definition, m.saved.APIs, m.saved.Unpublished, m.replacesKind = definition, nil, nil, true
	if bound, _, _ := unstructured.NestedSlice(definition.Object, "status", "boundResources"); len(bound) > 1 {
		m.blockers.add("The APIBinding %s has to be deleted, but also binds other kinds than blueprints.", definition.GetName())
	}
	found, err := items(m.provider.Resource(blueprints).List(ctx, metav1.ListOptions{}))
	for _, object := range found {
		err = errors.Join(err, m.addBlueprint(ctx, object))
	}
	return err
}

func (m *migration) addBlueprint(ctx context.Context, object *unstructured.Unstructured) error {
	name, _, _ := unstructured.NestedString(object.Object, "status", "exportedAPI")
	switch {
	case object.GetDeletionTimestamp() != nil:
		m.blockers.add("Blueprint %s is being deleted. Let krop-controller finish that.", object.GetName())
	case name == "":
		m.saved.Unpublished = append(m.saved.Unpublished, object)
	case slices.ContainsFunc(m.saved.APIs, func(a *api) bool { return a.Export.GetName() == name }):
		m.blockers.add("Several blueprints publish %s. Stop krop-controller; then delete all but one, and remove their finalizers.", name)
	default:
		export, err := m.provider.Resource(exports).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return fmt.Errorf("blueprint %s: %w", object.GetName(), err)
		}
		m.saved.APIs = append(m.saved.APIs, &api{Blueprint: object, Export: export})
	}
	return nil
}

func (m *migration) surveyAPI(ctx context.Context, a *api, records []*unstructured.Unstructured) error {
	program, err := m.compile(ctx, a)
	if program == nil {
		return err
	}
	if isOutdated, err := m.checkOutdated(ctx, a, program); isOutdated || err != nil {
		return err
	}
	served, err := kind.Of(program)
	if err != nil {
		return err
	}
	a.Resource, a.Instances = served.GVR(), nil
	if _, err := m.readInstances(ctx, a); err != nil {
		return err
	}
	m.findRecords(a, records)
	m.checkMetadataReads(a, program)
	missing, err := m.kcp.MissingAcceptances(ctx, program)
	if err != nil {
		return err
	}
	m.askConsumers(a, missing)
	for _, i := range a.Instances {
		err := m.surveyChildren(ctx, program, a.keyOf(i.Object), i)
		m.checkInstance(ctx, served, i)
		if _, asked := missing[logicalcluster.From(i.Object)]; err != nil && !(asked && apierrors.IsForbidden(err)) {
			return fmt.Errorf("%s: %w", i, err)
		}
	}
	return nil
}

// compile compiles a blueprint as krop will. There is no program if the blueprint blocks the migration.
func (m *migration) compile(ctx context.Context, a *api) (*engine.Program, error) {
	typed, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](creatable(a.Blueprint))
	if err != nil {
		return nil, err
	}
	if m.Host == nil && slices.ContainsFunc(typed.Spec.Resources, func(r v1alpha1.Resource) bool { return r.Target == v1alpha1.TargetHost }) {
		m.blockers.add("Blueprint %s uses the host. Name it by --host-kubeconfig.", typed.Name)
		return nil, nil
	}
	compiler := blueprint.Compiler{Schemas: blueprint.PlaneSchemas(m.planes), Claims: m.kcp.Claims}
	switch compiled, err := compiler.Compile(ctx, m.cluster, typed); {
	case apierrors.IsInvalid(err):
		m.blockers.add("Correct the blueprint: %v", err)
	case err != nil:
		return nil, err
	case compiled.Program.Export != a.exportKey():
		m.blockers.add("krop would publish blueprint %s as %s instead of %s.", typed.Name, compiled.Program.Export.Name, a.Export.GetName())
	default:
		return compiled.Program, nil
	}
	return nil, nil
}

func (m *migration) findRecords(a *api, records []*unstructured.Unstructured) {
	a.Records = slices.DeleteFunc(slices.Clone(records), func(record *unstructured.Unstructured) bool {
		return record.GetLabels()[v1alpha1.LabelBlueprint] != a.Export.GetName()
	})
	uids := sets.New[string]()
	for _, i := range a.Instances {
		uids.Insert(string(i.Object.GetUID()))
	}
	for _, record := range a.Records {
		if uid := record.GetLabels()[v1alpha1.LabelInstanceUID]; !uids.Has(uid) {
			m.changes.add("The instance of the liveness record %s was not found. Nobody will manage the objects with the label %s=%s.", record.GetName(), v1alpha1.LabelInstanceUID, uid)
		}
	}
}

// checkMetadataReads finds expressions whose values change, such as a password that is seeded with the instance's UID.
func (m *migration) checkMetadataReads(a *api, program *engine.Program) {
	for _, field := range []string{"uid", "creationTimestamp", "generation"} {
		if len(a.Instances) > 0 && slices.ContainsFunc(program.MetadataReads, func(path []string) bool { return len(path) == 0 || path[0] == field }) {
			m.changes.add("Blueprint %s reads metadata.%s. Instances get a new one, so the values that depend on it change.", program.Blueprint, field)
		}
	}
}

func (m *migration) askConsumers(a *api, missing map[logicalcluster.Name]kcp.Acceptance) {
	for _, cluster := range slices.Sorted(maps.Keys(missing)) {
		list, needed := &m.notes, missing[cluster]
		if slices.ContainsFunc(a.Instances, func(i *instance) bool { return logicalcluster.From(i.Object) == cluster }) {
			list = &m.blockers
		}
		list.add("The consumer in workspace %s has to accept the claim on %s:", workspaceName(a.paths, cluster), strings.Join(needed.Resources, ", "))
		list.addCommand("kubectl patch apibinding " + advice.ShellWord(needed.Binding) + " --type=merge -p " + advice.ShellWord(needed.Patch))
	}
}

func (m *migration) checkInstance(ctx context.Context, served *kind.Kind, i *instance) {
	next := i.successor()
	if engine.Marked(i.Object) {
		m.blockers.add("%s is the child of another instance, and could not keep its UID.", i)
	}
	if finalizers := next.GetFinalizers(); len(finalizers) > 0 {
		m.changes.add("%s has the finalizers %s. Their controllers will see its deletion: stop them meanwhile.", i, strings.Join(finalizers, ", "))
	}
	if i.Done && !m.replacesKind {
		m.changes.add("%s is being deleted. Its children stay: delete them after the migration.", i)
		for _, c := range i.Children {
			m.changes.add("%s stays, and nobody manages it.", c)
		}
	} else if i.Done {
		m.changes.add("%s is being deleted. Unless krop-controller finishes that, its children stay.", i)
	} else if errs := served.Normalize(ctx, next, nil); len(errs) > 0 {
		m.blockers.add("Correct %s: %v", i, errs.ToAggregate())
	}
}
