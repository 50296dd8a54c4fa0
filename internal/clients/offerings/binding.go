package offerings

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/api/claimscope"
	"go.opendefense.cloud/krop/internal/api/listing"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// kcp's kinds. Objects are untyped here, since kcp's versions differ in fields that don't matter for binding.
var (
	kcpAPIs     = schema.GroupVersion{Group: "apis.kcp.io", Version: "v1alpha2"}
	apiBindings = kcpAPIs.WithResource("apibindings")
	apiExports  = kcpAPIs.WithResource("apiexports")
)

// Name is an APIExport as kcp's users write it: root:provider:databases.db.example.org. Without a path, it is in the same
// workspace.
type Name struct {
	Path string `json:"path"`
	Name string `json:"name"`
}

// ParseName reads WORKSPACE:EXPORT, or EXPORT.
func ParseName(text string) (Name, error) {
	end := strings.LastIndex(text, ":")
	export := Name{Name: text[end+1:]}
	if end >= 0 {
		export.Path = text[:end]
	}
	if export.Name == "" || end == 0 {
		return export, fmt.Errorf("%q is not the name of an APIExport: expected the path of its workspace and its name, such as root:provider:databases.db.example.org", text)
	}
	return export, nil
}

// String is what ParseName reads.
func (e Name) String() string {
	if e.Path == "" {
		return e.Name
	}
	return e.Path + ":" + e.Name
}

// binding is what is read of an APIBinding.
type binding struct {
	export Name
	phase  string
	bound  []claimedAPI
	// asked are the claims of the export, as kcp tells the consumer.
	asked exportClaims
}

func bindingOf(object *unstructured.Unstructured) binding {
	var content struct {
		Spec struct {
			Reference struct {
				Export Name `json:"export"`
			} `json:"reference"`
		} `json:"spec"`
		Status struct {
			Provider       string `json:"apiExportClusterName"`
			Phase          string `json:"phase"`
			BoundResources []struct {
				Group    string `json:"group"`
				Resource string `json:"resource"`
				Schema   struct {
					IdentityHash string `json:"identityHash"`
				} `json:"schema"`
			} `json:"boundResources"`
			ExportPermissionClaims []v1alpha1.PermissionClaim `json:"exportPermissionClaims"`
		} `json:"status"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &content); err != nil {
		return binding{} // of a version that isn't known: it binds nothing that is looked for
	}
	out := binding{export: content.Spec.Reference.Export, phase: content.Status.Phase}
	out.asked = exportClaims{content.Status.ExportPermissionClaims, claimscope.OfferIn(object.GetAnnotations()), content.Status.Provider, listing.In(object.GetAnnotations()).Needs}
	for _, bound := range content.Status.BoundResources {
		out.bound = append(out.bound, claimedAPI{bound.Group, bound.Resource, bound.Schema.IdentityHash})
	}
	return out
}

// newBinding is an APIBinding without claims.
func newBinding(name string, export Name) *unstructured.Unstructured {
	reference := map[string]any{"name": export.Name}
	if export.Path != "" {
		reference["path"] = export.Path
	}
	object := &unstructured.Unstructured{Object: map[string]any{
		"spec": map[string]any{"reference": map[string]any{"export": reference}},
	}}
	object.SetGroupVersionKind(kcpAPIs.WithKind("APIBinding"))
	object.SetName(name)
	return object
}

// accept puts the answer to each claim into the binding. scope is the value of --claims.
func accept(object *unstructured.Unstructured, asked exportClaims, rejected []string, scope string) error {
	before, _ := answersOf(object)
	claims := make([]any, 0, len(asked.claims))
	for _, claim := range asked.claims {
		chosen := asked.selector(claim, before.selectorOf(claimedAPI{claim.Group, claim.Resource, claim.IdentityHash}), scope)
		selector, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&chosen)
		if err != nil {
			return err
		}
		answer := map[string]any{
			"group": claim.Group, "resource": claim.Resource, "verbs": accepted(claim.Verbs),
			"state": "Accepted", "selector": selector,
		}
		if claim.IdentityHash != "" {
			answer["identityHash"] = claim.IdentityHash
		}
		if slices.Contains(rejected, "*") || slices.Contains(rejected, claim.GroupResource().String()) {
			answer["state"] = "Rejected"
		}
		claims = append(claims, answer)
	}
	return unstructured.SetNestedSlice(object.Object, claims, "spec", "permissionClaims")
}

// accepted are the verbs to accept. Exports of krop ask for "*" and for single verbs, and kcp grants what both sides name: "*"
// covers them all.
func accepted(asked []string) []any {
	if slices.Contains(asked, "*") {
		return []any{"*"}
	}
	verbs := make([]any, 0, len(asked))
	for _, verb := range asked {
		verbs = append(verbs, verb)
	}
	return verbs
}
