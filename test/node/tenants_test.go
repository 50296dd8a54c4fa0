package node

import (
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
)

const kubeconfig = `
clusters: [{name: kcp, cluster: {server: "https://%s/clusters/%s", certificate-authority: /users/%[3]s/ca.crt}}]
users: [{name: kcp, user: {client-certificate: /users/%[3]s/tls.crt, client-key: /users/%[3]s/tls.key}}]
contexts: [{name: kcp, context: {cluster: kcp, user: kcp}}]
current-context: kcp
`

func uniqueName(prefix string) string { return prefix + "-" + strings.ToLower(rand.Text()[:6]) }

// login returns a shell in the Pod "client". From there, a user reaches kcp and the addresses in Secrets, in any cluster.
func (s site) login(user, workspace string) shell {
	file := "/tmp/" + uniqueName(user)
	inPod := shell{t: s.t, user: user, program: []string{
		"kubectl", "-n", s.namespace, "exec", "client", "--", "busybox", "env", "KUBECONFIG=" + file, "sh", "-ec",
	}}
	inPod.with(fmt.Sprintf(kubeconfig, s.frontProxy(), workspace, user)).run("cat >" + file)
	return inPod
}

// tenants are a provider and its consumer, whose workspaces end with the test.
type tenants struct {
	site
	provider, consumer shell
	providerPath       string
}

func (s site) newTenants() tenants {
	admin := s.login("admin", "root")
	both := tenants{site: s}
	both.provider, both.providerPath = s.newWorkspace(admin, "provider")
	both.consumer, _ = s.newWorkspace(admin, "consumer")
	both.provider.run("krop prepare", timeout)
	return both
}

var manualsProviderStep sharedStep

// manualsTenants are a new consumer and the provider that the manual names. That one is shared, and offers the Project API.
func (s site) manualsTenants() tenants {
	admin := s.login("admin", "root")
	manualsProviderStep.do(s.t, func() {
		provider, _ := s.ensureWorkspace(admin, "provider", "provider")
		provider.run("krop prepare --offer-to=developers", timeout)
		provider.run("kubectl create clusterrolebinding consumer --clusterrole=krop-offer --user=consumer --dry-run=client -o yaml | kubectl apply -f -")
		provider.apply(read(s.t, "examples/project/blueprint.yaml"))
		provider.awaitReady("rgd/projects")
	})
	both := tenants{site: s, providerPath: "root:provider"}
	both.provider = s.login("provider", both.providerPath)
	both.consumer, _ = s.newWorkspace(admin, "consumer")
	return both
}

func (s site) newWorkspace(admin shell, user string) (owner shell, path string) {
	name := uniqueName(user)
	s.t.Cleanup(func() { admin.run("kubectl delete --wait=false workspace", name) })
	return s.ensureWorkspace(admin, user, name)
}

func (s site) ensureWorkspace(admin shell, user, name string) (owner shell, path string) {
	path = "root:" + name
	admin.apply("apiVersion: tenancy.kcp.io/v1alpha1\nkind: Workspace\nmetadata: {name: " + name + "}")
	admin.run("kubectl wait --for=jsonpath={.status.phase}=Ready workspace", name, timeout)
	admin.run("kubectl create clusterrolebinding owner --clusterrole=cluster-admin --user="+user, "--dry-run=client -o yaml |",
		"kubectl --server https://"+s.frontProxy()+"/clusters/"+path, "apply -f -")
	return s.login(user, path), path
}

// offer publishes a blueprint, and binds its API. The instances end with the test.
func (b tenants) offer(blueprint, api string) {
	b.provider.apply(blueprint)
	b.provider.awaitReady("rgd --all")
	b.provider.run("kubectl create clusterrolebinding", api, "--clusterrole="+api+":bind --user=consumer")
	b.consumer.run("krop bind", b.providerPath+":"+api, timeout)
	b.t.Cleanup(func() { b.consumer.run("kubectl delete --all", api, timeout) })
	b.consumer.showOnFailure("for instance in $(kubectl get -o name", api+"); do krop why $instance || true; done")
	b.host.showOnFailure("kubectl get pods -A")
}

// order creates copies of an example's instance "shop", and returns as soon as kubectl wait does.
func (b tenants) order(file string, names ...string) {
	var copies []string
	for _, name := range names {
		copies = append(copies, edited(b.t, read(b.t, file), "name: shop", "name: "+name))
	}
	manifests := strings.Join(copies, "---\n")
	b.consumer.apply(manifests)
	b.consumer.with(manifests).awaitReady("-f -")
}

// openDefault adds the provider to those that may use the host's namespace default.
func (b tenants) openDefault() {
	openingDefault.Lock()
	defer openingDefault.Unlock()
	const key = "krop.opendefense.cloud/open-to"
	others := b.host.get("namespace/default", "{.metadata.annotations."+strings.ReplaceAll(key, ".", `\.`)+"}")
	b.host.run("kubectl annotate --overwrite namespace default", key+"="+strings.TrimPrefix(others+","+b.providerPath, ","))
}

var openingDefault sync.Mutex
