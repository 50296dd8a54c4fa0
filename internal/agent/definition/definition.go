// Package definition reads the CustomResourceDefinition of one of krop's APIs from what a consumer may see of it: discovery and OpenAPI.
package definition

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kubeversion "k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/kube-openapi/pkg/handler3"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/presentation"
)

// Reader reads one API. It remembers the last definition, and reads the schema again only if OpenAPI's index has another hash for it.
// It is not safe for concurrent use.
type Reader struct {
	Resource schema.GroupResource

	newest, installed cached
}

// cached is the definition that was made from an address in OpenAPI's index.
type cached struct {
	address string
	crd     *apiextensionsv1.CustomResourceDefinition
}

// Read returns a definition with all versions. The first is the current one, and is stored. If a cluster can serve only one
// version of the API, it has only the installed version, while the workspace serves that.
//
// The caller must not change the result. If krop doesn't serve the API, the error is an api.Problem.
func (r *Reader) Read(ctx context.Context, workspace rest.Interface, installed string) (*apiextensionsv1.CustomResourceDefinition, error) {
	crd, err := r.readVersion(ctx, workspace, "", &r.newest)
	if err != nil || installed == "" || HasVersion(crd, installed) {
		return crd, err
	}
	return r.readVersion(ctx, workspace, installed, &r.installed)
}

// readVersion reads the newest version if the wanted one is not served.
func (r *Reader) readVersion(ctx context.Context, workspace rest.Interface, wanted string, last *cached) (*apiextensionsv1.CustomResourceDefinition, error) {
	version, resource, err := r.find(ctx, workspace, wanted)
	if err != nil {
		return nil, err
	}
	kind := schema.GroupVersionKind{Group: r.Resource.Group, Version: version, Kind: resource.Kind}
	var index handler3.OpenAPIV3Discovery
	if err := read(ctx, workspace.Get().AbsPath("/openapi/v3"), &index); err != nil {
		return nil, err
	}
	address := index.Paths["apis/"+kind.GroupVersion().String()].ServerRelativeURL
	if last.crd != nil && address == last.address && strings.Contains(address, "hash=") {
		return last.crd, nil
	}
	root, err := readSchema(ctx, workspace, kind, address)
	if err != nil {
		return nil, err
	}
	if _, composed := root.Properties["status"].Properties["composition"]; !composed {
		return nil, api.Problemf(api.ReasonNotServed, "%s is no API of krop", r.Resource)
	}
	versions, err := presentation.VersionsIn(root)
	if err != nil {
		return nil, err
	}
	crd, err := define(kind, resource, root)
	if err != nil {
		return nil, err
	}
	if versions != nil {
		if err := addVersions(crd, versions); err != nil {
			klog.FromContext(ctx).Error(err, "a cluster can serve only one version of the API", "resource", r.Resource.String())
		}
	}
	*last = cached{address, crd}
	return crd, nil
}

// find looks for the resource in the versions of its group. The list of all groups is never answered with NotFound.
func (r *Reader) find(ctx context.Context, workspace rest.Interface, installed string) (string, metav1.APIResource, error) {
	var groups metav1.APIGroupList
	if err := read(ctx, workspace.Get().AbsPath("/apis"), &groups); err != nil {
		return "", metav1.APIResource{}, err
	}
	for _, version := range versionsOf(groups, r.Resource.Group, installed) {
		var list metav1.APIResourceList
		if err := read(ctx, workspace.Get().AbsPath("/apis", r.Resource.Group, version), &list); err != nil {
			return "", metav1.APIResource{}, err
		}
		for _, resource := range list.APIResources {
			if resource.Name == r.Resource.Resource {
				return version, resource, nil
			}
		}
	}
	return "", metav1.APIResource{}, api.Problemf(api.ReasonNotServed, "the workspace does not serve %s: it is not bound there, or krop is down", r.Resource)
}

