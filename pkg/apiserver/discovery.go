package apiserver

import (
	"fmt"
	"net/http"
	"strings"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	"k8s.io/apiextensions-apiserver/pkg/controller/openapi/builder"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints"
	"k8s.io/apiserver/pkg/endpoints/discovery"
	"k8s.io/apiserver/pkg/endpoints/discovery/aggregated"
	"k8s.io/kube-openapi/pkg/cached"
	"k8s.io/kube-openapi/pkg/handler3"
	"k8s.io/kube-openapi/pkg/spec3"

	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

const openAPIPath = "/openapi/v3"

// exportDocuments are the discovery and OpenAPI documents of an export. They are cached: kcp requests them whenever any client does.
type exportDocuments struct {
	kind          *kind.Kind
	groups, group http.Handler
	versions      map[string]http.Handler // by path
	openAPI       *handler3.OpenAPIService
}

func newDocuments(served *registry.Served, addresses discovery.Addresses) (*exportDocuments, error) {
	made := &exportDocuments{kind: served.Kind, versions: map[string]http.Handler{}, openAPI: handler3.NewOpenAPIService()}
	group := metav1.APIGroup{Name: served.Kind.GVK().Group}
	all := aggregated.NewResourceManager("apis")
	for _, version := range served.Kind.Versions() {
		gv := version.GVK().GroupVersion()
		group.Versions = append(group.Versions, metav1.GroupVersionForDiscovery{GroupVersion: gv.String(), Version: gv.Version})
		if err := made.addVersion(served, gv, all); err != nil {
			return nil, err
		}
	}
	group.PreferredVersion = group.Versions[0]
	root := discovery.NewRootAPIsHandler(addresses, codecs)
	root.AddGroup(group)
	made.groups = aggregated.WrapAggregatedDiscoveryToHandler(root, all, nil)
	made.group = discovery.NewAPIGroupHandler(codecs, group)
	return made, nil
}

// addVersion adds the documents of one version, with the kinds that are served in it.
func (d *exportDocuments) addVersion(served *registry.Served, gv schema.GroupVersion, all aggregated.ResourceManager) error {
	var resources []metav1.APIResource
	var kinds []*kind.Kind
	for _, each := range served.All() {
		if of := each.Kind.In(gv.Version); of != nil {
			resources = append(resources, apiResources(each, of)...)
			kinds = append(kinds, of)
		}
	}
	converted, err := endpoints.ConvertGroupVersionIntoToDiscovery(resources)
	if err != nil {
		return fmt.Errorf("aggregated discovery: %w", err)
	}
	all.AddGroupVersion(gv.Group, apidiscoveryv2.APIVersionDiscovery{
		Version: gv.Version, Resources: converted, Freshness: apidiscoveryv2.DiscoveryFreshnessCurrent,
	})
	path := "/apis/" + gv.String()
	d.versions[path] = discovery.NewAPIVersionHandler(codecs, gv, discovery.APIResourceListerFunc(func() []metav1.APIResource { return resources }))
	d.openAPI.UpdateGroupVersionLazy(strings.TrimPrefix(path, "/"), cached.Once(cached.Func(func() (*spec3.OpenAPI, string, error) {
		openAPI, err := openAPIOf(kinds)
		return openAPI, "", err
	})))
	return nil
}

// openAPIOf describes all kinds of one version.
func openAPIOf(kinds []*kind.Kind) (*spec3.OpenAPI, error) {
	specs := make([]*spec3.OpenAPI, 0, len(kinds))
	for _, of := range kinds {
		openAPI, err := of.OpenAPIV3()
		if err != nil {
			return nil, err
		}
		specs = append(specs, openAPI)
	}
	return builder.MergeSpecsV3(specs...)
}

// apiResources are the kind in one of its versions and its subresources, with the verbs that their storage implements.
func apiResources(served *registry.Served, of *kind.Kind) []metav1.APIResource {
	gvr, gvk, names := of.GVR(), of.GVK(), of.Names()
	main := metav1.APIResource{
		Name:         gvr.Resource,
		SingularName: names.Singular,
		Namespaced:   of.Namespaced(),
		Group:        gvk.Group, Version: gvk.Version, Kind: gvk.Kind,
		ShortNames: names.ShortNames,
		Categories: names.Categories,
		Verbs:      verbsOf(served.Storage[gvr.Resource], of.Scope()),
	}
	resources := []metav1.APIResource{main}
	for _, subresource := range subresources {
		if served.Storage[gvr.Resource+"/"+subresource.name] == nil {
			continue
		}
		resources = append(resources, metav1.APIResource{
			Name:       gvr.Resource + "/" + subresource.name,
			Namespaced: of.Namespaced(),
			Group:      gvk.Group, Version: gvk.Version, Kind: gvk.Kind,
			Verbs: subresource.verbs,
		})
	}
	if storage, scope := of.Scale(served.Storage[gvr.Resource]); storage != nil {
		resources = append(resources, metav1.APIResource{
			Name:       gvr.Resource + "/" + kind.ScaleSubresource,
			Namespaced: of.Namespaced(),
			Group:      scope.Kind.Group, Version: scope.Kind.Version, Kind: scope.Kind.Kind,
			Verbs: verbsOf(storage, scope),
		})
	}
	return resources
}

// serveOpenAPI ignores the hash in the query. If it is out of date, the library would redirect to a path without the export.
// Clients can still cache by ETag.
func (d *exportDocuments) serveOpenAPI(w http.ResponseWriter, r *http.Request) {
	plain := *r.URL
	plain.RawQuery = ""
	r = r.WithContext(r.Context())
	r.URL = &plain
	d.openAPI.HandleGroupVersion(w, r)
}
