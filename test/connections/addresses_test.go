package connections

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// addressOf is that of a provider's export, as shards have it.
func addressOf(t *testing.T, provider testbed.User, plural string) string {
	t.Helper()
	cluster, err := bed.Cluster(t.Context(), provider)
	must(t, err)
	path, err := bed.ShardPath(t.Context(), cluster+"/"+plural+".example.org")
	must(t, err)
	return bed.KropURL() + path
}

// askAsShard reads in all workspaces.
func askAsShard(t *testing.T, address, resource string) *http.Response {
	t.Helper()
	pair, err := bed.PKI().Client(pki.Client, pki.Identity{Name: "kcp-shard"})
	must(t, err)
	client, err := rest.HTTPClientFor(&rest.Config{Timeout: patience, TLSClientConfig: rest.TLSClientConfig{
		CAFile: bed.PKI().CAFile(pki.Serving), CertFile: pair.CertFile, KeyFile: pair.KeyFile,
	}})
	must(t, err)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address+"/clusters/*/apis/example.org/v1alpha1/"+resource, nil)
	must(t, err)
	response, err := client.Do(request)
	must(t, err)
	return response
}

func statusAt(t *testing.T, address, resource string) func() string {
	return func() string {
		response := askAsShard(t, address, resource)
		defer response.Body.Close()
		return response.Status
	}
}

func TestAProviderRenewsAnAddressWithoutAFailedRequest(t *testing.T) {
	create(t, testbed.Consumer, "Vault", "renewed", "")
	before := addressOf(t, testbed.Provider, "vaults")
	watch := askAsShard(t, before, "vaults?watch=true")
	defer watch.Body.Close()
	contains(t, watch.Status, "200")

	kubectl(t, testbed.Provider, "annotate", "apiexport/vaults.example.org", v1alpha1.AnnotationRenewAddress+"=1")
	await(t, "403", func() string {
		contains(t, post(t, testbed.Consumer, "Vault", "renewed", ""), "AlreadyExists")
		return statusAt(t, before, "vaults")()
	})
	_, err := io.ReadAll(watch.Body) // it ends with its address
	must(t, err)
	after := addressOf(t, testbed.Provider, "vaults")
	contains(t, statusAt(t, after, "vaults")(), "200")

	restart(t)
	await(t, "200", statusAt(t, after, "vaults"))
	contains(t, statusAt(t, before, "vaults")(), "403")
	log, err := os.ReadFile(bed.Krop.LogFile())
	must(t, err)
	printed := string(log) + awaitCheck(t, "Checked:") + krop(t, testbed.Admin, "check", "--setup") + krop(t, testbed.Admin, "bootstrap", "--external-url="+bed.KropURL(), testbed.AllMayProvide)
	if wire.SecretIn(printed) != wire.NoSecret {
		t.Errorf("krop prints a secret:\n%s", printed)
	}
}

// On kcp v0.32, any tenant can export what another workspace's cached resource has.
func TestWhatATenantCanExportOfKropsWorkspaceHasNoSecret(t *testing.T) {
	home := fmt.Sprintf("--server=https://%s/clusters/%s", bed.KCP.Address(), kcp.DefaultHome)
	if isNewer, err := bed.IsAfterV032(t.Context()); isNewer {
		must(t, err)
		_, err := bed.Kubectl(testbed.Consumer2).Apply(t.Context(), `{apiVersion: cache.kcp.io/v1alpha1, kind: ClusterCachedResourceEndpointSlice, metadata: {name: theirs},
			spec: {clusterCachedResource: {path: "root:krop", name: krop-routes}, export: {name: theirs}}}`)
		contains(t, fmt.Sprint(err), "forbidden")
		return
	}
	schema := kubectl(t, testbed.Admin, home, "get", "cachedresource", "krop-endpoints", "-o=jsonpath={.status.identityHash}")
	_, err := bed.Kubectl(testbed.Consumer2).Apply(t.Context(), fmt.Sprintf(exportOfKropsEndpoints, schema))
	must(t, err)
	seen := await(t, kcp.ServicePrefix, reading(t, testbed.Consumer2, legacySlices, "-o=yaml"))
	if strings.Contains(seen, "/"+wire.SecretSegment+"/") {
		t.Errorf("a tenant reads a secret:\n%s", seen)
	}
	kubectl(t, testbed.Consumer2, "delete", "apibinding/theirs", "apiexport/theirs", "cachedresourceendpointslice/theirs", "--wait=false")
}

// The role lets the shard read the export in kcp's virtual workspace for replication.
const exportOfKropsEndpoints = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: theirs}
rules:
- {nonResourceURLs: [/], verbs: [access]}
- {apiGroups: [apis.kcp.io], resources: [apiexports/content], resourceNames: [theirs], verbs: ["*"]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: theirs}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: theirs}
subjects: [{kind: User, name: kcp-shard}]
---
apiVersion: apis.kcp.io/v1alpha1
kind: APIResourceSchema
metadata: {name: v1.` + legacySlices + `}
spec:
  group: endpoints.krop.opendefense.cloud
  scope: Cluster
  names: {plural: blueprintendpointslices, singular: blueprintendpointslice, kind: BlueprintEndpointSlice, listKind: BlueprintEndpointSliceList}
  versions: [{name: v1alpha1, served: true, storage: true, schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}]
---
apiVersion: cache.kcp.io/v1alpha1
kind: CachedResourceEndpointSlice
metadata: {name: theirs}
spec: {cachedResource: {path: "root:krop", name: krop-endpoints}, export: {name: theirs}}
---
apiVersion: apis.kcp.io/v1alpha2
kind: APIExport
metadata: {name: theirs}
spec:
  resources:
  - group: endpoints.krop.opendefense.cloud
    name: blueprintendpointslices
    schema: v1.` + legacySlices + `
    storage: {virtual: {identityHash: %q, reference: {apiGroup: cache.kcp.io, kind: CachedResourceEndpointSlice, name: theirs}}}
---
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: theirs}
spec: {reference: {export: {name: theirs}}}
`
