package packages

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/util/cert"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	usersIssuer = "kcp-front-proxy-client-issuer"
	installPage = "install"
	backupPage  = "back-up-and-restore"
	asProvider  = "kubectl --kubeconfig provider.kubeconfig "
	asConsumer  = "kubectl --kubeconfig consumer.kubeconfig "
)

// forV032 is in the command that installs krop beside kcp v0.32.
const forV032 = "watchRedirect=same-origin"

func valuesForKCP(t *testing.T) string {
	return string(contentOf(t, filepath.Join(chartFolder, "kcp-values.yaml"))) + string(contentOf(t, filepath.Join(chartFolder, "front-proxy-values.yaml")))
}

// TestLongInstallBesideARunningKCP follows the manual. The tenants are older than krop, and keep their access.
func TestLongInstallBesideARunningKCP(t *testing.T) {
	s := startSite(t)
	s.helmKCP("{}")
	s.addTenants()
	s.helmKrop(installPage, forV032)
	s.startBootstrap()
	s.awaitBootstrap("is its feature gate CacheAPIs on?")
	s.helmKCP(valuesForKCP(t))
	s.serveKrop()
	s.eventually("{ krop check --setup --wait=0 --kubeconfig admin.kubeconfig || true; } | grep 'Map /services/krop/ to krop'")
	s.serve("kcp-front-proxy", kcpHost+":443")
	s.createFirstInstance()
	s.wantControllersToFollowEndpointSlices()
	s.backUpAndRestore()
	s.renewCertificates()
}

// TestLongInstallOnAFreshCluster also lets the front-proxy, whose certificate has no name, call krop.
func TestLongInstallOnAFreshCluster(t *testing.T) {
	s := startSite(t)
	s.helmKrop(installPage, forV032)
	s.helmKCP(valuesForKCP(t))
	s.startBootstrap()
	s.serveKrop()
	s.addTenants()
	s.createFirstInstance()

	const id = `get logicalcluster cluster -o jsonpath='{.metadata.annotations.kcp\.io/cluster}'`
	path := fmt.Sprintf("/services/krop/%s/projects.example.org/clusters/%s/apis/example.org/v1alpha1/projects", s.sh(asProvider+id), s.sh(asConsumer+id))
	s.awaitCode("consumer", kcpHost+":443", path, http.StatusUnauthorized)

	s.sh("krop bootstrap --kubeconfig admin.kubeconfig --bind-group=team --external-url=https://" + s.kropAddress())
	delete(s.kropValues, "bootstrap") // a chart that names no group keeps the administrator's
	s.helmKrop(installPage, "namelessProxy")
	s.startBootstrap()
	s.serveKrop()
	const binders = "/clusters/root:krop get clusterrolebinding krop-binder -o jsonpath='{.subjects[*].name}'"
	if groups := s.sh("kubectl --kubeconfig admin.kubeconfig --server https://" + kcpHost + binders); groups != "team" {
		t.Errorf("after the upgrade, %q may become providers, want only the team", groups)
	}
	s.awaitCode("consumer", kcpHost+":443", path, http.StatusOK)
	s.awaitCode("krop-shard-client", s.kropAddress(), path, http.StatusForbidden) // it lacks the secret
	address := s.sh(asProvider + "get cachedresourceendpointslice projects.example.org -o jsonpath='{.status.endpoints[0].url}'")
	path = strings.Replace(path, "/clusters/", wire.SecretIn(address).After("")+"/clusters/", 1)
	s.awaitCode("krop-shard-client", s.kropAddress(), path, http.StatusOK)
	s.addUser("namesake", usersIssuer, `commonName: kcp-shard, subject: {organizations: ["system:masters"]}`, "root")
	s.awaitCode("namesake", kcpHost+":443", path, http.StatusForbidden)
	s.awaitCode("namesake", s.kropAddress(), path, http.StatusUnauthorized)
	s.addUser("nameless-user", usersIssuer, "dnsNames: [kcp-front-proxy]", "root")
	s.awaitCode("nameless-user", s.kropAddress(), path, http.StatusUnauthorized)
}

