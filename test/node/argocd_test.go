package node

import (
	"encoding/json"
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

const (
	gitopsPage      = "docs/consumers/gitops.md"
	teamApplication = "-n argocd application/team"
)

func TestArgoCDSyncsHealsAndPrunesAnAPIThatIsBoundWhileItRuns(t *testing.T) {
	needOwnNode(t)
	b := sharedSite(t).manualsTenants()
	r := b.argoCDReader()
	before := b.argoCDSettings()
	r.follow(gitopsPage, "Add the health checks")
	expectOnlyNewKeys(t, before, b.argoCDSettings())

	// Argo CD has read the workspace's kinds once the Application is Synced.
	r.follow(gitopsPage, "Register the workspace", "Create the Application")
	expect(t, "the kinds that Argo CD has found", b.consumer.run("kubectl api-resources --api-group=example.org -o name"), "")
	r.follow(gitopsPage, "Bind an API and order")
	b.awaitHealth("APIBinding", "Healthy")
	b.awaitHealth("Project", "Healthy")

	b.consumer.run("kubectl annotate project/shop krop.opendefense.cloud/paused=true")
	b.awaitHealth("Project", "Suspended")
	b.consumer.run("kubectl annotate project/shop krop.opendefense.cloud/paused-")
	b.awaitHealth("Project", "Healthy")

	b.correctARejectedCommit(r)

	r.follow(gitopsPage, "Heal and prune")
	expect(t, "what is left", b.consumer.run("kubectl get project/shop configmap/shop-settings --ignore-not-found -o name"), "")
}

// correctARejectedCommit expects a retry to use the correction. Otherwise the sync ends as Failed, and a revert starts no other.
func (b tenants) correctARejectedCommit(r reader) {
	b.t.Helper()
	const sync = ".status.operationState"
	r.run(`sed -i 's/owner: .*/owner: [nobody]/' team/shop.yaml && git commit -qam "Break shop" && git push -q`)
	b.host.run("kubectl wait", teamApplication, "--for=jsonpath={"+sync+".operation.sync.revision}="+r.run("git rev-parse HEAD"), timeout)
	b.host.run("kubectl wait", teamApplication, "--for=jsonpath={"+sync+".retryCount}", timeout)
	r.run("git revert --no-edit HEAD && git push -q")
	b.host.run("kubectl wait", teamApplication, "--for=jsonpath={"+sync+".phase}=Succeeded", timeout)
}

func (b tenants) awaitHealth(kind, health string) {
	b.t.Helper()
	b.host.run("kubectl wait", teamApplication, `'--for=jsonpath={.status.resources[?(@.kind=="`+kind+`")].health.status}=`+health+"'", timeout)
}

func (b tenants) argoCDSettings() (settings corev1.ConfigMap) {
	must(b.t, json.Unmarshal([]byte(b.host.run("kubectl -n argocd get configmap/argocd-cm -o json")), &settings))
	return settings
}

func expectOnlyNewKeys(t *testing.T, before, after corev1.ConfigMap) {
	t.Helper()
	for key, value := range before.Data {
		expect(t, key, after.Data[key], value)
	}
	if !maps.Equal(before.Labels, after.Labels) || !maps.Equal(before.Annotations, after.Annotations) {
		t.Errorf("the metadata was %v, and is %v", before.ObjectMeta, after.ObjectMeta)
	}
}
