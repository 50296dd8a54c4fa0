package offerings

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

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
	path, name, hasPath := strings.CutLast(text, ":")
	export := Name{Path: path, Name: name}
	if !hasPath {
		export = Name{Name: text}
	}
	if export.Name == "" || path == "" {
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
			ExportPermissionClaims []publishedClaim `json:"exportPermissionClaims"`
		} `json:"status"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &content); err != nil {
		return binding{} // of a version that isn't known: it binds nothing that is looked for
	}
	out := binding{export: content.Spec.Reference.Export, phase: content.Status.Phase}
	out.asked = newExportClaims(content.Status.ExportPermissionClaims, object.GetAnnotations(), content.Status.Provider)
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

// accept puts the answer to each claim into the binding. inherited are rejections of other bindings.
func accept(object *unstructured.Unstructured, asked exportClaims, options Options, inherited sets.Set[string]) error {
	before, _ := answersOf(object)
	rejected, claimed := rejectedIn(object).Union(inherited), sets.New[string]()
	answers := claimAnswers{}
	for _, claim := range asked.claims {
		answers = append(answers, asked.answerTo(claim, before, options, rejected))
		claimed.Insert(claim.GroupResource().String())
	}
	// A rejection outlives its claim, since the provider may ask again.
	for _, answer := range before {
		resource := answer.groupResource().String()
		if answer.State != "Accepted" && !claimed.Has(resource) && options.rejects(resource, rejected) {
			answers = append(answers, answer)
		}
	}
	spec, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&struct {
		Claims claimAnswers `json:"claims"`
	}{answers})
	if err != nil {
		return err
	}
	return unstructured.SetNestedField(object.Object, spec["claims"], "spec", "permissionClaims")
}

func (e exportClaims) answerTo(claim v1alpha1.PermissionClaim, before claimAnswers, options Options, rejected sets.Set[string]) claimAnswer {
	api, resource := claimedAPI{claim.Group, claim.Resource, claim.IdentityHash}, claim.GroupResource().String()
	earlier := before.selectorOf(api)
	answer := claimAnswer{claimedAPI: api, Verbs: accepted(claim.Verbs), State: "Accepted", Selector: e.selector(claim, earlier, options.Claims)}
	switch {
	case options.rejects(resource, rejected):
		answer.State = "Rejected"
		// For another selector the answer is removed first, and an interruption would lose it.
		if earlier != nil {
			answer.Selector = *earlier
		}
	case rejected.Has(resource) && answer.Selector.MatchAll: // to reject all objects was no choice to grant all
		answer.Selector = e.selector(claim, nil, options.Claims)
	}
	return answer
}

// accepted are the verbs to accept. Exports of krop ask for "*" and for single verbs, and kcp grants what both sides name: "*"
// covers them all.
func accepted(asked []string) []string {
	if slices.Contains(asked, "*") {
		return []string{"*"}
	}
	return asked
}