// TestLongInstallWithoutForwarding shows that neither krop nor kcp needs the proxy certificate.
func TestLongInstallWithoutForwarding(t *testing.T) {
	s := startSite(t)
	s.kropValues["kcp"] = values{"withoutForwarding": true}
	s.helmKrop(installPage, forV032)
	s.helmKCP(valuesForKCP(t))
	s.startBootstrap()
	s.serveKrop()
	s.addTenants()
	s.createFirstInstance()
	s.awaitCode("krop-kcp-client", s.kropAddress(), "/services/apiexport/root/tenancy.kcp.io/clusters/*/apis", http.StatusNotFound)
}

// TestLongInstallAtItsOwnAddress needs a kcp after v0.32.
func TestLongInstallAtItsOwnAddress(t *testing.T) {
	if !testbed.OtherKcp() {
		t.Skip("the shards of kcp v0.32 can't reach krop at an address of its own")
	}
	file := "kcp-v0.33-values.yaml"
	if hasForwarder(t) {
		file = "kcp-forwarder-values.yaml"
	}
	s := startSite(t)
	s.helmKrop(installPage, "withoutForwarding=true\n")
	s.helmKCP(string(contentOf(t, filepath.Join(chartFolder, file))))
	s.startBootstrap()
	s.serveKrop()
	s.addTenants()
	s.createFirstInstance()
	s.sh(documented(t, installPage, "sh", "krop check --trial"))
	if url := s.sh(asProvider + "get apiexportendpointslice projects.example.org -o jsonpath='{.status.endpoints[0].url}'"); !strings.HasPrefix(url, "https://kcp:6443/") {
		t.Errorf("other controllers are sent to %s", url)
	}
}

func (s *site) addTenants() {
	s.addUser("admin", usersIssuer, `commonName: admin, subject: {organizations: ["system:kcp:admin"]}`, "root")
	s.eventually("kubectl --kubeconfig admin.kubeconfig get workspaces")
	for _, name := range []string{"provider", "consumer"} {
		s.addUser(name, usersIssuer, fmt.Sprintf("commonName: %s, subject: {organizations: [%[1]ss]}", name), "root:"+name)
		// kcp's caches learn of workspace types and new workspaces in the background.
		for _, step := range []string{"kind: Workspace", "create clusterrolebinding"} {
			s.eventually(strings.ReplaceAll(documented(s.T, installPage, "sh", step), "provider", name))
		}
		s.eventually("kubectl --kubeconfig " + name + ".kubeconfig get namespace default")
	}
}

func (s *site) createFirstInstance() {
	s.eventually(documented(s.T, installPage, "sh", "krop check --setup"))
	s.sh(documented(s.T, installPage, "sh", "krop prepare"))
	report := s.sh("krop check --setup --provider=root:provider --wait=2m --kubeconfig admin.kubeconfig")
	if strings.Contains(report, "krop redirects watches") != (s.kropValues["watchRedirect"] != nil) {
		s.Errorf("with watchRedirect=%v: %s", s.kropValues["watchRedirect"], report)
	}
	s.sh(asProvider + `create -f - <<EOF
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: bind}
rules: [{apiGroups: [apis.kcp.io], resources: [apiexports], verbs: [bind]}]
EOF`)
	s.sh(asProvider + "create clusterrolebinding bind --clusterrole=bind --user=consumer")
	s.eventually(asProvider + "apply -f examples/project/blueprint.yaml")
	s.eventually(asProvider + "wait --for=condition=Ready rgd/projects")
	s.eventually("krop bind root:provider:projects.example.org --kubeconfig consumer.kubeconfig")
	s.createShop()
}

// createShop waits until the API answers: it may be new, and a client with a new certificate closes its connections.
func (s *site) createShop() {
	s.eventually(asConsumer + "apply -f examples/project/shop.yaml")
	s.eventually(asConsumer + "wait --for=condition=Ready project/shop")
	s.sh(asConsumer + "get serviceaccount/shop-deployer")
}

func (s *site) wantControllersToFollowEndpointSlices() {
	s.addUser("controller", "kcp-client-issuer", "commonName: provider", "root:provider")
	url := s.eventually(asProvider + "get apiexportendpointslice projects.example.org -o jsonpath='{.status.endpoints[0].url}' | grep .")
	path, isKrops := strings.CutPrefix(url, "https://"+s.kropAddress())
	if !isKrops {
		s.Fatalf("the endpoint slice names %s", url)
	}
	s.awaitCode("controller", s.kropAddress(), path+"/clusters/*/api/v1/configmaps", http.StatusOK)
	s.awaitCode("provider", kcpHost+":443", path+"/clusters/*/api/v1/configmaps", http.StatusOK)
}

