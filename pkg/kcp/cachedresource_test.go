package kcp_test

import (
	"errors"
	"testing"

	"go.opendefense.cloud/krop/internal/api/wire"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestKropsCachedResourceGoesWithTheLastExportAndHoldsNoWorkspace(t *testing.T) {
	w := start(t)
	const provider = testbed.User("leaving")
	config := w.config()
	config.EndpointSlices = wire.SliceKrop
	client, err := kcp.New(config)
	if err := errors.Join(err, w.bed.AddUser(t.Context(), provider)); err != nil {
		t.Fatal(err)
	}
	w.prepare(t, provider)
	phase := func() string {
		return w.kubectl(t, provider, "get", "cachedresources", "-o=jsonpath={.items[*].status.phase}")
	}
	publish := func(plural string) *engine.Program {
		program := programOf(plural)
		program.Export.Cluster = w.cluster(t, provider)
		eventually(t, "the export is published and cached", func() (bool, string) {
			_, _, err := client.Publish(t.Context(), program, nil)
			return err == nil && phase() == "Ready", errorText(err)
		})
		return program
	}
	withdraw := func(program *engine.Program) {
		err := client.Unpublish(t.Context(), program.Export, program.Blueprint)
		if err != nil {
			t.Fatal(err)
		}
	}

	first, second := publish("firsts"), publish("seconds")
	withdraw(first)
	if got := phase(); got != "Ready" {
		t.Fatalf("the cached resource that another export needs is %q", got)
	}
	withdraw(second)
	eventually(t, "the cached resource is gone", func() (bool, string) { got := phase(); return got == "", got })

	last := publish("lasts")
	w.kubectl(t, provider, "delete", "crd", ownSlices.GroupResource().String()) // kcp may do that first
	w.kubectl(t, testbed.Admin, "delete", "workspace", string(provider), "--wait=false")
	eventually(t, "the workspace is being deleted", func() (bool, string) { // kcp cuts all its requests before that phase
		got, err := w.bed.Kubectl(provider).Run(t.Context(), "get", "logicalclusters.core.kcp.io", "cluster", "-o=jsonpath={.status.phase}")
		return got.Stdout == "Deleting", got.Stdout + errorText(err)
	})
	withdraw(last)
	w.kubectl(t, testbed.Admin, "wait", "--for=delete", "workspace/"+string(provider), "--timeout="+(2*patience).String())
}
