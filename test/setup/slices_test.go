package setup

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

// testOwnSlices changes a running installation over to krop's kind of endpoint slices, as an upgrade of kcp does.
func (i installation) testOwnSlices(t *testing.T) {
	const flag, definition, export = "--endpoint-slices=krop", "crd/blueprintendpointslices.endpoints.krop.opendefense.cloud", "apiexport/projects.example.org"
	borrowed, err := i.EndpointSlices(t.Context())
	must(t, err)
	if borrowed.Group != "cache.kcp.io" {
		t.Skip("this test bed has begun with krop's kind")
	}
	i.kubectl(t, "root:provider", "delete", definition)
	must(t, (&fixture.Bed{Bed: i.Bed}).OfferFile(t.Context(), testbed.Provider, "../../examples/project/blueprint.yaml", testbed.Consumer))
	i.kubectl(t, "root:consumer", "apply", "-f", "../../examples/project/shop.yaml")
	identities := func() string {
		return i.kubectl(t, "root:provider", "get", export, "-o=jsonpath={.metadata.uid} {.status.identityHash} ") +
			i.kubectl(t, "root:consumer", "get", "apibindings,projects,configmaps", "-o=jsonpath={.items[*].metadata.uid}")
	}
	hasOwnSlice := func() bool {
		return i.kubectl(t, "root:provider", "get", export, "-o=jsonpath={.spec.resources[0].storage.virtual.reference.kind}") == "BlueprintEndpointSlice"
	}
	warnings := func() string {
		report, err := i.Settled(t.Context())
		must(t, err)
		return strings.Join(report.SliceWarnings, "\n")
	}
	before := identities()
	if report := i.passes(t, nil, withProvider); !strings.Contains(report.String(), "Warning: root:provider lacks the CRD") {
		t.Error("the check of the setup does not name the workspace")
	}

	got, code := i.krop(t, "bootstrap", "--external-url="+i.KropURL(), flag)
	if code != 0 {
		t.Fatalf("krop bootstrap: %+v", got)
	}
	restart(t, i.Krop, flag)
	i.fails(t, "provider root:provider", "run krop prepare", withProvider)
	if said := warnings(); !strings.Contains(said, "workspace root:provider: it lacks the CRD") {
		t.Errorf("krop check warns of %q", said)
	}
	if hasOwnSlice() || identities() != before {
		t.Fatal("the export has changed before its workspace was prepared")
	}

	i.repair(t, "prepare", "--kubeconfig="+i.Kubeconfig(testbed.Provider))
	eventually(t, "the export has changed over, and its old slice is gone", func() bool {
		return hasOwnSlice() && i.kubectl(t, "root:provider", "get", borrowed.Resource, "-o=name") == ""
	})
	i.revoke(t, borrowed.Resource)
	cached := strings.TrimSuffix(borrowed.Resource, "endpointslices")
	deleted := i.kubectl(t, "root:provider", "get", cached, "krop-endpoints", "-o=jsonpath={.metadata.uid}")
	i.kubectl(t, "root:provider", "delete", cached, "krop-endpoints", "--wait=false")
	eventually(t, "a deleted cached resource is back", func() bool {
		found := i.kubectl(t, "root:provider", "get", cached, "-o=jsonpath={.items[*]['metadata.uid','status.phase']}")
		return strings.HasSuffix(found, " Ready") && !strings.Contains(found, deleted)
	})
	i.passes(t, nil, withProvider)
	if said := warnings(); said != "" {
		t.Errorf("krop check warns of %q", said)
	}
	if after := identities(); after != before {
		t.Errorf("the identities were %s, and are %s", before, after)
	}

	got, code = i.krop(t, "check", withTrial, i.withoutRightsOn(t, "cachedresourceendpointslices"))
	t.Logf("\n%s", got.Stdout)
	if code != 0 {
		t.Errorf("the trial fails: %s", got.Stderr)
	}
}
