package connections

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
)

// earlier is a provider whose workspace an earlier release has prepared. It consumes its own notes.
const earlier testbed.User = "earlier"

const (
	legacySlices = "blueprintendpointslices.endpoints.krop.opendefense.cloud"
)

func TestEndpointSlices(t *testing.T) {
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"without the new rights an export keeps its slice, and krop says what to run", servesWithEarlierRights},
		{"a dead binding and a restart of kcp take no API down", survivesADeadBinding},
		{"the export moves while it is used", movesInPlace},
		{"the provider needs no definition of krop's", needsNoDefinition},
		{"what the slices need comes back", repairsSlices},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

// reading returns a function that says what kubectl get prints, or why it fails.
func reading(t *testing.T, user testbed.User, args ...string) func() string {
	return func() string {
		output, err := bed.Kubectl(user).Run(t.Context(), append([]string{"get"}, args...)...)
		if err != nil {
			return output.Stderr
		}
		return output.Stdout
	}
}

func servingOf(t *testing.T, provider testbed.User, blueprint string) func() string {
	return reading(t, provider, "rgd", blueprint, "-o", `jsonpath={.status.conditions[?(@.type=="Serving")]}`)
}

// offerAsEarlier leaves the provider's notes as the first releases did: with a slice of krop's own kind, and no rights on others.
func offerAsEarlier(t *testing.T, provider testbed.User) {
	t.Helper()
	must(t, bed.AddProvider(t.Context(), provider))
	must(t, offer(t.Context(), provider, provider, "notes"))
	create(t, provider, "Note", "before", "")
	address := addressOf(t, provider, "notes")
	address = strings.TrimSuffix(address, wire.SecretIn(address).After(""))
	must(t, bed.Krop.Stop())

	cached, endpoint := "CachedResource", fmt.Sprintf(`{"url":%q}`, address)
	if isNewer, _ := bed.IsAfterV032(t.Context()); isNewer {
		cached, endpoint = "ClusterCachedResource", fmt.Sprintf(`{"url":%q,"shards":{"matchAll":true}}`, address)
	}
	kubectl(t, provider, "apply", "-f", "../../manifests/krop/10-endpointslice-crd.yaml", "-f", "../../pkg/kcp/testdata/earlier-rights.yaml")
	file := filepath.Join(t.TempDir(), "earlier.yaml")
	must(t, os.WriteFile(file, []byte(`
{apiVersion: endpoints.krop.opendefense.cloud/v1alpha1, kind: BlueprintEndpointSlice, metadata: {name: notes.example.org, labels: {`+v1alpha1.LabelBlueprint+`: notes}}}
---
{apiVersion: cache.kcp.io/v1alpha1, kind: `+cached+`, metadata: {name: krop-endpoints},
  spec: {group: endpoints.krop.opendefense.cloud, version: v1alpha1, resource: blueprintendpointslices}}`), 0o600))
	await(t, "krop-endpoints", func() string {
		output, _ := bed.Kubectl(provider).Run(t.Context(), "apply", "--server-side", "--field-manager=krop", "-f", file)
		return strings.Repeat(output.Stdout, strings.Count(output.Stdout, "notes.example.org")) // empty until kcp serves the kind
	})
	kubectl(t, provider, "patch", legacySlices, "notes.example.org", "--subresource=status", "--type=merge", `-p={"status":{"endpoints":[`+endpoint+`]}}`)
	await(t, "Ready", reading(t, provider, strings.ToLower(cached), "krop-endpoints", "-o", "jsonpath={.status.phase}"))
	kubectl(t, provider, "patch", "apiexport/notes.example.org", "--type=json", `-p=[{"op": "replace", "path": "/spec/resources/0/storage/virtual/reference",
"value": {"apiGroup": "endpoints.krop.opendefense.cloud", "kind": "BlueprintEndpointSlice", "name": "notes.example.org"}}]`)
	kubectl(t, provider, "delete", sliceOf(t, "notes.example.org"))
	must(t, bed.Krop.Start(context.Background()))
}

