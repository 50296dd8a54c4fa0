package connections

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

func TestADeadBindingAndARestartOfKcpTakeNoAPIDown(t *testing.T) {
	serving := func() string {
		output, err := bed.Kubectl(testbed.Provider).Run(t.Context(), "get", "rgd", "vaults", "-o", `jsonpath={.status.conditions[?(@.type=="Serving")]}`)
		return fmt.Sprint(output.Stdout, err)
	}
	await(t, `"True"`, serving)
	kubectl(t, testbed.Provider, "wait", "apibinding/readers", "--for=condition=Ready", "--timeout="+patience.String())
	kubectl(t, rival, "delete", "rgd", "readers")
	// As in a workspace that an earlier release has prepared, krop can't repair the route at first.
	role := kubectl(t, testbed.Provider, "get", "clusterrole", "krop-publisher", "-o", "yaml")
	_, err := bed.Kubectl(testbed.Provider).RunWithInput(t.Context(), strings.ReplaceAll(role, "blueprintendpointslices.endpoints", "other"), "replace", "-f", "-")
	must(t, err)
	bed.KCP.Kill()
	must(t, bed.KCP.Start(t.Context()))

	contains(t, await(t, "run krop prepare", serving), `"False"`)
	awaitCheck(t, "NotRouted")
	krop(t, testbed.Provider, "prepare")
	await(t, `"True"`, serving)
	create(t, testbed.Consumer, "Vault", "routed", "")
	must(t, offer(t.Context(), testbed.Provider, testbed.Consumer, "notes"))
	create(t, testbed.Consumer, "Note", "published-later", "")
}

func TestOnlyOneShardProvesAbsence(t *testing.T) {
	file := filepath.Join(t.TempDir(), "kubeconfig")
	issue(t, file, testbed.Admin, pki.Client)
	config, err := clientcmd.BuildConfigFromFlags("", file)
	must(t, err)
	proofs := func() string {
		client, err := kcp.New(kcp.Config{REST: config})
		must(t, err)
		return fmt.Sprint(client.HasOneShard(t.Context()), client.HasLeft(t.Context(), "deleted"))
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
spec: {baseURL: "https://`+bed.KCP.Address()+`"}`))
	defer kubectl(t, testbed.Admin, "delete", "shard", "beta")
	kubectl(t, testbed.Admin, "create", "clusterrolebinding", "provider-shards", "--clusterrole=krop-shard-reader", "--user=provider")
	contains(t, krop(t, testbed.Admin, "bootstrap", "--external-url="+bed.KropURL()), "Warning: kcp has several shards")
	awaitCheck(t, "not checked: other shards: kcp has several shards")
	contains(t, krop(t, testbed.Provider, "prepare"), "Warning: kcp has several shards")
	contains(t, proofs(), "false false")
}

func TestKropRunsInAWorkspaceOfItsAdminsChoice(t *testing.T) {
	const owner testbed.User = "platform"
	workspace, dataDir := "--workspace=root:platform:composer", "--data-dir="+t.TempDir()
	must(t, bed.AddUser(t.Context(), owner))
	contains(t, krop(t, owner, "bootstrap", workspace, "--external-url="+bed.KropURL()), "Warning: you may not let krop list kcp's shards")
	restart(t, workspace, dataDir)
	defer restart(t)
	krop(t, owner, "prepare", workspace)
	must(t, offer(t.Context(), owner, owner, "notes"))
	create(t, owner, "Note", "elsewhere", "")
	awaitCheck(t, "0 differences. Checked: blueprints 1,", workspace, dataDir, "--host-kubeconfig=")
}
