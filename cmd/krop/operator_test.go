package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/component-base/cli"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// operatorFlags are those with which kcp-operator starts a custom virtual workspace.
func operatorFlags(t *testing.T) []string {
	t.Helper()
	authorities, err := pki.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	serving, err := authorities.Server(pki.Serving, "krop")
	if err != nil {
		t.Fatal(err)
	}
	config := clientcmdapi.NewConfig()
	config.Clusters["kcp"] = &clientcmdapi.Cluster{Server: "https://127.0.0.1:1/clusters/root:krop"} // krop starts before kcp does
	config.Contexts["kcp"] = &clientcmdapi.Context{Cluster: "kcp"}
	config.CurrentContext = "kcp"
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*config, kubeconfig); err != nil {
		t.Fatal(err)
	}
	return []string{
		"--client-ca-file=" + authorities.CAFile(pki.Client),
		"--tls-private-key-file=" + serving.KeyFile,
		"--tls-cert-file=" + serving.CertFile,
		"--bind-address=0.0.0.0",
		"--secure-port=6443",
		"--requestheader-client-ca-file=" + authorities.CAFile(pki.RequestHeader),
		"--requestheader-allowed-names=kcp-front-proxy,kcp-root-shard-proxy",
		"--requestheader-username-headers=X-Remote-User",
		"--requestheader-group-headers=X-Remote-Group",
		"--requestheader-extra-headers-prefix=X-Remote-Extra-",
		"--kubeconfig=" + kubeconfig,
		"--shard-external-url=https://127.0.0.1:6443",
		"--cache-kubeconfig=/etc/cache-server/kubeconfig/kubeconfig",
		"-v=2",
		"--shard-names=root,shard-europe", // from the example's extraArgs
	}
}

// TestKropServeStartsWithTheFlagsOfKcpOperator adds what keeps the test to itself, as the extraArgs of a VirtualWorkspace would.
func TestKropServeStartsWithTheFlagsOfKcpOperator(t *testing.T) {
	address := freeAddress(t)
	_, port, _ := net.SplitHostPort(address)
	command := newRootCommand()
	command.SetArgs(append([]string{"serve"}, append(operatorFlags(t), "--bind-address=127.0.0.1", "--secure-port="+port, "--data-dir="+t.TempDir())...))
	ctx, stop := context.WithCancel(t.Context())
	command.SetContext(ctx)
	ended := make(chan error, 1)
	go func() { ended <- cli.RunNoErrOutput(command) }()

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	poll.Within(2*time.Minute).Passes(t, "krop is alive", func() error {
		select {
		case err := <-ended:
			t.Fatalf("krop has ended: %v", err)
		default:
		}
		answer, err := client.Get("https://" + address + "/livez")
		if err != nil {
			return err
		}
		return errors.Join(poll.Want(answer.StatusCode == http.StatusOK, answer.Status), answer.Body.Close())
	})
	stop()
	if err := <-ended; err != nil {
		t.Errorf("krop ends with: %v", err)
	}
}

func freeAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return listener.Addr().String()
}

// TestTheExampleForKcpOperatorFitsKrop checks the commands in examples/kcp-operator, and that its objects refer to each other.
func TestTheExampleForKcpOperatorFitsKrop(t *testing.T) {
	objects := exampleObjects(t, "../../examples/kcp-operator")
	krop := objects["VirtualWorkspace/krop"]
	secrets := map[string]bool{}
	for _, object := range objects {
		if secret := text(object, "spec", "secretRef", "name"); secret != "" {
			secrets[secret] = true
		}
	}
	addresses := map[string]bool{}
	containers, _, _ := unstructured.NestedSlice(krop, "spec", "initContainers")
	server, _, _ := unstructured.NestedMap(krop, "spec")
	server["args"] = server["extraArgs"]
	for _, container := range append(containers, server) {
		container := container.(map[string]any)
		words, _, _ := unstructured.NestedStringSlice(container, "command")
		args, _, _ := unstructured.NestedStringSlice(container, "args")
		command, rest, err := newRootCommand().Find(append(words[1:], args...))
		if err != nil {
			t.Fatal(err)
		}
		if err := command.ParseFlags(rest); err != nil || command.Flags().NArg() > 0 {
			t.Errorf("krop doesn't take %v: %v", rest, err)
		}
		requireFlags(t, command)
		if secret := text(container, "kubeconfigSecretRef", "name"); !secrets[secret] {
			t.Errorf("no Kubeconfig makes the secret %q", secret)
		}
		if flag := command.Flags().Lookup("external-url"); flag != nil && flag.Changed {
			addresses[flag.Value.String()] = true
		}
	}
	mappings, _, _ := unstructured.NestedSlice(objects["FrontProxy/frontproxy"], "spec", "additionalPathMappings")
	if backend := text(mappings[0].(map[string]any), "backend"); len(addresses) != 1 || !addresses[backend] || !strings.Contains(backend, "//krop-virtual-workspace.") {
		t.Errorf("the front-proxy reaches krop at %s, and shards at %v", backend, addresses)
	}
	if shard := text(krop, "spec", "target", "rootShardRef", "name"); objects["RootShard/"+shard] == nil {
		t.Errorf("there is no RootShard %q", shard)
	}
}

func requireFlags(t *testing.T, command *cobra.Command) {
	t.Helper()
	if err := command.ValidateRequiredFlags(); err != nil {
		t.Errorf("krop %s: %v", command.Name(), err)
	}
}

func text(object map[string]any, fields ...string) string {
	value, _, _ := unstructured.NestedString(object, fields...)
	return value
}

// exampleObjects are the objects of a folder by kind and name.
func exampleObjects(t *testing.T, folder string) map[string]map[string]any {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(folder, "*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: %d files, %v", folder, len(files), err)
	}
	objects := map[string]map[string]any{}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), len(data))
		for {
			object := &unstructured.Unstructured{}
			if err := decoder.Decode(object); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			objects[fmt.Sprintf("%s/%s", object.GetKind(), object.GetName())] = object.Object
		}
	}
	return objects
}
