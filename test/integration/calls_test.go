package integration

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/rand"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// These tests count krop's calls for an instance with five independent children, in the audit logs of kcp and the host.

// countedNamespace is the only one that kcp audits. Its log names no workspace, so only one of these tests may run among others.
const countedNamespace = "counted-calls"

const (
	packBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: packs}
spec:
  schema:
    group: calls.example.org
    apiVersion: v1
    kind: Pack
    spec: {text: string | default="first"}
    status:
      seen: ${c0.data.?seen.orValue("")}
      edition: ${c0.data.edition}
  resources:`
	packChild = `
  - id: c%[1]d
    target: %[2]s
    shared: %[4]t
    readyWhen: ['${c%[1]d.data.?seen.orValue("") != "broken"}']
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: "${schema.metadata.namespace}", name: "${schema.metadata.name}-%[1]d"}
      data: {text: "${schema.spec.text}", edition: %[3]s}`
	packBinding = `
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: packs}
spec:
  reference: {export: {path: "%s", name: packs.calls.example.org}}
  permissionClaims:
  - {group: "", resource: configmaps, verbs: ["*"], state: Accepted, selector: {matchAll: true}}
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}`
	packNamespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: " + countedNamespace + `, annotations: {krop.opendefense.cloud/open-to: "*"}}`
)

// callCounts are by verb.
type callCounts map[string]int

// packScene has a provider of its own, since kcp cuts the watches of all exports of a workspace that publishes a schema.
type packScene struct {
	t               *testing.T
	provider        actor
	consumer        testbed.User
	target          string
	packs, children dynamic.ResourceInterface
	requests        func() ([]auditv1.Event, error)
	// counted is how many requests newCalls has looked at.
	counted int
	// last describes those of its last call.
	last []string
}

// newPackScene returns when krop's cache follows the children.
func newPackScene(t *testing.T, name, target string) *packScene {
	t.Helper()
	provider := bed.NewProvider(t, name+"-provider")
	user := bed.NewConsumer(t, name, provider)
	must(t, bed.Apply(t.Context(), user, packNamespace))
	consumer := as(t, user)
	s := &packScene{
		t: t, provider: as(t, provider), consumer: user, target: target, requests: bed.KCPRequests,
		packs:    consumer.Resource(schema.GroupVersionResource{Group: "calls.example.org", Version: "v1", Resource: "packs"}).Namespace(countedNamespace),
		children: consumer.Resource(configMaps).Namespace(countedNamespace),
	}
	if target == "host" {
		theHost(t).applies(packNamespace)
		s.children, s.requests = theHost(t).Resource(configMaps).Namespace(countedNamespace), bed.HostRequests
	}
	s.publish("first")
	s.provider.awaitPublished("packs")
	consumer.appliesBinding(fmt.Sprintf(packBinding, provider.Workspace()))

	first := s.create("warm")
	eventually(t, "the cache is warm", func() error {
		s.touch(first, rand.String(8))
		if calls := s.newCalls(); len(calls) > 0 {
			return fmt.Errorf("a child's change takes %v", calls)
		}
		return nil
	})
	s.delete(first)
	s.newCalls()
	return s
}

// publish applies the blueprint, with the edition of its first child.
func (s *packScene) publish(edition string) {
	s.t.Helper()
	s.publishEditions(edition, "first")
}

func (s *packScene) publishEditions(edition, ofOthers string) {
	s.t.Helper()
	isShared := s.target != "consumer"
	blueprint := packBlueprint + fmt.Sprintf(packChild, 0, s.target, edition, isShared)
	for i := 1; i < 5; i++ {
		blueprint += fmt.Sprintf(packChild, i, s.target, ofOthers, isShared)
	}
	s.provider.applies(blueprint)
}

func (s *packScene) create(name string) *unstructured.Unstructured {
	s.t.Helper()
	pack := bundle(name, nil)
	pack.SetAPIVersion("calls.example.org/v1")
	pack.SetKind("Pack")
	pack.SetNamespace(countedNamespace)
	created, err := s.packs.Create(s.t.Context(), pack, metav1.CreateOptions{})
	must(s.t, err)
	return created
}

func (s *packScene) delete(pack *unstructured.Unstructured) {
	s.t.Helper()
	must(s.t, s.packs.Delete(s.t.Context(), pack.GetName(), metav1.DeleteOptions{}))
	eventually(s.t, "the instance goes", func() error {
		if _, err := s.packs.Get(s.t.Context(), pack.GetName(), metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return errors.Join(errors.New("it is not gone"), err)
		}
		return nil
	})
}

// touch changes a child, and waits until the status shows that. By then, krop has handled all earlier events of the children.
func (s *packScene) touch(pack *unstructured.Unstructured, value string) {
	s.t.Helper()
	s.await(pack, "state", "ACTIVE")
	s.change(pack, value)
}

func (s *packScene) change(pack *unstructured.Unstructured, value string) {
	s.t.Helper()
	found, err := s.children.List(s.t.Context(), nodeSelector(pack, "c0"))
	if must(s.t, err); len(found.Items) != 1 {
		s.t.Fatalf("%d children of c0", len(found.Items))
	}
	_, err = s.children.Patch(s.t.Context(), found.Items[0].GetName(), mergePatch, fmt.Appendf(nil, `{"data":{"seen":%q}}`, value), metav1.PatchOptions{})
	must(s.t, err)
	s.await(pack, "seen", value)
}

func (s *packScene) await(pack *unstructured.Unstructured, field, value string) {
	s.t.Helper()
	eventually(s.t, "the status follows", func() error {
		now, err := s.packs.Get(s.t.Context(), pack.GetName(), metav1.GetOptions{})
		if err != nil {
			return err
		}
		return fieldIs(now, value, "status", field)
	})
}

// newCalls counts the calls since it was last asked. It leaves out what the instances of a namespace share: reads of that namespace, which
// krop repeats after some seconds, and the search for users' objects that deleted instances have owned.
func (s *packScene) newCalls() callCounts {
	s.t.Helper()
	all, err := s.requests()
	must(s.t, err)
	calls := callCounts{}
	s.last = nil
	for _, r := range all[s.counted:] {
		s.last = append(s.last, fmt.Sprint(r.RequestReceivedTimestamp.Format(time.StampMilli), " ", r.Verb, " ", r.RequestURI))
		switch {
		case !strings.Contains(r.RequestURI, "/"+countedNamespace):
		case r.ObjectRef.Resource == "namespaces", strings.Contains(r.RequestURI, url.QueryEscape("!"+v1alpha1.LabelInstanceUID)):
		case strings.Contains(r.RequestURI, "dryRun"):
			calls["dry run"]++
		default:
			calls[r.Verb]++
		}
	}
	s.counted = len(all)
	return calls
}

// took checks the calls of a step, and of the passes that it has caused. pack is nil once it is gone.
func (s *packScene) took(step string, pack *unstructured.Unstructured, want callCounts) {
	s.t.Helper()
	if pack != nil {
		s.touch(pack, step)
	}
	if got := s.newCalls(); !maps.Equal(got, want) {
		s.t.Errorf("%s: got the calls %v, want %v. All requests:\n%s", step, got, want, strings.Join(s.last, "\n"))
	}
}

func TestCallsForFiveChildren(t *testing.T) {
	t.Parallel()
	s := newPackScene(t, "calls", "consumer")
	pack := s.create("counted")
	s.took("create", pack, callCounts{"dry run": 5, "create": 5})

	_, err := s.packs.Patch(t.Context(), pack.GetName(), mergePatch, []byte(`{"spec":{"text":"second"}}`), metav1.PatchOptions{})
	must(t, err)
	s.took("update of all", pack, callCounts{"dry run": 5, "patch": 5})

	_, err = s.packs.Patch(t.Context(), pack.GetName(), mergePatch, []byte(`{"metadata":{"labels":{"team":"a"}}}`), metav1.PatchOptions{})
	must(t, err)
	s.took("label", pack, nil)

	s.change(pack, "broken")
	s.await(pack, "state", "IN_PROGRESS")
	s.change(pack, "repaired")
	s.took("changes of a child that flip readiness", pack, nil)

	s.publish("second")
	s.await(pack, "edition", "second")
	s.took("rollout that changes one child", pack, callCounts{"patch": 1})

	const fromFirst = `"${c0.metadata.name}"`
	rollOut := func(edition, ofOthers string) {
		s.publishEditions(edition, ofOthers)
		s.await(pack, "edition", edition)
		s.touch(pack, edition)
	}
	rollOut("third", fromFirst)
	s.newCalls()
	rollOut("fourth", fromFirst)
	s.took("rollout that changes one child with four dependents", pack, callCounts{"dry run": 1, "patch": 1})
	rollOut("fifth", "first")
	s.newCalls()

	s.delete(pack)
	s.took("delete", nil, callCounts{"delete": 5})

	s.create("one")
	s.commandsTake("one instance")
	for i := range 3 {
		s.create(fmt.Sprint("more-", i))
	}
	s.commandsTake("four instances")
}

// commandRequest matches what -v=6 prints of a request. Those of discovery have a timeout.
var commandRequest = regexp.MustCompile(`(?m)^.*"Response" verb="(\w+)" url="([^"]*)"`)

