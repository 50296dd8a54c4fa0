package lending

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The resources whose references kcp's admission checks against the writer.
var (
	bindings       = schema.GroupResource{Group: "apis.kcp.io", Resource: "apibindings"}
	endpointSlices = schema.GroupResource{Group: "apis.kcp.io", Resource: "apiexportendpointslices"}
	workspaces     = schema.GroupResource{Group: "tenancy.kcp.io", Resource: "workspaces"}
	workspaceTypes = schema.GroupResource{Group: "tenancy.kcp.io", Resource: "workspacetypes"}
)

// Concerns says whether objects of a resource can have references.
func Concerns(resource schema.GroupResource) bool {
	return resource == bindings || resource == endpointSlices || resource == workspaces || resource == workspaceTypes
}

// NeedsConfinedCreate says whether objects of a resource must be created with Provider.Confined. A provider's mutating webhooks and
// policies apply to its APIBindings, and can change the export after any check. kcp checks the writer after them.
func NeedsConfinedCreate(resource schema.GroupResource) bool { return resource == bindings }

// Reference names an APIExport or a WorkspaceType.
type Reference struct {
	// from is the resource that has the reference. Workspaces refer to types, and all others to exports.
	from schema.GroupResource
	to   target
}

// target has the path or the id of a workspace, and a name in it.
type target struct {
	Path string `json:"path,omitempty"`
	Name string `json:"name,omitempty"`
}

func (r Reference) isType() bool { return r.from == workspaces }

// IsIncomplete says that kcp chooses the type, or looks for it in the parents, when it creates the Workspace.
func (r Reference) IsIncomplete() bool { return r.isType() && (r.to.Path == "" || r.to.Name == "") }

// String has the kind and the quoted name.
func (r Reference) String() string {
	kind := "APIExport"
	if r.isType() {
		kind = "WorkspaceType"
	}
	return fmt.Sprintf("%s %q", kind, r.to.Path+":"+r.to.Name)
}

// referringSpec has the references of all four kinds, which are alike in all versions. It lacks a type's references to other types:
// anybody may write those, and kcp checks them when a Workspace is created.
type referringSpec struct {
	Reference struct {
		Export target `json:"export"`
	} `json:"reference"`
	Export             target    `json:"export"`
	Type               target    `json:"type"`
	Mount              *struct{} `json:"mount"`
	DefaultAPIBindings []struct {
		Path   string `json:"path"`
		Export string `json:"export"`
	} `json:"defaultAPIBindings"`
}

// ReferencesOf returns those of an object in a workspace. It fails with BadRequest if they are malformed.
func ReferencesOf(resource schema.GroupResource, object *unstructured.Unstructured, in logicalcluster.Name) ([]Reference, error) {
	var typed struct {
		Spec referringSpec `json:"spec"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &typed); err != nil {
		return nil, apierrors.NewBadRequest("its spec is malformed: " + err.Error())
	}
	if resource == workspaces && typed.Spec.Mount == nil {
		return []Reference{{from: resource, to: typed.Spec.Type}}, nil
	}
	var references []Reference
	for _, export := range typed.Spec.exports(resource) {
		if export.Name != "" {
			export.Path = cmp.Or(export.Path, in.String())
			references = append(references, Reference{from: resource, to: export})
		}
	}
	return references, nil
}

func (s referringSpec) exports(resource schema.GroupResource) (exports []target) {
	switch resource {
	case bindings:
		return []target{s.Reference.Export}
	case endpointSlices:
		return []target{s.Export}
	case workspaceTypes:
		for _, binding := range s.DefaultAPIBindings {
			exports = append(exports, target{Path: binding.Path, Name: binding.Export})
		}
	}
	return exports
}

// Added returns those of the wanted references that an existing object lacks. kcp checks no others in an update, and completes none.
func Added(wanted []Reference, live *unstructured.Unstructured, in logicalcluster.Name) []Reference {
	if len(wanted) == 0 {
		return nil
	}
	present, _ := ReferencesOf(wanted[0].from, live, in) // a malformed object has none
	return slices.DeleteFunc(slices.Clone(wanted), func(r Reference) bool { return r.IsIncomplete() || slices.Contains(present, r) })
}
