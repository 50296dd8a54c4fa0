package packages

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"helm.sh/helm/v4/pkg/strvals"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/process"
)

const (
	kcpNamespace = "kcp"
	kcpHost      = "kcp.test"
	// sitePatience is for a step that takes up to half a minute on an idle machine.
	sitePatience = 5 * time.Minute
)

// site is a cluster with cert-manager, and an administrator's shell. The pods of kcp and krop run as processes.
type site struct {
	*testing.T
	dir, bin string
	env      []string
	cluster  kubernetes.Interface
	network  *network
	running  map[string]*process.Process
	// kcpFlags give kcp an embedded etcd.
	kcpFlags []string
	// kropValues are those of the release so far.
	kropValues values
}

func startSite(t *testing.T) *site {
	checkout, err := filepath.Abs(checkoutFolder)
	must(t, err)
	dir, err := os.MkdirTemp("", "krop-") // short enough for etcd's socket
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	s := &site{
		T: t, dir: dir, bin: filepath.Join(checkout, "bin"), kropValues: values{},
		network: &network{ports: map[string]string{}}, running: map[string]*process.Process{},
		kcpFlags: []string{"--root-directory=/data", "--embedded-etcd-client-port=" + reservePort(t), "--embedded-etcd-peer-port=" + reservePort(t)},
	}
	proxy := httptest.NewServer(s.network)
	t.Cleanup(proxy.Close)
	s.env = []string{
		"HTTPS_PROXY=" + proxy.URL, "NO_PROXY=localhost", "HOME=" + dir, "KUBECONFIG=" + filepath.Join(dir, "host-admin"),
		"PATH=" + checkout + "/test/packages/testdata/path:" + s.bin + ":" + os.Getenv("PATH"),
		"KROP_BIN=" + s.bin, "KROP_CONTAINER=" + s.rootOf("krop"), "UNSAFE_E2E_HACK_DISABLE_ETCD_FSYNC=true",
	}
	must(t, os.Symlink(filepath.Join(checkout, "examples"), filepath.Join(dir, "examples")))
	s.startCluster()
	return s
}

func (s *site) startCluster() {
	machine{T: s.T, dir: s.dir}.startHost()
	config, err := clientcmd.BuildConfigFromFlags("", filepath.Join(s.dir, "host-admin"))
	must(s.T, err)
	config.QPS = -1
	s.cluster, err = kubernetes.NewForConfig(config)
	must(s.T, err)
	s.sh(`kubectl create namespace kcp; kubectl create -f "$KROP_BIN/operators.crds/" > /dev/null`)
	s.eventually("kubectl wait --for=condition=Established crd --all > /dev/null")
	s.startProcess(process.Spec{Name: "operators", Path: filepath.Join(s.bin, "operators"), Args: []string{"--kubeconfig=host-admin"}})
}

func (s *site) await(what string, done func() error) {
	s.Helper()
	poll.Within(sitePatience).Passes(s, "waiting for "+what, done)
}

func (s *site) try(script string) (string, error) {
	command := commandIn(s.T, s.dir, "sh", "-ec", script)
	var problems bytes.Buffer
	command.Env, command.Stderr = s.env, &problems
	output, err := command.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", script, err, output, &problems)
	}
	return strings.TrimSpace(string(output)), err
}

func (s *site) sh(script string) string {
	s.Helper()
	output, err := s.try(script)
	must(s.T, err)
	s.Logf("%s\n%s", script, output)
	return output
}

// eventually waits until a script succeeds.
func (s *site) eventually(script string) (output string) {
	s.Helper()
	s.await("a command", func() (err error) {
		output, err = s.try(script)
		return err
	})
	s.Logf("%s\n%s", script, output)
	return output
}

// documented is a block of a page for administrators.
func documented(t *testing.T, name, language, part string) string {
	t.Helper()
	page, err := manual.Read("docs/admin/" + name + ".md")
	must(t, err)
	block, err := page.Find(language, part)
	must(t, err)
	return strings.ReplaceAll(block, "kcp.example.org", kcpHost)
}

func valuesIn(t *testing.T, text string) values {
	t.Helper()
	chosen := values{}
	must(t, yaml.UnmarshalStrict([]byte(text), &chosen))
	return chosen
}

func (s *site) apply(folder, release string, chosen values) {
	chart, err := renderRelease(folder, release, kcpNamespace, chosen)
	must(s.T, err)
	var objects bytes.Buffer
	for _, object := range chart.objects {
		must(s.T, json.NewEncoder(&objects).Encode(object))
	}
	must(s.T, os.WriteFile(filepath.Join(s.dir, release+".json"), objects.Bytes(), 0o600))
	s.sh("kubectl --namespace kcp apply --server-side -f " + release + ".json > /dev/null")
}

// helmKrop applies krop's chart with the values that a documented command adds.
func (s *site) helmKrop(page, part string) {
	for _, set := range regexp.MustCompile(`--set (\S+)`).FindAllStringSubmatch(documented(s.T, page, "sh", part), -1) {
		must(s.T, strvals.ParseInto(set[1], s.kropValues))
	}
	s.apply(chartFolder, "krop", s.kropValues)
}

// helmKCP applies kcp's chart, and starts the servers that are new or changed.
func (s *site) helmKCP(chosen string) {
	s.apply("testdata/kcp", "kcp", valuesIn(s.T, chosen))
	s.serve("kcp", "kcp:6443", s.kcpFlags...)
	if s.running["kcp-front-proxy"] == nil {
		s.serve("kcp-front-proxy", kcpHost+":443")
	}
}

func (s *site) kropAddress() string {
	service, err := s.cluster.CoreV1().Services(kcpNamespace).Get(s.Context(), "krop", metav1.GetOptions{})
	must(s.T, err)
	return fmt.Sprintf("%s.%s.svc:%d", service.Name, service.Namespace, service.Spec.Ports[0].Port)
}

// serveKrop follows startBootstrap.
func (s *site) serveKrop() {
	s.awaitBootstrap("krop serves the blueprint kind at https://" + s.kropAddress())
	s.serve("krop", s.kropAddress())
}

// addUser writes NAME.kubeconfig, which leads to a workspace through the front-proxy. subject is a part of a Certificate's spec.
func (s *site) addUser(name, issuer, subject, workspace string) {
	s.sh(fmt.Sprintf(`kubectl --namespace kcp create -f - <<EOF
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: %[1]s}
spec: {secretName: %[1]s, issuerRef: {name: %s}, usages: [client auth], privateKey: {algorithm: ECDSA}, %s}
EOF`, name, issuer, subject))
	pair, authority := s.secret(name), s.secret("kcp-ca")["tls.crt"]
	must(s.T, clientcmd.WriteToFile(clientcmdapi.Config{
		CurrentContext: name,
		Contexts:       map[string]*clientcmdapi.Context{name: {Cluster: name, AuthInfo: name}},
		Clusters:       map[string]*clientcmdapi.Cluster{name: {Server: "https://" + kcpHost + "/clusters/" + workspace, CertificateAuthorityData: authority}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{name: {ClientCertificateData: pair["tls.crt"], ClientKeyData: pair["tls.key"]}},
	}, filepath.Join(s.dir, name+".kubeconfig")))
}