func sliceOf(t *testing.T, export string) string {
	t.Helper()
	resource, name, err := bed.EndpointSlice(t.Context(), export)
	must(t, err)
	return resource.Resource + "/" + name
}

func servesWithEarlierRights(t *testing.T) {
	offerAsEarlier(t, earlier)
	create(t, earlier, "Note", "with-earlier-rights", "")
	awaitLog(t, kcp.ErrProviderOutdated.Error())
	contains(t, awaitCheck(t, "OpenAddress"), "run krop prepare in the workspace root:earlier")
}

func survivesADeadBinding(t *testing.T) {
	await(t, `"True"`, servingOf(t, testbed.Provider, "vaults"))
	kubectl(t, testbed.Provider, "wait", "apibinding/readers", "--for=condition=Ready", "--timeout="+patience.String())
	kubectl(t, rival, "delete", "rgd", "readers")
	bed.KCP.Kill()
	must(t, bed.KCP.Start(t.Context()))
	create(t, testbed.Consumer, "Vault", "routed", "")
	must(t, offer(t.Context(), testbed.Provider, testbed.Consumer, "notes"))
	create(t, testbed.Consumer, "Note", "published-later", "")
	create(t, earlier, "Note", "after-the-restart", "")
}

func movesInPlace(t *testing.T) {
	uids := func() string {
		return kubectl(t, earlier, "get", "apiexport/notes.example.org", "apibinding/notes", "note/before", "-o", "jsonpath={.items[*].metadata.uid}")
	}
	before, moved, repeated := uids(), make(chan struct{}), make(chan int, 1)
	go func() { repeated <- createUntil(t, moved) }()
	defer func() {
		close(moved)
		t.Logf("%d requests had to be repeated", <-repeated)
	}()
	krop(t, earlier, "prepare")
	await(t, "NotFound", reading(t, earlier, legacySlices, "notes.example.org"))
	create(t, earlier, "Note", "after", "")
	contains(t, uids(), before)
}

// createUntil sends the same create again and again. Either krop answers that the note exists, or kcp asks for a retry by 500.
func createUntil(t *testing.T, end <-chan struct{}) (repeated int) {
	for {
		select {
		case <-end:
			return repeated
		default:
		}
		if answer := post(t, earlier, "Note", "before", ""); strings.Contains(answer, "error resolving resource") {
			repeated++
		} else if !strings.Contains(answer, "AlreadyExists") {
			t.Errorf("while the export moves: %s", answer)
			return repeated
		}
	}
}

func needsNoDefinition(t *testing.T) {
	cached := "cachedresource"
	if isNewer, _ := bed.IsAfterV032(t.Context()); isNewer {
		cached = "clustercachedresource"
	}
	await(t, "NotFound", reading(t, earlier, cached, "krop-endpoints"))
	kubectl(t, earlier, "delete", "crd/"+legacySlices)
	create(t, earlier, "Note", "without", "")
	address := addressOf(t, earlier, "notes")
	await(t, "403", statusAt(t, strings.TrimSuffix(address, wire.SecretIn(address).After("")), "notes"))
	if report := awaitCheck(t, "Checked:"); strings.Contains(report, "krop prepare") {
		t.Errorf("krop check still asks for krop prepare:\n%s", report)
	}
}

func repairsSlices(t *testing.T) {
	const url = "-o=jsonpath={.status.endpoints[0].url}"
	kubectl(t, earlier, "delete", "partition/krop-no-shard", "--wait=false")
	await(t, "topology.kcp.io/krop-no-shard", reading(t, earlier, "partitions", "-o=name"))
	await(t, kcp.ServicePrefix, reading(t, earlier, sliceOf(t, "notes.example.org"), url))
	create(t, earlier, "Note", "repaired", "")

	home, slice := fmt.Sprintf("--server=https://%s/clusters/%s", bed.KCP.Address(), kcp.DefaultHome), sliceOf(t, kcp.HomeExport)
	kubectl(t, testbed.Admin, "delete", slice, home, "--wait=false")
	await(t, kcp.ServicePrefix, reading(t, testbed.Admin, slice, home, url))
	await(t, `"True"`, servingOf(t, earlier, "notes"))
}
