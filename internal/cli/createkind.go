package cli

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/cel/openapi/resolver"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/restmapper"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// orderedKind is a kind as the user's workspace serves it.
type orderedKind struct {
	*meta.RESTMapping
	schema *spec.Schema
}

// findOrderedKind takes the names that kubectl takes. It does not guess between groups: they can be different providers'.
func findOrderedKind(ctx context.Context, kubectl *genericclioptions.ConfigFlags, name string) (orderedKind, error) {
	apis, err := kubectl.ToDiscoveryClient()
	if err != nil {
		return orderedKind{}, err
	}
	versioned, plain := schema.ParseResourceArg(strings.ToLower(name))
	mapper := mapperOfGroup(ctx, apis, plain)
	if mapper == nil {
		apis.Invalidate() // the API, or another one with this kind, may have just been bound
		if mapper, err = kubectl.ToRESTMapper(); err != nil {
			return orderedKind{}, err
		}
	}
	found, err := mapper.KindsFor(plain.WithVersion(""))
	if meta.IsNoMatchError(err) && versioned != nil {
		found, err = mapper.KindsFor(*versioned)
	}
	if meta.IsNoMatchError(err) || err == nil && len(found) == 0 {
		return orderedKind{}, fmt.Errorf("your workspace has no kind %q: find its API with krop catalog WORKSPACE, and run krop bind", name)
	}
	if err != nil {
		return orderedKind{}, err
	}
	for _, other := range found {
		if other.GroupKind() != found[0].GroupKind() {
			return orderedKind{}, fmt.Errorf("%q is ambiguous: write %s or %s", name, found[0].GroupKind(), other.GroupKind())
		}
	}
	mapping, err := mapper.RESTMapping(found[0].GroupKind(), found[0].Version)
	if err != nil {
		return orderedKind{}, err
	}
	fields, err := (&resolver.ClientDiscoveryResolver{Discovery: apis}).ResolveSchema(found[0])
	if err != nil {
		return orderedKind{}, fmt.Errorf("reading the schema of %s: %w", found[0].Kind, err)
	}
	return orderedKind{mapping, fields}, nil
}

// mapperOfGroup reads only the resource's group, so that no other provider's slow API delays the command. It is nil if that doesn't
// find the resource: discovery of all groups then resolves abbreviations, or reports the error.
func mapperOfGroup(ctx context.Context, apis discovery.DiscoveryInterface, resource schema.GroupResource) meta.RESTMapper {
	group := &restmapper.APIGroupResources{VersionedResources: map[string][]metav1.APIResource{}}
	if resource.Group == "" || apis.RESTClient().Get().AbsPath("/apis", resource.Group).Do(ctx).Into(&group.Group) != nil {
		return nil
	}
	for _, version := range group.Group.Versions {
		var list metav1.APIResourceList
		if apis.RESTClient().Get().AbsPath("/apis", version.GroupVersion).Do(ctx).Into(&list) != nil {
			return nil
		}
		group.VersionedResources[version.Version] = list.APIResources
	}
	mapper := restmapper.NewDiscoveryRESTMapper([]*restmapper.APIGroupResources{group})
	if _, err := mapper.KindsFor(resource.WithVersion("")); err != nil {
		return nil
	}
	return mapper
}
