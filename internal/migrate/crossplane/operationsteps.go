package crossplane

import (
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func entryOf(gvk schema.GroupVersionKind) v1alpha1.OperationKind {
	return v1alpha1.OperationKind{APIVersion: gvk.GroupVersion().String(), Kind: gvk.Kind}
}

func selectedBy(r requirement) v1alpha1.OperationObjects {
	objects := v1alpha1.OperationObjects{OperationKind: entryOf(r.gvk()), Name: r.Name}
	if objects.Namespace = r.Namespace; r.Name == "" && len(r.MatchLabels) > 0 {
		objects.Selector = &metav1.LabelSelector{MatchLabels: r.MatchLabels}
	}
	return objects
}

func (b *operationBuilder) addStep(at string, from step) {
	to := v1alpha1.OperationStep{Name: from.Step, Function: FunctionName(from.FunctionRef.Name), Input: from.Input}
	for _, c := range from.Credentials {
		if c.SecretRef == nil || c.Source == "None" {
			continue
		}
		if c.ResolvePolicy == "Optional" {
			b.note(at+".credentials", "the credentials of an Operation are required: create the Secret %s, or remove the credential", c.SecretRef.Name)
		}
		secret := v1alpha1.OperationObjects{OperationKind: entryOf(corev1.SchemeGroupVersion.WithKind("Secret")), Name: c.SecretRef.Name}
		secret.Target, secret.Namespace = v1alpha1.TargetProvider, c.SecretRef.Namespace
		to.Credentials = with(to.Credentials, c.Name, b.addRead(identifier(c.Name, "credential")+"Secret", secret))
	}
	for _, r := range from.Requirements.Resources {
		to.RequiredResources = with(to.RequiredResources, r.RequirementName, b.addRead(identifier(r.RequirementName, "required"), selectedBy(r)))
	}
	if len(from.Requirements.Schemas) > 0 {
		b.note(at+".requirements.requiredSchemas", "the functions of an Operation get no schemas: make sure that this one works without")
	}
	found := inspect(from)
	for _, r := range found.reads {
		b.addRead(plural(r.Kind), selectedBy(r))
	}
	for _, object := range found.objects {
		if object.gvk.Kind != "" {
			b.addWrite(object.gvk)
		}
	}
	if !found.complete && len(b.Produces) == 0 {
		b.note(at, "this step may return or read kinds that the Operation lacks: name them by --produces, or add them to spec.writes and spec.reads")
	}
	b.spec.Steps = append(b.spec.Steps, to)
}

// addRead adds an entry unless there is one like it, and returns its id.
func (b *operationBuilder) addRead(name string, objects v1alpha1.OperationObjects) string {
	for _, known := range b.spec.Reads {
		if reflect.DeepEqual(known.OperationObjects, objects) {
			return known.ID
		}
	}
	id := unique(name, func(id string) bool {
		return slices.ContainsFunc(b.spec.Reads, func(known v1alpha1.OperationRead) bool { return known.ID == id })
	})
	b.spec.Reads = append(b.spec.Reads, v1alpha1.OperationRead{ID: id, OperationObjects: objects})
	return id
}

// addWrite keeps the names that functions choose, as Crossplane does. But the names of instances are not unique across consumers.
func (b *operationBuilder) addWrite(gvk schema.GroupVersionKind) {
	if entry := (v1alpha1.OperationWrite{OperationKind: entryOf(gvk), ExactNames: b.spec.For == nil}); !slices.Contains(b.spec.Writes, entry) {
		b.spec.Writes = append(b.spec.Writes, entry)
	}
}

// entries are those without a target: what is watched or read, and what is written.
func (b *operationBuilder) entries() (seen, written []*v1alpha1.OperationKind) {
	if b.spec.Watch != nil {
		seen = append(seen, &b.spec.Watch.OperationKind)
	}
	for i := range b.spec.Reads {
		if b.spec.Reads[i].Target == "" {
			seen = append(seen, &b.spec.Reads[i].OperationKind)
		}
	}
	for i := range b.spec.Writes {
		written = append(written, &b.spec.Writes[i].OperationKind)
	}
	return seen, written
}

func (b *operationBuilder) isInstance(entry *v1alpha1.OperationKind) bool {
	kind := operationspec.KindOf(*entry).GroupKind()
	return b.Composites.Has(kind) || slices.ContainsFunc(b.APIs, func(a *API) bool { return a.definition.kind() == kind })
}

func (b *operationBuilder) needsHost(entry *v1alpha1.OperationKind) bool {
	gvk := operationspec.KindOf(*entry)
	return !b.isInstance(entry) && (!builtin.IsBuiltIn(gvk) || builtin.NeedsCluster(gvk))
}

// place puts all objects on one plane, since they were in one cluster.
func (b *operationBuilder) place(at string) {
	seen, written := b.entries()
	all := slices.Concat(seen, written)
	onHost := b.Target == v1alpha1.TargetHost || b.Target == "" && slices.ContainsFunc(all, b.needsHost)
	for _, entry := range all {
		switch {
		case onHost && !b.isInstance(entry):
			entry.Target = v1alpha1.TargetHost
		case b.spec.For != nil:
			entry.Target = v1alpha1.TargetConsumer
		default:
			entry.Target = v1alpha1.TargetProvider
		}
	}
	if b.spec.For != nil {
		return
	}
	if i := slices.IndexFunc(all, b.isInstance); i >= 0 {
		b.note(at, "each %s is an instance in a consumer's workspace: reach it with spec.for and the target consumer", all[i].Kind)
	}
	for _, entry := range written {
		if entry.Target == v1alpha1.TargetHost && slices.ContainsFunc(seen, func(other *v1alpha1.OperationKind) bool { return other.Kind == entry.Kind }) {
			b.note(at, "a run can't change an existing %s on the administrator's host: if it must, set host to a Host of yours in each entry", entry.Kind)
		}
	}
}
