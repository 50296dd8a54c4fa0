package cli

import (
	"fmt"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/api/claimscope"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/graph"
)

// kcp's kinds. Objects are untyped here, since kcp's versions differ in fields that don't matter for binding.
var (
	kcpAPIs     = schema.GroupVersion{Group: "apis.kcp.io", Version: "v1alpha2"}
	apiBindings = kcpAPIs.WithResource("apibindings")
	apiExports  = kcpAPIs.WithResource("apiexports")

	clusterRoles = rbacv1.SchemeGroupVersion.WithResource("clusterroles")
)

// exportName is an APIExport as kcp's users write it: root:provider:databases.db.example.org. Without a path, it is in the same
// workspace.
type exportName struct {
	Path string `json:"path"`
	Name string `json:"name"`
}

func parseExport(text string) (exportName, error) {
	end := strings.LastIndex(text, ":")
	export := exportName{Name: text[end+1:]}
	if end >= 0 {
		export.Path = text[:end]
	}
	if export.Name == "" || end == 0 {
		return export, fmt.Errorf("%q is not the name of an APIExport: expected the path of its workspace and its name, such as root:provider:databases.db.example.org", text)
	}
	return export, nil
}

// String is what parseExport reads.
func (e exportName) String() string {
	if e.Path == "" {
		return e.Name
	}
	return e.Path + ":" + e.Name
}

// binding is what is read of an APIBinding.
type binding struct {
	export exportName
	phase  string
	bound  []schema.GroupResource
	// asked are the claims of the export, as kcp tells the consumer.
	asked exportClaims
}

func bindingOf(object *unstructured.Unstructured) binding {
	var content struct {
		Spec struct {
			Reference struct {
				Export exportName `json:"export"`
			} `json:"reference"`
		} `json:"spec"`
		Status struct {
			Provider       string `json:"apiExportClusterName"`
			Phase          string `json:"phase"`
			BoundResources []struct {
				Group    string `json:"group"`
				Resource string `json:"resource"`
			} `json:"boundResources"`
			ExportPermissionClaims []v1alpha1.PermissionClaim `json:"exportPermissionClaims"`
		} `json:"status"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &content); err != nil {
		return binding{} // of a version that isn't known: it binds nothing that is looked for
	}
	out := binding{export: content.Spec.Reference.Export, phase: content.Status.Phase}
	out.asked = exportClaims{content.Status.ExportPermissionClaims, claimscope.OfferIn(object.GetAnnotations()), content.Status.Provider}
	for _, bound := range content.Status.BoundResources {
		out.bound = append(out.bound, schema.GroupResource{Group: bound.Group, Resource: bound.Resource})
	}
	return out
}

func (b binding) binds(instance graph.Instance) bool {
	gv, err := schema.ParseGroupVersion(instance.APIVersion)
	return err == nil && slices.Contains(b.bound, schema.GroupResource{Group: gv.Group, Resource: instance.Resource})
}

// newBinding is an APIBinding without claims.
func newBinding(name string, export exportName) *unstructured.Unstructured {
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

func text(value any) string {
	text, _ := value.(string)
	return text
}