// renewCertificates has cert-manager replace those of a krop that keeps running.
func (s *site) renewCertificates() {
	s.sh("kubectl --namespace kcp delete secret krop-serving krop-kcp-client krop-proxy-client krop-shard-client")
	for _, pod := range []string{"krop", "kcp"} {
		s.mount(s.pod(pod), s.pod(pod).Containers[0])
	}
	renewed, err := cert.ParseCertsPEM(s.secret("krop-serving")["tls.crt"])
	must(s.T, err)
	s.await("krop's new certificate", func() error {
		answer, err := s.get("krop-shard-client", s.kropAddress(), "/livez")
		if err == nil && !answer.TLS.PeerCertificates[0].Equal(renewed[0]) {
			return errors.New("it serves with the former one")
		}
		return err
	})
	s.eventually(asConsumer + "delete --ignore-not-found project/shop")
	s.createShop()
}

func (s *site) backUpAndRestore() {
	inPod := func(command string) string {
		return documented(s.T, backupPage, "sh", "krop_in_pod()") + documented(s.T, backupPage, "sh", "krop_in_pod "+command)
	}
	const shop = asConsumer + "get project/shop -o jsonpath={.metadata.uid}"
	uid := s.sh(shop)
	s.eventually(inPod("check"))
	s.sh(inPod("backup - "))
	dated := s.sh("ls krop-*.db")
	saved := contentOf(s.T, filepath.Join(s.dir, dated))
	if _, err := s.try("KROP_CONTAINER=absent\n" + inPod("backup - ")); err == nil || s.sh("ls krop-*.db") != dated ||
		!bytes.Equal(saved, contentOf(s.T, filepath.Join(s.dir, dated))) {
		s.Fatalf("a backup without a pod must fail, and keep the last one: %v", err)
	}
	s.sh(asConsumer + "delete project/shop")

	s.helmKrop(backupPage, "maintenance=true")
	idle := s.startContainer(s.pod("krop"), s.pod("krop").Containers[0])
	s.sh("mkdir stopped; cd stopped\n" + inPod("backup - "))
	s.sh(strings.ReplaceAll(inPod("restore"), "krop.db", dated))
	if report, err := s.try(inPod("check")); err == nil || !strings.Contains(report, "shop-deployer") {
		s.Errorf("the check of the restored data does not miss the deleted child: %v\n%s", err, report)
	}
	if !idle.Running() {
		s.Error(idle.Failure())
	}

	s.helmKrop(backupPage, "maintenance=false")
	s.startBootstrap()
	s.serveKrop()
	if restored := s.eventually(shop); restored != uid {
		s.Errorf("the instance has the UID %s, want %s", restored, uid)
	}
	s.eventually(inPod("check"))
}

// get presents the certificate of a Secret even if the server asks for other authorities, and claims to speak for the consumer.
// The answer's body is closed.
func (s *site) get(secret, address, path string) (*http.Response, error) {
	data := s.secret(secret)
	pair, err := tls.X509KeyPair(data["tls.crt"], data["tls.key"])
	must(s.T, err)
	authorities, err := cert.NewPoolFromBytes(s.secret("kcp-ca")["tls.crt"])
	must(s.T, err)
	host, _, _ := strings.Cut(address, ":")
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		RootCAs: authorities, ServerName: host,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil },
	}}}
	request, err := http.NewRequestWithContext(s.Context(), http.MethodGet, "https://127.0.0.1:"+s.network.portOf(address)+path, nil)
	must(s.T, err)
	request.Header.Set("X-Remote-User", "consumer")
	answer, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	return answer, answer.Body.Close()
}

// awaitCode fails at once if a request that has to be rejected succeeds.
func (s *site) awaitCode(secret, address, path string, want int) {
	s.Helper()
	s.await(fmt.Sprintf("%d for %s at %s%s", want, secret, address, path), func() error {
		answer, err := s.get(secret, address, path)
		if err != nil || answer.StatusCode == want {
			return err
		}
		if answer.StatusCode == http.StatusOK {
			s.Fatalf("%s may read %s%s, want %d", secret, address, path, want)
		}
		return errors.New(answer.Status)
	})
}