// versionsOf returns a group's versions in the order in which they are tried.
func versionsOf(groups metav1.APIGroupList, name, installed string) (versions []string) {
	for _, group := range groups.Groups {
		if group.Name != name {
			continue
		}
		for _, version := range group.Versions {
			versions = append(versions, version.Version)
		}
		slices.SortFunc(versions, func(a, b string) int { return kubeversion.CompareKubeAwareVersionStrings(b, a) })
		if at := slices.Index(versions, installed); at > 0 {
			versions = slices.Insert(slices.Delete(versions, at, at+1), 0, installed)
		}
	}
	return versions
}

// readSchema takes only the hash from the index's address: behind a proxy, its path may not be the client's.
func readSchema(ctx context.Context, workspace rest.Interface, kind schema.GroupVersionKind, address string) (*apiextensionsv1.JSONSchemaProps, error) {
	request := workspace.Get().AbsPath("/openapi/v3/apis", kind.Group, kind.Version)
	if parsed, err := url.Parse(address); err == nil && parsed.Query().Has("hash") {
		request = request.Param("hash", parsed.Query().Get("hash"))
	}
	var document struct {
		Components struct {
			Schemas map[string]json.RawMessage `json:"schemas"`
		} `json:"components"`
	}
	if err := read(ctx, request, &document); err != nil {
		return nil, err
	}
	for _, raw := range document.Components.Schemas {
		var of struct {
			Kinds []metav1.GroupVersionKind `json:"x-kubernetes-group-version-kind"`
		}
		if json.Unmarshal(raw, &of) == nil && slices.Contains(of.Kinds, metav1.GroupVersionKind(kind)) {
			root := &apiextensionsv1.JSONSchemaProps{}
			return root, json.Unmarshal(raw, root)
		}
	}
	return nil, fmt.Errorf("the workspace's OpenAPI has no schema of %s", kind.GroupKind())
}

func read[T any](ctx context.Context, request *rest.Request, into *T) error {
	result := request.SetHeader("Accept", "application/json").Do(ctx)
	if err := result.Error(); err != nil {
		return err
	}
	body, err := result.Raw()
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

func define(kind schema.GroupVersionKind, resource metav1.APIResource, root *apiextensionsv1.JSONSchemaProps) (*apiextensionsv1.CustomResourceDefinition, error) {
	dropReferences(root)
	defaultStatus(root)
	version := apiextensionsv1.CustomResourceDefinitionVersion{
		Name: kind.Version, Served: true, Storage: true,
		Schema:       &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: root},
		Subresources: &apiextensionsv1.CustomResourceSubresources{Status: &apiextensionsv1.CustomResourceSubresourceStatus{}},
	}
	if err := presentation.Extract(&version); err != nil {
		return nil, err
	}
	scope := apiextensionsv1.ClusterScoped
	if resource.Namespaced {
		scope = apiextensionsv1.NamespaceScoped
	}
	return &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: resource.Name + "." + kind.Group},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: kind.Group, Scope: scope, Versions: []apiextensionsv1.CustomResourceDefinitionVersion{version},
			Names: apiextensionsv1.CustomResourceDefinitionNames{
				Plural: resource.Name, Singular: resource.SingularName, Kind: kind.Kind, ShortNames: resource.ShortNames, Categories: resource.Categories,
			},
		},
	}, nil
}

// dropReferences undoes what OpenAPI adds to a definition's schema: metadata refers to ObjectMeta, and a definition may refer to nothing.
func dropReferences(in *apiextensionsv1.JSONSchemaProps) {
	if in.Ref != nil || slices.ContainsFunc(in.AllOf, func(part apiextensionsv1.JSONSchemaProps) bool { return part.Ref != nil }) {
		*in = apiextensionsv1.JSONSchemaProps{Type: "object"}
	}
	for name, property := range in.Properties {
		dropReferences(&property)
		in.Properties[name] = property
	}
	if in.Items != nil && in.Items.Schema != nil {
		dropReferences(in.Items.Schema)
	}
	if in.AdditionalProperties != nil && in.AdditionalProperties.Schema != nil {
		dropReferences(in.AdditionalProperties.Schema)
	}
}
