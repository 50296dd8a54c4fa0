package lending

import (
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// OperationManagerPrefix begins the field managers of Operations.
const OperationManagerPrefix = "krop-operation-"

// bindingsPerPage bounds the memory for a list that a tenant fills.
const bindingsPerPage = 50

// hasBound says whether somebody other than krop has bound an export in the provider's workspace. Only spec.reference counts, which kcp
// has checked and keeps immutable. The provider can write the status.
func (p *Provider) hasBound(ctx context.Context, export target) (bool, error) {
	client, err := dynamic.NewForConfig(p.krop)
	if err != nil {
		return false, err
	}
	options := metav1.ListOptions{Limit: bindingsPerPage}
	for {
		page, err := client.Resource(bindings.WithVersion("v1alpha2")).List(ctx, options)
		if err != nil {
			return false, err
		}
		for i := range page.Items {
			references, _ := ReferencesOf(bindings, &page.Items[i], p.cluster) // a malformed object has none
			if slices.Contains(references, Reference{from: bindings, to: export}) && isByUser(&page.Items[i]) {
				return true, nil
			}
		}
		options.Continue = page.GetContinue()
		if options.Continue == "" {
			return false, nil
		}
	}
}

// isByUser says whether a binding has another writer, and no trace of krop. So it does not help to remove labels and managed fields.
// kcp records no creator, and a provider can forge both. That gains no export that its workspace has not bound already.
func isByUser(binding metav1.Object) bool {
	labels, writers := binding.GetLabels(), binding.GetManagedFields()
	isMarked := labels[v1alpha1.LabelInstanceUID] != "" || labels[v1alpha1.LabelRun] != "" || binding.GetAnnotations()[v1alpha1.AnnotationReleasedBy] != ""
	return !isMarked && !slices.ContainsFunc(writers, isKrop) && slices.ContainsFunc(writers, ownsReference)
}

func isKrop(entry metav1.ManagedFieldsEntry) bool {
	return v1alpha1.InstanceOfManager(entry.Manager) != "" || strings.HasPrefix(entry.Manager, OperationManagerPrefix)
}

func ownsReference(entry metav1.ManagedFieldsEntry) bool {
	owned, err := v1alpha1.OwnedFields(entry)
	return err == nil && owned.Has(fieldpath.MakePathOrDie("spec", "reference", "export", "name"))
}