// commandsTake counts the requests of each command that lists. None may grow with the instances.
func (s *packScene) commandsTake(with string) {
	s.t.Helper()
	for _, c := range []struct {
		as   testbed.User
		line string
		want int
	}{
		{s.consumer, "tree packs -n " + countedNamespace, 2},
		{s.consumer, "why packs -n " + countedNamespace, 2},
		{s.provider.user, "catalog " + s.provider.user.Workspace(), 2},
		{s.provider.user, "instances rgd/packs", 7},
		{s.provider.user, "consumers rgd/packs", 8},
		{s.provider.user, "orphans", 1},
		{s.provider.user, "rollout status rgd/packs --watch=false", 1},
	} {
		said, err := bed.Kubectl(c.as).Run(s.t.Context(), strings.Fields("krop "+c.line+" -v=6")...)
		must(s.t, err)
		var requests []string
		for _, found := range commandRequest.FindAllStringSubmatch(said.Stderr, -1) {
			if !strings.Contains(found[2], "timeout=") {
				requests = append(requests, found[1]+" "+found[2])
			}
		}
		if len(requests) != c.want {
			s.t.Errorf("krop %s with %s: got %d requests, want %d:\n%s", c.line, with, len(requests), c.want, strings.Join(requests, "\n"))
		}
	}
}

