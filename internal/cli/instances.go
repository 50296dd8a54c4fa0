package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/validate/content"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Stand-ins for what an instance has once it is stored.
const (
	offlineConsumer = logicalcluster.Name("consumer")
	offlineUID      = "00000000-0000-0000-0000-000000000000"
)

// blueprintFor is the first blueprint that serves a kind, or else the first that defines it; nil if none does.
func (in *inputs) blueprintFor(gvk schema.GroupVersionKind) (found *blueprint) {
	for _, b := range in.blueprints {
		if b.defines() != gvk.GroupKind() {
			continue
		}
		if b.program != nil && b.kind.In(gvk.Version) != nil {
			return b
		}
		found = cmp.Or(found, b)
	}
	return found
}

// others are the objects that an instance may find, as children or to read.
func (in *inputs) others(instance *document) (objects []*unstructured.Unstructured) {
	for _, d := range in.documents {
		if d != instance && !isBlueprint(d.Object) {
			objects = append(objects, d.Object)
		}
	}
	return objects
}

// givenTo is others for a simulation.
func (in *inputs) givenTo(instance *document) givenObjects {
	if in.given == nil {
		in.given = new(givenOf(in.others(nil)))
	}
	return in.given.without(instance.Object)
}

// prepare validates an instance as krop does when it is created, and returns it as it would be stored.
func (b *blueprint) prepare(sent *unstructured.Unstructured) (*unstructured.Unstructured, field.ErrorList) {
	of := b.kind.In(sent.GroupVersionKind().Version)
	if of == nil {
		var served []string
		for _, version := range b.kind.Versions() {
			served = append(served, version.GVK().GroupVersion().String())
		}
		return nil, field.ErrorList{field.NotSupported(field.NewPath("apiVersion"), sent.GetAPIVersion(), served)}
	}
	instance, errs := admit(of, sent, budget.InstanceBytes)
	if errs = append(errs, b.checkDataPolicy(sent)...); len(errs) > 0 {
		return nil, errs
	}
	instance, err := b.kind.Convert(instance)
	if err != nil {
		return nil, invalidAt(field.NewPath("spec"), err)
	}
	if of != b.kind {
		errs = b.kind.Normalize(context.Background(), instance, nil)
	}
	if status, has := sent.DeepCopy().Object["status"]; has {
		instance.Object["status"] = status // an instance that was read from a server is planned with its inventory
	}
	instance.SetUID(cmp.Or(instance.GetUID(), offlineUID))
	if created := instance.GetCreationTimestamp(); created.IsZero() {
		instance.SetCreationTimestamp(metav1.Unix(0, 0))
	}
	instance.SetGeneration(max(1, instance.GetGeneration()))
	return instance, errs
}

func (b *blueprint) checkDataPolicy(instance *unstructured.Unstructured) field.ErrorList {
	chosen, allowed := v1alpha1.DeletionPolicy(instance.GetAnnotations()[v1alpha1.AnnotationDataPolicy]), b.program.DataPolicies()
	if chosen == "" || slices.Contains(allowed, chosen) {
		return nil
	}
	at := field.NewPath("metadata", "annotations").Key(v1alpha1.AnnotationDataPolicy)
	return field.ErrorList{field.Invalid(at, chosen, fmt.Sprintf("the provider allows %v", allowed))}
}

// failuresOf are the expressions that fail on an instance, and the metadata of children that no API server accepts.
func (d *document) failuresOf(plan *engine.Plan, instance *unstructured.Unstructured) (problems []problem) {
	if plan.HostError != nil {
		return []problem{d.problem(cmp.Or(plan.HostError.Fields...), plan.HostError.Error())}
	}
	if plan.PipelineError != nil {
		return []problem{d.problem("", plan.PipelineError.Error())}
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.Err != nil {
			problems = append(problems, d.problem(cmp.Or(node.Err.Fields...), node.Err.Error()))
		}
		for _, child := range node.Children {
			object, at := withoutMarks(child.Object, instance), field.NewPath("metadata")
			for _, err := range apivalidation.ValidateObjectMetaAccessor(object, object.GetNamespace() != "", nameRuleOf(node.GVK), at) {
				problems = append(problems, d.problem("", fmt.Sprintf("resource %q: %v", node.ID, err)))
			}
		}
	}
	if plan.StatusError != nil {
		problems = append(problems, d.problem("", plan.StatusError.Error()))
	}
	return problems
}

// nameRuleOf is a rule that all names of a kind keep. No schema has these rules, and a server's may be stricter.
func nameRuleOf(gvk schema.GroupVersionKind) apivalidation.ValidateNameFunc {
	switch {
	case gvk.Group == "" && (gvk.Kind == "Namespace" || gvk.Kind == "Service"):
		return apivalidation.NameIsDNSLabel
	case gvk.Group == "rbac.authorization.k8s.io",
		slices.Contains([]string{"APIService", "CertificateSigningRequest", "CSIDriver", "Event", "IPAddress", "PodDisruptionBudget"}, gvk.Kind):
		return func(name string, _ bool) []string { return content.IsPathSegmentName(name) }
	default:
		return apivalidation.NameIsDNSSubdomain
	}
}
