package production

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// watchPatience bounds each wait on a busy machine.
const watchPatience = 3 * time.Minute

var pings = schema.GroupVersionResource{Group: "watches.example.org", Version: "v1alpha1", Resource: "pings"}

// watchScene is a consumer who has bound pings. Its tests read krop's counters, so they run one at a time.
type watchScene struct {
	bed                *fixture.Bed
	provider, consumer testbed.User
	// forwardsAll is set after kcp v0.32, where each client has to work without a redirect.
	forwardsAll bool
}

func newWatchScene(t *testing.T, bed *fixture.Bed, name string) watchScene {
	t.Helper()
	s := watchScene{bed: bed, provider: bed.NewName(name + "-provider"), consumer: bed.NewName(name + "-consumer")}
	var err error
	s.forwardsAll, err = bed.IsAfterV032(t.Context())
	must(t, err)
	must(t, together(
		func() error { return bed.AddUserOn(t.Context(), s.provider, testbed.SecondShard) },
		func() error { return bed.AddUser(t.Context(), s.consumer) },
	))
	must(t, bed.AllowBinding(t.Context(), s.provider, s.consumer))
	must(t, bed.PrepareProvider(t.Context(), s.provider))
	// The shards learn of each other's objects in the background.
	eventually(t, func() error { return bed.OfferFile(t.Context(), s.provider, "testdata/pings.yaml", s.consumer) })
	eventually(t, func() error { return s.apply(t, s.consumer, ping("first")) })
	return s
}

func (s watchScene) apply(t *testing.T, user testbed.User, manifest string) error {
	_, err := s.bed.Kubectl(user).Apply(t.Context(), manifest, "--server-side", "--validate=false")
	return err
}

func ping(name string) string {
	return fmt.Sprintf("apiVersion: %s\nkind: Ping\nmetadata: {name: %s, namespace: default}\nspec: {}\n", pings.GroupVersion(), name)
}

var eventually = poll.Within(watchPatience).Succeeds

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), watchPatience)
	t.Cleanup(cancel)
	return ctx
}

// create returns the name of a new instance.
func (s watchScene) create(t *testing.T) string {
	t.Helper()
	name := "ping-" + rand.String(8)
	must(t, s.apply(t, s.consumer, ping(name)))
	return name
}

func configIn(t *testing.T, kubeconfig string) *rest.Config {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	must(t, err)
	return config
}

func pingsOf(config *rest.Config) dynamic.ResourceInterface {
	return dynamic.NewForConfigOrDie(config).Resource(pings)
}

// serviceAccount returns a kubeconfig with a token that may read pings. Its role and role binding have the same name.
func (s watchScene) serviceAccount(t *testing.T, name string) string {
	t.Helper()
	must(t, run(t, s.bed, s.consumer,
		"create serviceaccount "+name,
		"create clusterrole "+name+" --verb=list,watch --resource="+pings.GroupResource().String(),
		fmt.Sprintf("create clusterrolebinding %[1]s --clusterrole=%[1]s --serviceaccount=default:%[1]s", name)))
	config, err := clientcmd.LoadFromFile(s.bed.Kubeconfig(s.consumer))
	must(t, err)
	config.AuthInfos[string(s.consumer)] = &clientcmdapi.AuthInfo{Token: strings.TrimSpace(kubectl(t, s.bed, s.consumer, "create", "token", name))}
	file := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, clientcmd.WriteToFile(*config, file))
	eventually(t, func() error {
		_, err := pingsOf(configIn(t, file)).List(t.Context(), metav1.ListOptions{})
		return err
	})
	return file
}

// tickets is the number of those that krop has "issued" or "spent".
func (s watchScene) tickets(t *testing.T, result string) int {
	t.Helper()
	pair, err := s.bed.PKI().Client(pki.Client, pki.Identity{Name: "kcp-shard", Groups: []string{"system:masters"}})
	must(t, err)
	page, err := discovery.NewDiscoveryClientForConfigOrDie(&rest.Config{Host: s.bed.KropURL(), TLSClientConfig: rest.TLSClientConfig{
		CAFile: s.bed.PKI().CAFile(pki.Serving), CertFile: pair.CertFile, KeyFile: pair.KeyFile,
	}}).RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	must(t, err)
	for line := range strings.Lines(string(page)) {
		if value, found := strings.CutPrefix(line, fmt.Sprintf("krop_apiserver_watch_tickets_total{result=%q}", result)); found {
			count, err := strconv.Atoi(strings.TrimSpace(value))
			must(t, err)
			return count
		}
	}
	return 0
}

// awaitRedirect starts a client, and waits until it has come to krop with a ticket.
func (s watchScene) awaitRedirect(t *testing.T, start func()) {
	t.Helper()
	if s.forwardsAll {
		s.forbidRedirects(t, start)
		return
	}
	before := s.tickets(t, "spent")
	start()
	eventually(t, func() error {
		if s.tickets(t, "spent") == before {
			return errors.New("no ticket was spent")
		}
		return nil
	})
}

// forbidRedirects fails the test if krop issues a ticket during the steps.
func (s watchScene) forbidRedirects(t *testing.T, steps func()) {
	t.Helper()
	before := s.tickets(t, "issued")
	steps()
	if issued := s.tickets(t, "issued") - before; issued != 0 {
		t.Errorf("krop has issued %d tickets", issued)
	}
}

// wantEvent opens a watch, which has to show an instance that is created afterwards.
func (s watchScene) wantEvent(t *testing.T, config *rest.Config) {
	t.Helper()
	events, err := pingsOf(config).Watch(patient(t), metav1.ListOptions{})
	must(t, err)
	defer events.Stop()
	name := s.create(t)
	for event := range events.ResultChan() {
		if object, ok := event.Object.(*unstructured.Unstructured); ok && object.GetName() == name {
			return
		}
	}
	t.Errorf("the watch has ended without %s", name)
}

// wantPrinted starts a command whose watch is redirected, and which has to print an instance that is created afterwards.
func (s watchScene) wantPrinted(t *testing.T, command *exec.Cmd) {
	t.Helper()
	output, err := command.StdoutPipe()
	must(t, err)
	s.startRedirected(t, command)
	name := s.create(t)
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.Contains(lines.Text(), name) {
			return
		}
	}
	t.Errorf("%s has ended without printing %s", command, name)
}

// startRedirected takes a command that ends with the test's context.
func (s watchScene) startRedirected(t *testing.T, command *exec.Cmd) {
	t.Helper()
	command.Stderr = t.Output()
	t.Cleanup(func() { _ = command.Wait() }) // it was killed, or the test has its result
	s.awaitRedirect(t, func() { must(t, command.Start()) })
}
