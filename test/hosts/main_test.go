package hosts

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed"
)

var (
	bed *fixture.Bed
	// The Host eu is the test bed's cluster, and us is second.
	second *planetest.Server
	// These are the administrators of workspaces and clusters.
	provider, consumer, consumer2, eu, us actor
	// folder is the working directory of commands. It has the examples and the playground's kubeconfigs.
	folder string
	// bin has krop and kubectl.
	bin string
)

func TestMain(m *testing.M) {
	code := fixture.Suite{
		Options: testbed.Options{Workloads: true, KropFlags: []string{"--resync=1h", "--provider-grace-period=5s"}},
		Prepare: prepareHosts,
		Settles: true,
	}.Run(m, &bed)
	if second != nil {
		second.Stop()
	}
	os.Exit(code)
}

func prepareHosts(ctx context.Context) (err error) {
	if second, err = planetest.Start(ctx); err != nil {
		return err
	}
	return errors.Join(prepare(), addHosts(ctx))
}

func prepare() error {
	checkout, err := filepath.Abs("../..")
	if err != nil {
		return err
	}
	folder, bin = filepath.Join(bed.Dir(), "work"), filepath.Join(checkout, "bin")
	provider, consumer, consumer2, eu = actorOf(testbed.Provider), actorOf(testbed.Consumer), actorOf(testbed.Consumer2), actorOf(testbed.Host)
	us = actor(filepath.Join(folder, "us-admin.kubeconfig"))
	admin, err := kubeconfigOfSecond(second.Admin.Host, second.Admin.BearerToken)
	return errors.Join(err, os.Mkdir(folder, 0o700), os.Symlink(filepath.Join(checkout, "examples"), filepath.Join(folder, "examples")),
		os.Symlink(filepath.Dir(string(provider)), filepath.Join(folder, ".playground")), os.WriteFile(string(us), []byte(admin), 0o600))
}

// addHosts follows docs/kinds/host.md, and then leads the Host us to the second cluster.
func addHosts(ctx context.Context) error {
	script, err := commandsOfTheGuide("set-credentials")
	if err != nil {
		return err
	}
	if _, err := eu.try(ctx, "", script); err != nil {
		return err
	}
	if _, err := us.try(ctx, "", "krop manifests host | kubectl apply -f -; krop manifests workloads | kubectl apply -f -"); err != nil {
		return err
	}
	kubeconfig, err := kubeconfigOfSecond(second.Krop.Host, second.Krop.BearerToken)
	if err != nil {
		return err
	}
	if script, err = commandsOfTheGuide("regions/hosts.yaml"); err != nil {
		return err
	}
	script = strings.Replace(script, "generic us --from-file=kubeconfig=eu.kubeconfig", "generic us --from-file=kubeconfig=/dev/stdin", 1)
	_, err = provider.try(ctx, kubeconfig, script+"kubectl wait --for=condition=Ready host/eu host/us")
	return err
}

// commandsOfTheGuide returns the first block of commands that has the text.
func commandsOfTheGuide(text string) (string, error) {
	page, err := manual.Read("docs/kinds/host.md")
	if err != nil {
		return "", err
	}
	return page.Find("sh", text)
}

// kubeconfigOfSecond leads to the second cluster, which may be behind a proxy at the given address.
func kubeconfigOfSecond(server, token string) (string, error) {
	connection, err := tls.Dial("tcp", strings.TrimPrefix(second.Admin.Host, "https://"), &tls.Config{InsecureSkipVerify: true}) // only to learn its certificate
	if err != nil {
		return "", err
	}
	var authority []byte
	for _, certificate := range connection.ConnectionState().PeerCertificates {
		authority = append(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})...)
	}
	text, err := clientcmd.Write(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"second": {Server: server, CertificateAuthorityData: authority}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"user": {Token: token}},
		Contexts:       map[string]*clientcmdapi.Context{"second": {Cluster: "second", AuthInfo: "user"}},
		CurrentContext: "second",
	})
	return string(text), errors.Join(err, connection.Close())
}

// actor is the kubeconfig of somebody who types commands.
type actor string

func actorOf(user testbed.User) actor { return actor(bed.Kubeconfig(user)) }

func (a actor) user() testbed.User {
	return testbed.User(strings.TrimSuffix(filepath.Base(string(a)), ".kubeconfig"))
}

// try runs a script, and returns all that it has printed.
func (a actor) try(ctx context.Context, stdin, script string) (string, error) {
	command := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	command.Dir, command.Stdin = folder, strings.NewReader(stdin)
	command.Env = append(os.Environ(), "KUBECONFIG="+string(a), "KUBECACHEDIR="+filepath.Join(folder, "cache"), "GOGC=off",
		"PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	output, err := command.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w:\n%s", script, err, output)
	}
	return othersUnavailable.ReplaceAllString(string(output), ""), err
}

// othersUnavailable is what kcp's discovery says while another test binds its API in the same workspace.
var othersUnavailable = regexp.MustCompile(`(?m)^Warning: Some resources are temporarily unavailable: .*\n`)
