package volumes

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Set is what a StatefulSet says about its claims.
type Set struct {
	object *unstructured.Unstructured
	// sizes are by the name of the claim template. That of a template without a valid size is zero.
	sizes map[string]resource.Quantity
}

// Of is false unless a child is a StatefulSet with claim templates, on a plane that runs it. The object may be planned, live or nil.
func Of(key v1alpha1.ObjectKey, object *unstructured.Unstructured) (Set, bool) {
	if object == nil || key.GroupResource != workloads.StatefulSets.GroupResource() || key.Target != v1alpha1.TargetHost {
		return Set{}, false
	}
	s := Set{object: object, sizes: map[string]resource.Quantity{}}
	for _, template := range workloads.Of(object).ClaimTemplates() {
		if template.Object != nil {
			s.sizes[template.GetName()] = sizeOf(template)
		}
	}
	return s, len(s.sizes) > 0
}

// requestField is the same in a claim and in its template.
var requestField = []string{"spec", "resources", "requests", "storage"}

// plausibleSize keeps large exponents from resource.ParseQuantity, which takes unbounded time for them.
var plausibleSize = regexp.MustCompile(`^\+?[0-9.]{1,32}([A-Za-z]{0,2}|[eE][+-]?[0-9]{1,2})$`)

func sizeOf(template *unstructured.Unstructured) resource.Quantity {
	value, _, _ := unstructured.NestedFieldNoCopy(template.Object, requestField...)
	text := strings.TrimSpace(fmt.Sprint(value))
	if !plausibleSize.MatchString(text) {
		return resource.Quantity{}
	}
	size, _ := resource.ParseQuantity(text) // it is zero after an error
	return size
}

// HeldSizes are the sizes that a planned child would change in its claim templates. Kubernetes lets none change, and a new StatefulSet
// would lose what others have set, such as its replicas. A size that is not valid is not held, so that the API server rejects it.
func HeldSizes(key v1alpha1.ObjectKey, planned, live *unstructured.Unstructured) (held engine.HeldFields) {
	wanted, hasClaims := Of(key, planned)
	present, exists := Of(key, live)
	if !hasClaims || !exists {
		return nil
	}
	liveTemplates := workloads.Of(live).ClaimTemplates()
	for i, template := range workloads.Of(planned).ClaimTemplates() {
		isInPlace := i < len(liveTemplates) && liveTemplates[i].GetName() == template.GetName()
		if isInPlace && wanted.compare(template.GetName(), present) != 0 {
			held = append(held, engine.HeldField{Path: slices.Concat(workloads.ClaimTemplatesPath, []string{strconv.Itoa(i)}, requestField)})
		}
	}
	return held
}

// Exceeds says whether one of the templates that both have is larger in this one.
func (s Set) Exceeds(other Set) bool {
	for template := range s.sizes {
		if s.compare(template, other) > 0 {
			return true
		}
	}
	return false
}

// compare is 0 unless both have a valid size for the template.
func (s Set) compare(template string, other Set) int {
	size, others := s.sizes[template], other.sizes[template]
	if size.IsZero() || others.IsZero() {
		return 0
	}
	return size.Cmp(others)
}

// ordinals are those of the replicas that are to run.
func (s Set) ordinals() (first, end int64) {
	first, _, _ = unstructured.NestedInt64(s.object.Object, "spec", "ordinals", "start")
	replicas, _ := workloads.Of(s.object).Replicas()
	return first, first + replicas
}

// ordinalsWithData is ordinals, but a StatefulSet that is scaled to zero still has its data in the claims of the first replica.
func (s Set) ordinalsWithData() (first, end int64) {
	first, end = s.ordinals()
	whenScaled, _, _ := unstructured.NestedString(s.object.Object, "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled")
	if whenScaled == string(appsv1.DeletePersistentVolumeClaimRetentionPolicyType) {
		return first, end
	}
	return first, max(end, first+1)
}
