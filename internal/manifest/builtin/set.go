package builtin

import (
	"bytes"
	"compress/gzip"
	_ "embed" // the built-in kinds
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// kubernetes is what hack/kinds has made of Kubernetes' OpenAPI documents.
//
//go:embed kubernetes.json.gz
var kubernetes []byte

// kind is a kind and the name of its schema.
type kind struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Resource   string `json:"resource"`
	Namespaced bool   `json:"namespaced"`
	Schema     string `json:"schema"`
	schemas    map[string]*spec.Schema
	managed    bool
	// resolved is nil until the kind is used.
	resolved *kro.Kind
}

// builtin are the stable kinds of Kubernetes.
var builtin = sync.OnceValues(func() (map[schema.GroupVersionKind]kind, error) {
	reader, err := gzip.NewReader(bytes.NewReader(kubernetes))
	if err != nil {
		return nil, fmt.Errorf("the built-in kinds: %w", err)
	}
	var content struct {
		Kinds   map[string]kind         `json:"kinds"`
		Schemas map[string]*spec.Schema `json:"schemas"`
	}
	if err := json.NewDecoder(reader).Decode(&content); err != nil {
		return nil, fmt.Errorf("the built-in kinds: %w", err)
	}
	known := make(map[schema.GroupVersionKind]kind, len(content.Kinds))
	for _, k := range content.Kinds {
		k.schemas = content.Schemas
		known[schema.FromAPIVersionAndKind(k.APIVersion, k.Kind)] = k
	}
	return known, nil
})

// Set is a set of kinds, which all planes are taken to serve. Not safe for concurrent use.
type Set struct {
	known map[schema.GroupVersionKind]kind
}

var _ kro.Schemas = &Set{}

// New is a set with Kubernetes' own kinds, and kcp's Workspace.
func New() (*Set, error) {
	known, err := builtin()
	if err != nil {
		return nil, err
	}
	set := &Set{known: maps.Clone(known)}
	set.addWorkspace()
	return set, nil
}

// Add adds all served versions of a definition.
func (s *Set) Add(crd *apiextensionsv1.CustomResourceDefinition) error {
	for _, version := range crd.Spec.Versions {
		if !version.Served {
			continue
		}
		components, name, err := crdschema.Build(crd, version.Name)
		if err != nil {
			return err
		}
		gvk := schema.GroupVersionKind{Group: crd.Spec.Group, Version: version.Name, Kind: crd.Spec.Names.Kind}
		s.known[gvk] = kind{
			APIVersion: gvk.GroupVersion().String(), Kind: gvk.Kind, Resource: crd.Spec.Names.Plural,
			Namespaced: crd.Spec.Scope == apiextensionsv1.NamespaceScoped, Schema: name, schemas: components,
			managed: slices.Contains(crd.Spec.Names.Categories, v1alpha1.CategoryManaged),
		}
	}
	return nil
}

// remedy is what to do about a kind that the set lacks.
const remedy = "check the spelling, or give the file that defines it by --schemas"

// Resolve implements kro.Schemas.
func (s *Set) Resolve(target v1alpha1.Target, gvk schema.GroupVersionKind) (kro.Kind, error) {
	known, has := s.known[gvk]
	if !has {
		return kro.Kind{}, &kro.KindNotFoundError{Target: target, GVK: gvk, Remedy: remedy}
	}
	if known.resolved == nil {
		resolved, err := crdschema.Resolve(known.schemas, known.Schema)
		if err != nil {
			return kro.Kind{}, fmt.Errorf("%s: %w", gvk, err)
		}
		// With a hash, all resources of the kind share their types. It only has to tell this schema from the others of the process.
		known.resolved = &kro.Kind{
			GVR: gvk.GroupVersion().WithResource(known.Resource), Namespaced: known.Namespaced, Schema: resolved, Managed: known.managed,
			Hash: fmt.Sprint("offline", resolvedSchemas.Add(1)),
		}
		s.known[gvk] = known
	}
	return *known.resolved, nil
}

var resolvedSchemas atomic.Int64
