package claimscope

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Annotation has the Offer of an APIExport. kcp copies annotations with this prefix to the bindings on the export's shard.
const Annotation = "extra.apis.kcp.io/krop-own-claims"

// alwaysWide are the resources that krop itself uses in consumers' workspaces.
var alwaysWide = []string{
	"namespaces", "resourcequotas", "events", "events.events.k8s.io", "subjectaccessreviews.authorization.k8s.io", "logicalclusters.core.kcp.io",
}

// Offer says which claims of an export can be limited to Own. It names no provider: that could then ask for another one's objects.
type Offer struct {
	// Blueprint is the value of the blueprint's label; empty if the offer is not known.
	Blueprint string
	// Resources are such as secrets or deployments.apps.
	Resources []string
}

// OfferOf chooses among the claims of a program's export. operated are the kinds that Operations use in consumers' workspaces.
func OfferOf(program *engine.Program, published []v1alpha1.PermissionClaim, operated []schema.GroupKind) Offer {
	needsOthers := func(node *engine.Node) bool {
		return reachesOthers(node) || slices.Contains(operated, node.GVK.GroupKind())
	}
	offer := Offer{Blueprint: engine.BlueprintLabel(program.Blueprint)}
	for _, claim := range published {
		resource := claim.GroupResource().String()
		if slices.Contains(claim.Verbs, "create") && !slices.Contains(alwaysWide, resource) && !uses(program, claim, needsOthers) {
			offer.Resources = append(offer.Resources, resource)
		}
	}
	return offer
}

// String is the value of Annotation, such as caches:configmaps,secrets.
func (o Offer) String() string { return o.Blueprint + ":" + strings.Join(o.Resources, ",") }

// OfferIn reads the annotations of an export or a binding.
func OfferIn(annotations map[string]string) Offer {
	blueprint, resources, found := strings.Cut(annotations[Annotation], ":")
	if !found || blueprint == "" || len(validation.IsValidLabelValue(blueprint)) > 0 {
		return Offer{}
	}
	return Offer{Blueprint: blueprint, Resources: strings.FieldsFunc(resources, func(r rune) bool { return r == ',' })}
}
