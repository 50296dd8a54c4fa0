package connections

import (
	"fmt"
	"path/filepath"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

func TestNothingIsAbsentWhileAShardCannotBeAsked(t *testing.T) {
	file := filepath.Join(t.TempDir(), "kubeconfig")
	issue(t, file, testbed.Admin, pki.Client)
	config, err := clientcmd.BuildConfigFromFlags("", file)
	must(t, err)
	proofs := func() string {
		client, err := kcp.New(kcp.Config{REST: config})
		must(t, err)
		return fmt.Sprint(client.ProvesAbsence(t.Context(), "deleted"), client.HasLeft(t.Context(), "deleted"))
	}
	await(t, "true true", proofs)

	kubectl(t, testbed.Admin, "delete", "clusterrole", "krop-shard-reader")
	await(t, "false false", proofs)
	awaitCheck(t, "not checked: other shards: "+kcp.ErrShardsForbidden.Error())
	restart(t)
	awaitLog(t, "run krop bootstrap again")

	must(t, bed.Apply(t.Context(), testbed.Admin, `
apiVersion: core.kcp.io/v1alpha1
kind: Shard
metadata: {name: beta, annotations: {experimental.core.kcp.io/unschedulable: "true"}}
spec: {baseURL: "https://`+bed.KCP.Address()+`", virtualWorkspaceURL: "`+bed.KropURL()+`"}`))
	defer kubectl(t, testbed.Admin, "delete", "shard", "beta")
	krop(t, testbed.Admin, "bootstrap", "--external-url="+bed.KropURL(), testbed.AllMayProvide)
	awaitCheck(t, "NotRouted")
	contains(t, proofs(), "false false")
}

func TestKropRunsInAWorkspaceOfItsAdminsChoice(t *testing.T) {
	const owner testbed.User = "platform"
	workspace, dataDir := "--workspace=root:platform:composer", "--data-dir="+t.TempDir()
	must(t, bed.AddUser(t.Context(), owner))
	contains(t, krop(t, owner, "bootstrap", workspace, "--external-url="+bed.KropURL(), testbed.AllMayProvide), "Warning: you may not let krop list kcp's shards")
	restart(t, workspace, dataDir)
	defer restart(t)
	krop(t, owner, "prepare", workspace)
	must(t, offer(t.Context(), owner, owner, "notes"))
	create(t, owner, "Note", "elsewhere", "")
	awaitCheck(t, "0 differences. Checked: blueprints 1,", workspace, dataDir, "--host-kubeconfig=")
}
