package wire

import (
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// LabelOffered is "true" on the ClusterRoles that krop prepare --offer-to grants.
const LabelOffered = "krop.opendefense.cloud/offered"

const (
	annotationKind        = "krop.opendefense.cloud/kind"
	annotationDescription = "krop.opendefense.cloud/description"
	// kcp copies annotations with this prefix to the bindings on the export's shard.
	annotationNeeds   = "extra.apis.kcp.io/krop-needs"
	annotationDefault = "extra.apis.kcp.io/krop-default-instance"
)

// Listing is what an APIExport tells consumers about its blueprint, which they may not read. The server writes it, and krop catalog
// and krop bind read it. A provider can write anything into it.
type Listing struct {
	Kind, Description string
	// DefaultInstance is KIND/NAME of the instance that each binding gets; empty for none.
	DefaultInstance string
	// Needs says where claimed resources, such as servers.example.org, come from: WORKSPACE:EXPORT, or EXPORT in the same workspace.
	Needs map[string]string
}

// Annotate writes the entry, and removes what it no longer has.
func (e Listing) Annotate(export *metav1.ObjectMeta) {
	var needs []string
	for _, resource := range slices.Sorted(maps.Keys(e.Needs)) {
		needs = append(needs, resource+"="+e.Needs[resource])
	}
	for key, value := range map[string]string{
		annotationKind: e.Kind, annotationDescription: e.Description, annotationNeeds: strings.Join(needs, ","), annotationDefault: e.DefaultInstance,
	} {
		delete(export.Annotations, key)
		if value != "" {
			metav1.SetMetaDataAnnotation(export, key, value)
		}
	}
}

// ListingIn reads the annotations of an export. Those of a binding have only the needs and the default instance.
func ListingIn(annotations map[string]string) Listing {
	entry := Listing{Kind: annotations[annotationKind], Description: annotations[annotationDescription], Needs: map[string]string{}}
	entry.DefaultInstance = annotations[annotationDefault]
	for need := range strings.SplitSeq(annotations[annotationNeeds], ",") {
		if resource, export, found := strings.Cut(need, "="); found {
			entry.Needs[resource] = export
		}
	}
	return entry
}
