// Package servedkinds finds the kinds that krop serves in a workspace, for the page and for commands.
package servedkinds

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kubeversion "k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/openapi"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Finder finds the kinds of a workspace that krop serves. They are those whose schema has krop's part of the status, so that nobody
// needs the right to read bindings, and kinds without instances are found too.
type Finder struct {
	// Discovery is the client of the workspace.
	Discovery discovery.DiscoveryInterface

	mu sync.Mutex
	// known has the resources of each document, by its address, which changes with its content.
	known map[string][]Kind
}

// Kind is one version of a kind.
type Kind struct {
	metav1.GroupVersionResource
	Kind        string `json:"kind"`
	Namespaced  bool   `json:"namespaced,omitempty"`
	Description string `json:"description,omitempty"`
	// Spec is the OpenAPI schema of that field.
	Spec json.RawMessage `json:"-"`
}

// New makes a Finder for the workspace of a configuration.
func New(config *rest.Config) (*Finder, error) {
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, err
	}
	return &Finder{Discovery: client, known: map[string][]Kind{}}, nil
}

// Preferred returns each kind in its highest version.
func (k *Finder) Preferred() ([]Kind, error) {
	all, err := k.inGroups(func(string) bool { return true })
	return slices.CompactFunc(all, func(a, b Kind) bool { return a.Group == b.Group && a.Resource == b.Resource }), err
}

// ErrNotServed is that of Find.
var ErrNotServed = errors.New("krop serves no such kind in this workspace")

// Find takes the highest version if none is given. It reads no other group, which may be slow or broken.
func (k *Finder) Find(wanted metav1.GroupVersionResource) (Kind, error) {
	all, err := k.inGroups(func(group string) bool { return group == wanted.Group })
	if err != nil {
		return Kind{}, err
	}
	for _, kind := range all {
		if kind.Group == wanted.Group && kind.Resource == wanted.Resource && kind.Version == cmp.Or(wanted.Version, kind.Version) {
			return kind, nil
		}
	}
	return Kind{}, fmt.Errorf("%s: %w", schema.GroupVersionResource(wanted).GroupResource(), ErrNotServed)
}

// inGroups is sorted by name, and has the highest version of a kind first.
func (k *Finder) inGroups(isWanted func(group string) bool) ([]Kind, error) {
	documents, err := k.Discovery.OpenAPIV3().Paths()
	if err != nil {
		return nil, fmt.Errorf("which kinds the workspace has: %w", err)
	}
	out := []Kind{}
	for path, document := range documents {
		version, isGroup := strings.CutPrefix(path, "apis/")
		gv, err := schema.ParseGroupVersion(version)
		if !isGroup || err != nil || gv.Version == "" || builtIn(gv.Group) || !isWanted(gv.Group) {
			continue
		}
		found, err := k.cached(gv, document)
		if err != nil {
			return nil, fmt.Errorf("the kinds of %s: %w", gv, err)
		}
		out = append(out, found...)
	}
	slices.SortFunc(out, func(a, b Kind) int {
		return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Group, b.Group), kubeversion.CompareKubeAwareVersionStrings(b.Version, a.Version))
	})
	return out, nil
}

// cached holds no lock during a request, so that a slow group delays only those who ask for it.
func (k *Finder) cached(gv schema.GroupVersion, document openapi.GroupVersion) ([]Kind, error) {
	k.mu.Lock()
	found, known := k.known[document.ServerRelativeURL()]
	k.mu.Unlock()
	if known {
		return found, nil
	}
	found, err := k.served(gv, document)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.known[document.ServerRelativeURL()] = found
	return found, nil
}

// builtIn says whether a group can't be krop's: kcp reserves these.
func builtIn(group string) bool {
	return strings.HasSuffix(group, ".k8s.io") || strings.HasSuffix(group, ".kcp.io") || group == v1alpha1.GroupVersion.Group
}

// description is the part of an OpenAPI document that tells krop's kinds from others.
type description struct {
	Components struct {
		Schemas map[string]struct {
			Kinds []struct {
				Kind string `json:"kind"`
			} `json:"x-kubernetes-group-version-kind"`
			Description string `json:"description"`
			Properties  struct {
				Spec   json.RawMessage `json:"spec"`
				Status struct {
					Properties struct {
						Composition struct {
							Properties map[string]json.RawMessage `json:"properties"`
						} `json:"composition"`
					} `json:"properties"`
				} `json:"status"`
			} `json:"properties"`
		} `json:"schemas"`
	} `json:"components"`
}

// served returns the resources of a version whose status krop writes.
func (k *Finder) served(gv schema.GroupVersion, document openapi.GroupVersion) ([]Kind, error) {
	raw, err := document.Schema(runtime.ContentTypeJSON)
	if err != nil {
		return nil, err
	}
	var parsed description
	if err := json.Unmarshal(raw, &parsed); err != nil {
		return nil, err
	}
	composed := map[string]Kind{}
	for _, each := range parsed.Components.Schemas {
		if _, is := each.Properties.Status.Properties.Composition.Properties["graphRevision"]; is && len(each.Kinds) > 0 {
			composed[each.Kinds[0].Kind] = Kind{Kind: each.Kinds[0].Kind, Description: each.Description, Spec: each.Properties.Spec}
		}
	}
	if len(composed) == 0 {
		return nil, nil
	}
	resources, err := k.Discovery.ServerResourcesForGroupVersion(gv.String())
	if err != nil {
		return nil, err
	}
	var out []Kind
	for _, resource := range resources.APIResources {
		if kind, is := composed[resource.Kind]; is && !strings.Contains(resource.Name, "/") {
			kind.GroupVersionResource, kind.Namespaced = metav1.GroupVersionResource(gv.WithResource(resource.Name)), resource.Namespaced
			out = append(out, kind)
		}
	}
	return out, nil
}
