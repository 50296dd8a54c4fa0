// Package discovered finds kinds in a workspace's discovery, as kubectl does. A request that krop answers does not prove that: kcp looks up
// an export's endpoint slice separately for discovery, and leaves a kind out if that fails. kubectl then does not know the kind, and
// the deletion of a namespace skips its objects.
package discovered

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
)

// Repair tells an administrator of kcp what to do if krop answers for a kind that discovery lacks.
const Repair = "kubectl does not find such a kind, and deleting a namespace leaves its instances behind. " +
	"Most likely the shard cannot resolve the export's kind of endpoint slice for discovery: " +
	"read the shard's log, and see docs/admin/upgrade-kcp.md#endpoint-slices. Also check that no proxy caches discovery."

var aggregatedKind = apidiscoveryv2.SchemeGroupVersion.WithKind("APIGroupDiscoveryList")

// Group is what discovery has said of one API group.
type Group struct {
	name string
	// versions begin with the preferred one. There are none if discovery lacks the group.
	versions []version
}

type version struct {
	name      string
	resources []metav1.APIResource
	// err says why the resources are unknown. Clients go on with the other versions.
	err error
}

// Read asks the workspace of a discovery client. The error wraps kcp's Status, which is Forbidden for a user who may not read discovery.
//
// It asks for aggregated discovery first, like kubectl and kcp's own controllers. kcp v0.32 answers with a plain list of groups, and so
// gets a request for each version. client-go's methods for this take no context, and read all groups.
func Read(ctx context.Context, workspace rest.Interface, name string) (Group, error) {
	groups, aggregated, err := readGroups(ctx, workspace)
	if err != nil {
		return Group{}, fmt.Errorf("reading discovery: %w", err)
	}
	group := Group{name: name}
	for _, each := range versionsIn(groups, name) {
		gv := schema.GroupVersion{Group: name, Version: each}
		read := version{name: each}
		if aggregated == nil {
			read.resources, read.err = readVersion(ctx, workspace, gv)
		} else if list := aggregated[gv]; list != nil { // a stale version has none
			read.resources = list.APIResources
		}
		group.versions = append(group.versions, read)
	}
	return group, nil
}

// Find returns a resource in the version that kubectl chooses. It fails unless that has all of the verbs. Even if none are named, it must
// have some: kcp lists a kind without any if the server behind it does not know the kind.
func (g Group) Find(resource string, verbs ...string) (schema.GroupVersionResource, error) {
	wanted := schema.GroupResource{Group: g.name, Resource: resource}
	for _, v := range g.versions {
		at := slices.IndexFunc(v.resources, func(r metav1.APIResource) bool { return r.Name == resource })
		if at >= 0 {
			return wanted.WithVersion(v.name), checkVerbs(wanted, v.resources[at].Verbs, verbs)
		}
	}
	for _, v := range g.versions {
		if v.err != nil {
			return schema.GroupVersionResource{}, fmt.Errorf("reading discovery of %s/%s: %w", g.name, v.name, v.err)
		}
	}
	return schema.GroupVersionResource{}, fmt.Errorf("discovery lacks %s", wanted)
}

func checkVerbs(resource schema.GroupResource, listed, wanted []string) error {
	if len(listed) == 0 {
		return fmt.Errorf("discovery lists %s without verbs", resource)
	}
	missing := slices.DeleteFunc(slices.Clone(wanted), func(verb string) bool { return slices.Contains(listed, verb) })
	if len(missing) > 0 {
		return fmt.Errorf("discovery lists %s without %s", resource, strings.Join(missing, ", "))
	}
	return nil
}

// readGroups also returns the resources of all versions if the answer is aggregated, and nil otherwise.
func readGroups(ctx context.Context, workspace rest.Interface) (*metav1.APIGroupList, map[schema.GroupVersion]*metav1.APIResourceList, error) {
	var contentType string
	body, err := get(workspace, "/apis").SetHeader("Accept", discovery.AcceptV2+","+discovery.AcceptV1).Do(ctx).ContentType(&contentType).Raw()
	if err != nil {
		return nil, nil, err
	}
	isAggregated, _ := discovery.ContentTypeIsGVK(contentType, aggregatedKind) // false for a malformed type
	if !isAggregated {
		groups := &metav1.APIGroupList{}
		return groups, nil, json.Unmarshal(body, groups)
	}
	var all apidiscoveryv2.APIGroupDiscoveryList
	err = json.Unmarshal(body, &all)
	groups, resources, _ := discovery.SplitGroupsAndResources(all)
	return groups, resources, err
}

func versionsIn(groups *metav1.APIGroupList, name string) (versions []string) {
	for _, group := range groups.Groups {
		if group.Name != name {
			continue
		}
		for _, each := range group.Versions {
			if each.Version == group.PreferredVersion.Version {
				versions = slices.Insert(versions, 0, each.Version)
			} else {
				versions = append(versions, each.Version)
			}
		}
	}
	return versions
}

func readVersion(ctx context.Context, workspace rest.Interface, gv schema.GroupVersion) ([]metav1.APIResource, error) {
	var list metav1.APIResourceList
	err := get(workspace, "/apis/"+gv.String()).Do(ctx).Into(&list)
	return list.APIResources, err
}

// get leaves repeating to the caller. It drops kcp's warning of a missing kind, which would be printed for each attempt.
func get(workspace rest.Interface, path string) *rest.Request {
	return workspace.Get().AbsPath(path).MaxRetries(0).WarningHandler(rest.NoWarnings{})
}
