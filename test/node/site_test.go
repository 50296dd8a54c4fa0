package node

import (
	"strings"
	"testing"
	"time"
)

// withoutKCP is how long krop's init container has to do without kcp in each new installation.
const withoutKCP = 15 * time.Second

// version is a krop to install: the name of its packed image, and the folder with its chart and examples.
type version struct{ image, sources string }

var (
	checkout = version{"krop", "./"}
	release  = version{"release", packed + "release/"}
)

// site is a kcp and a krop in one namespace, as one test uses them. The cluster is also their host.
type site struct {
	t         *testing.T
	host      shell
	namespace string
}

func siteIn(t *testing.T, namespace string) site {
	needCluster(t)
	return site{t, hostShell(t), namespace}
}

var sharedSiteStep sharedStep

// sharedSite makes a test parallel. The site stays in the cluster, and the next run only replaces its krop.
func sharedSite(t *testing.T) site {
	t.Parallel()
	s := siteIn(t, "kcp")
	s.showOnFailure()
	sharedSiteStep.do(t, func() {
		s.host.run("kubectl apply -f", testdata+"functions.yaml")
		s.install(checkout, "--set host.functionNamespace=krop-functions")
	})
	return s
}

// ownSite has nothing installed yet, and ends with the test.
// Such a test runs alone, since two cores have no room for its Pods and those of other tests.
func ownSite(t *testing.T) site {
	s := siteIn(t, uniqueName("kcp"))
	s.host.run("kubectl create namespace", s.namespace)
	t.Cleanup(func() {
		s.host.run("helm uninstall krop --ignore-not-found --namespace", s.namespace)
		s.host.with(s.rights()).run("kubectl delete --ignore-not-found -f -")
		s.kubectl("delete deployments,statefulsets --all")
		s.host.run("kubectl delete namespace", s.namespace, timeout)
	})
	s.showOnFailure()
	return s
}

func (s site) showOnFailure() {
	s.host.showOnFailure("kubectl -n", s.namespace, "get pods")
	s.host.showOnFailure("kubectl -n", s.namespace, "logs deployment/krop --all-containers --tail=10")
}

func (s site) kubectl(words ...string) string {
	s.t.Helper()
	return s.host.run("kubectl -n", s.namespace, strings.Join(words, " "))
}

func (s site) frontProxy() string { return "kcp-front-proxy." + s.namespace + ".svc" }
func (s site) kropUser() string   { return "system:serviceaccount:" + s.namespace + ":krop" }
func (s site) kropPods() string   { return "pods -l app.kubernetes.io/name=krop -n " + s.namespace }

// install follows docs/admin/install.md and docs/admin/connect-a-host.md.
func (s site) install(krop version, flags string) {
	s.helm(krop, "--install --create-namespace --set image.repository=node.test/krop --set kcp.release=kcp",
		"--set watchRedirect=same-origin --set host.inCluster=true --set 'bootstrap.bindGroups={providers}'", flags)
	if s.kubectl("get deployment/kcp --ignore-not-found -o jsonpath={.spec.replicas}") != "1" {
		s.installKCP(krop)
	}
	s.startClient()
	s.host.apply(s.rights())
	for _, server := range []string{"kcp", "kcp-front-proxy", "krop"} {
		s.kubectl("rollout status deployment", server, timeout)
	}
	s.host.awaitReady("pod/client -n " + s.namespace)
}

func (s site) helm(krop version, flags ...string) {
	s.host.run("helm upgrade krop", krop.sources+"charts/krop", "--namespace", s.namespace,
		"--set image.tag="+versionIn(s.t, krop.image, "node.test/krop:"), strings.Join(flags, " "))
}

func (s site) installKCP(krop version) {
	values := read(s.t, krop.sources+"charts/krop/kcp-values.yaml") + read(s.t, krop.sources+"charts/krop/front-proxy-values.yaml")
	manifests := s.host.with(edited(s.t, values, "krop.kcp.svc", "krop."+s.namespace+".svc")).
		run("helm template kcp test/packages/testdata/kcp --values - --set externalHostname=" + s.frontProxy())
	s.kubectl("apply -f", testdata+"kcp-services.yaml")
	s.kubectl("apply -k", kustomization(s.t, "kcp", manifests))
	s.host.await("startedAt", "kubectl get", s.kropPods(), "-o jsonpath={..initContainerStatuses}")
	time.Sleep(withoutKCP)
	s.kubectl("scale --replicas=1 deployment/kcp deployment/kcp-front-proxy")
}

// startClient replaces a Pod that has the krop of an earlier run.
func (s site) startClient() {
	digest := versionIn(s.t, "client", "@sha256:")[:12]
	s.kubectl("delete pods -l digest,digest!=" + digest)
	s.kubectl("apply -f", testdata+"client.yaml")
	s.kubectl("label pod/client digest=" + digest)
}

// rights are the manual's roles and bindings for this krop. Their names differ from those for other sites.
func (s site) rights() string {
	manifests := []string{edited(s.t, read(s.t, "examples/postgres/host.yaml"), "name: krop}", "name: '"+s.kropUser()+"'}")}
	for _, name := range []string{"host", "workloads", "portforward", "exec"} {
		manifests = append(manifests, s.host.run("krop manifests", name, "--krop-user="+s.kropUser()))
	}
	return edited(s.t, strings.Join(manifests, "\n---\n"), "name: krop-", "name: "+s.namespace+"-krop-")
}
