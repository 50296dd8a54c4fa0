package kcp

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ServicePrefix starts the paths under which krop serves exports: <prefix>/<export cluster>/<export>.
const ServicePrefix = "/services/krop"

// serviceURL is the address of what krop serves for an export, for kcp's shards. Without --external-url, it is read from krop's own endpoint
// slice, which krop bootstrap has written.
func (c *Client) serviceURL(ctx context.Context, export v1alpha1.ExportKey) (string, error) {
	if c.external != "" {
		return ServiceURL(c.external, export), nil
	}
	home, err := c.workspace(c.home)
	if err != nil {
		return "", err
	}
	slice, err := home.dynamic.Resource(endpointSlices).Get(ctx, HomeExport, metav1.GetOptions{})
	if err != nil {
		return "", fmt.Errorf("krop's address for shards (see krop bootstrap, or set --external-url): %w", err)
	}
	for _, endpoint := range statusOf(slice).Endpoints {
		if external, _, found := strings.Cut(endpoint.URL, ServicePrefix+"/"); found {
			return ServiceURL(external, export), nil
		}
	}
	return "", fmt.Errorf("krop's address for shards isn't known: run krop bootstrap, or set --external-url")
}

// ServiceURL is where kcp's shards reach what krop serves for an export.
func ServiceURL(externalURL string, export v1alpha1.ExportKey) string {
	return externalURL + path.Join(ServicePrefix, export.Cluster.String(), export.Name)
}

// virtualWorkspacePrefix starts the paths under which kcp serves exports' virtual workspaces.
const virtualWorkspacePrefix = "/services/apiexport"

// URL is the address of an export's virtual workspace, below which krop reaches the workspaces of its consumers. It follows
// from kcp's own rule. The export's endpoint slice says the same, but has nothing before the first binding, and the address
// that is advertised there may be krop's. With several shards, use Shard.ExportURL.
func (c *Client) URL(export v1alpha1.ExportKey) string {
	return c.configuredShard().ExportURL(export)
}

// fieldManager owns what krop applies in providers' workspaces.
const fieldManager = "krop"

// HomeExport is the export of the blueprint kind, in krop's own workspace.
const HomeExport = "krop.opendefense.cloud"

// UsageExport is the export of the kind Usage, in krop's own workspace. Its objects are stored by kcp.
const UsageExport = "usages.krop.opendefense.cloud"

// annotationSchemaHash, on an APIResourceSchema, is the hash of the schema as krop generated it.
const annotationSchemaHash = v1alpha1.Prefix + "schema-hash"

// Kinds that publishing writes or reads. The endpoint slice's is krop's own, defined by the provider's manifest.
var (
	endpointSlices     = schema.GroupVersionResource{Group: "endpoints.krop.opendefense.cloud", Version: "v1alpha1", Resource: "blueprintendpointslices"}
	endpointSliceKind  = schema.GroupVersionKind{Group: "endpoints.krop.opendefense.cloud", Version: "v1alpha1", Kind: "BlueprintEndpointSlice"}
	apiExports         = schema.GroupResource{Group: "apis.kcp.io", Resource: "apiexports"}
	apiResourceSchemas = schema.GroupResource{Group: "apis.kcp.io", Resource: "apiresourceschemas"}
	apiBindings        = schema.GroupResource{Group: "apis.kcp.io", Resource: "apibindings"}
)

// exportKind is the kind of APIExports.
const exportKind = "APIExport"

// Bound are the bindings by which a workspace has kinds of others.
func Bound() schema.GroupVersionResource { return apiBindings.WithVersion("v1alpha2") }

// digest is the first half of a SHA-256, in hexadecimal digits.
func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}