// A check of the host's identity names no instance. So this test runs alone, and takes the least count of several deletes: krop's
// periodic checks can only add to one.
func TestCallsForADeleteOnAHost(t *testing.T) {
	alone(t)
	s := newPackScene(t, "calls-host", "host")
	// With its first and its last instance, a blueprint reads the host's schemas again.
	s.took("create", s.create("resident"), callCounts{"dry run": 5, "create": 5})
	var totals []int
	for i := range 5 {
		pack := s.create(fmt.Sprint("counted-", i))
		s.took("create", pack, callCounts{"dry run": 5, "create": 5})
		before := s.counted
		s.delete(pack)
		s.took("delete", nil, callCounts{"delete": 5})
		totals = append(totals, s.counted-before)
	}
	time.Sleep(3 * time.Second) // the sweep of orphans would read the children after one
	s.took("after the deletes", nil, nil)
	if t.Logf("the host got %v requests", totals); slices.Min(totals) > 7 {
		t.Error("want at most 7, with the checks of its identity")
	}
}

func TestLongCallsForAnOldInstanceAndAStart(t *testing.T) {
	alone(t)
	s := newPackScene(t, "calls-later", "consumer")
	pack := s.create("counted")
	s.took("create", pack, callCounts{"dry run": 5, "create": 5})

	time.Sleep(time.Minute)
	s.took("change of a child after a minute", pack, nil)

	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context()))
	eventually(t, "the instances have had their passes", func() error {
		if now := scrape(t); now[`krop_gc_passes_total{result="synced"}`] == 0 || now["krop_gc_queue_oldest_seconds"] > 0 {
			return errors.New("some are waiting")
		}
		return nil
	})
	s.took("start", pack, nil)
	s.delete(pack)
}
