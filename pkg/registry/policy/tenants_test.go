package policy

import (
	"errors"
	"strings"
	"testing"

	v1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

func TestMutatingRulesSeeTheConsumerOfTheRequestAndNotOneThatTheObjectNames(t *testing.T) {
	e := enforcing(t, &rules{
		mutatingPolicies: []*v1.MutatingAdmissionPolicy{{Spec: v1.MutatingAdmissionPolicySpec{
			MatchConstraints: &v1.MatchResources{NamespaceSelector: &metav1.LabelSelector{}, ObjectSelector: &metav1.LabelSelector{}},
			Mutations: []v1.Mutation{{PatchType: v1.PatchTypeJSONPatch, JSONPatch: &v1.JSONPatch{
				Expression: `[JSONPatch{op: "add", path: "/metadata/annotations/seen", value: object.metadata.annotations["kcp.io/cluster"]}]`,
			}}},
		}}},
		mutatingBindings: []*v1.MutatingAdmissionPolicyBinding{{}},
	}, upgraded)
	crd, err := manifests.Definition(manifests.OrphanCRD)
	must(t, err)
	of, err := kind.New(crd)
	must(t, err)
	admit, err := e.For(t.Context(), Request{Consumer: "alpha", Served: &registry.Served{
		Export: v1alpha1.ExportKey{Cluster: workspace}, Kind: of, Program: &engine.Program{Blueprint: blueprint},
	}})
	must(t, err)
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(of.GVK())
	v1alpha1.Annotate(object, v1alpha1.AnnotationCluster, "beta")
	attributes := admission.NewAttributesRecord(object, nil, of.GVK(), "", "one", of.GVR(), "", admission.Create, nil, false, nil)
	must(t, admit.(admission.MutationInterface).Admit(t.Context(), attributes, of.Scope()))
	if seen := object.GetAnnotations()["seen"]; seen != "alpha" {
		t.Errorf("the rule has seen the consumer %q", seen)
	}
}

func TestNoWritePassesBeforeItsProvidersRulesAreKnown(t *testing.T) {
	served := &registry.Served{Export: v1alpha1.ExportKey{Cluster: "other"}, Program: &engine.Program{Blueprint: blueprint}}
	_, err := enforcing(t, &rules{}, upgraded).For(t.Context(), Request{Served: served})
	if _, retries := apierrors.SuggestsClientDelay(err); !retries {
		t.Errorf("got %v", err)
	}
}

func TestConsumersDoNotReadWhyParamsAreUnreadable(t *testing.T) {
	denial := apierrors.NewForbidden(schema.GroupResource{Resource: "secrets"}, "price-list", errors.New("no right"))
	if err := (paramReader{step: &step{}}).redacted(denial); err == nil || strings.Contains(err.Error(), "price-list") {
		t.Errorf("got %v", err)
	}
}
