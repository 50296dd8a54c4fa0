package packages

import (
	"cmp"
	"context"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

var (
	// consents are the annotations that let a harmful edit pass. A blueprint gets them from the Package, and never from the publisher.
	consents = []string{v1alpha1.AnnotationAllowDataLoss, v1alpha1.AnnotationAllowBreaking}
	// once has the annotations that give a consent for one write.
	once = map[string]string{
		v1alpha1.AnnotationAllowDataLoss: v1alpha1.AnnotationAllowDataLossOnce, v1alpha1.AnnotationAllowBreaking: v1alpha1.AnnotationAllowBreakingOnce,
	}
)

// consentsOfWrite are those that a request gives for its own revision.
func consentsOfWrite(p *v1alpha1.Package) map[string]string {
	given := map[string]string{}
	for key, annotation := range once {
		if value, isGiven := p.Annotations[annotation]; isGiven {
			given[key] = value
		}
	}
	return given
}

// consentsOf are those of the current revision, or else of the Package's annotations.
func consentsOf(p *v1alpha1.Package) map[string]string {
	given := map[string]string{}
	for _, key := range consents {
		if value, isGiven := p.Annotations[key]; isGiven {
			given[key] = value
		}
	}
	if current := p.Status.Current(); current != nil {
		maps.Copy(given, current.Consents)
	}
	return given
}

func isConsent(cause metav1.StatusCause) bool {
	return slices.ContainsFunc(consents, func(key string) bool { return cause.Field == annotationPath(key).String() })
}

// needsConsent says whether an edit is rejected for what it does to existing instances.
func needsConsent(rejection error) bool { return slices.ContainsFunc(causesOf(rejection), isConsent) }

// isPublished says whether a blueprint's spec is stored as a revision, which then has what allow-data-loss has named.
func isPublished(live *unstructured.Unstructured) bool {
	blueprint, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](live)
	return err == nil && blueprint.Status.ObservedSpecHash == engine.SpecHash(blueprint.Spec)
}

// withdrawConsents removes what krop has copied to blueprints for its own writes, so that it covers no later edit.
func (in *installation) withdrawConsents(ctx context.Context) error {
	for key, live := range in.live {
		if key.kind != kindBlueprint || !in.lists(key) || len(in.copiedConsents(live)) == 0 {
			continue
		}
		if _, err := in.Installable[key.kind].Records.EditMetadata(ctx, kinds.KeyOf(live).Record(), in.withdrawFrom); err != nil {
			return err
		}
	}
	return nil
}

func (in *installation) withdrawFrom(blueprint *unstructured.Unstructured) {
	copied := in.copiedConsents(blueprint)
	if len(copied) == 0 || !isPublished(blueprint) {
		return
	}
	annotations, m := blueprint.GetAnnotations(), markOf(blueprint)
	maps.DeleteFunc(annotations, func(key, _ string) bool { return slices.Contains(copied, key) })
	m.Consents, m.Source = nil, cmp.Or(m.Source, pinNamed(currentPins(in.p), packageOf(blueprint)).Source)
	annotations[v1alpha1.AnnotationPackageContent] = m.String()
	blueprint.SetAnnotations(annotations)
}

// copiedConsents leaves out those that the provider has set on the blueprint. A mark of storage format 5 has no source and lists none:
// there, a copy is what equals the Package's annotation.
func (in *installation) copiedConsents(blueprint *unstructured.Unstructured) []string {
	if m := markOf(blueprint); m.Source != "" || m.Hash == "" {
		return m.Consents
	}
	return slices.DeleteFunc(slices.Clone(consents), func(key string) bool {
		return in.p.Annotations[key] == "" || in.p.Annotations[key] != blueprint.GetAnnotations()[key]
	})
}
