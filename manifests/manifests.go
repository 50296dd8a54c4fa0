// Package manifests holds what is applied to kcp: the definition of the blueprint kind (crd), what a
// provider applies in its workspace (provider), and what `krop bootstrap` applies in krop's own (krop); and what
// the operator of a host cluster applies there (host).
package manifests

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
)

// Names of the manifests.
const (
	// BlueprintCRD defines the blueprint kind. It is generated from pkg/apis and never created as a CRD.
	BlueprintCRD = "crd/krop.opendefense.cloud_resourcegraphdefinitions.yaml"
	// RevisionCRD defines the kind of blueprints' revisions, likewise.
	RevisionCRD = "crd/krop.opendefense.cloud_graphrevisions.yaml"
	// OrphanCRD defines the kind that lists what krop keeps although nothing wants it, likewise.
	OrphanCRD = "crd/krop.opendefense.cloud_orphans.yaml"
	// ReleasedChildCRD defines the kind that lists released data, likewise.
	ReleasedChildCRD = "crd/krop.opendefense.cloud_releasedchildren.yaml"
	// HostCRD defines the kind for providers' clusters, likewise.
	HostCRD = "crd/krop.opendefense.cloud_hosts.yaml"
	// FunctionCRD defines the kind for composition functions, likewise.
	FunctionCRD = "crd/krop.opendefense.cloud_functions.yaml"
	// OperationCRD defines the kind for pipelines that run to completion, likewise.
	OperationCRD = "crd/krop.opendefense.cloud_operations.yaml"
	// OperationRunCRD defines the kind of their runs, likewise.
	OperationRunCRD = "crd/krop.opendefense.cloud_operationruns.yaml"
	// PackageCRD defines the kind that installs packages, likewise.
	PackageCRD = "crd/krop.opendefense.cloud_packages.yaml"
	// UsageCRD defines the kind by which users say what uses an instance, likewise.
	UsageCRD = "crd/krop.opendefense.cloud_usages.yaml"
	// ServerRights is what krop's user may do in krop's own workspace.
	ServerRights = "krop/10-server-rights.yaml"
	// Binders says who may bind the blueprint kind.
	Binders = "krop/20-binders.yaml"
	// ShardRights lets krop's user list kcp's shards. It is for the workspace root.
	ShardRights = "krop/30-shard-rights.yaml"
	// EndpointSliceCRD defines the kind that stores krop's address in its own workspace.
	EndpointSliceCRD = "krop/10-endpointslice-crd.yaml"
	// CachedResource is what all endpoint slices refer to on kcp v0.32.
	CachedResource = "krop/kcp-v0.32/20-cachedresource.yaml"
	// RouteGuard keeps a workspace's endpoint slices in kcp's cache server after v0.32.
	RouteGuard = "krop/kcp-v0.33/20-route-guard.yaml"
	// Partition keeps kcp from adding addresses to krop's endpoint slices. Each workspace with such slices has it.
	Partition = "provider/20-partition.yaml"
	// KropRights is what krop's user may do in a provider's workspace.
	KropRights = "provider/30-krop-rights.yaml"
	// ChildKinds are the kinds that krop's user may compose in a provider's workspace.
	ChildKinds = "provider/40-child-kinds.yaml"
	// HostRights is what krop needs to see on a host, whatever is composed there.
	HostRights = "host/10-krop-rights.yaml"
	// HostKinds are the kinds that krop's user may compose on the host.
	HostKinds = "host/20-child-kinds.yaml"
	// Binding brings the blueprint kind into a provider's workspace.
	Binding = "provider/50-apibinding.yaml"
)

// OwnKinds are the kinds that kcp.Bootstrap puts into krop's own export if its caller names none. New kinds don't belong here, but
// into the table in internal/server.
var OwnKinds = []string{BlueprintCRD, RevisionCRD, OrphanCRD}

// Where, in krop's repository, people find what to apply.
const (
	// Folder is where all manifests are.
	Folder = "manifests"
	// ProviderFolder is for providers.
	ProviderFolder = Folder + "/provider"
	// HostFolder is for operators of a host.
	HostFolder = Folder + "/host"
)

//go:embed crd/*.yaml host/*.yaml krop provider
var files embed.FS

// Objects are the objects in a manifest, in order.
func Objects(name string) ([]*unstructured.Unstructured, error) {
	data, err := files.ReadFile(name)
	if err != nil {
		return nil, err
	}
	decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), len(data))
	var objects []*unstructured.Unstructured
	for {
		object := &unstructured.Unstructured{}
		err := decoder.Decode(object)
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err != nil {
			return nil, fmt.Errorf("manifest %s: %w", name, err)
		}
		objects = append(objects, object)
	}
}

// Blueprint is the definition of the blueprint kind, ResourceGraphDefinition.
func Blueprint() (*apiextensionsv1.CustomResourceDefinition, error) { return Definition(BlueprintCRD) }

// Definition reads the definition of a kind.
func Definition(name string) (*apiextensionsv1.CustomResourceDefinition, error) {
	objects, err := Objects(name)
	if err != nil {
		return nil, err
	}
	definition := &apiextensionsv1.CustomResourceDefinition{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(objects[0].Object, definition); err != nil {
		return nil, fmt.Errorf("manifest %s: %w", name, err)
	}
	return definition, nil
}
