package compose_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

// onHost has a child in the namespace PROVIDER of the host. It copies what a selector finds, and what it reads in a namespace of its spec.
const onHost = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {from: string, note: string}}
  hosts: {namespaces: AsWritten}
  resources:
  - {id: server, target: host, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: server, namespace: PROVIDER}, data: {note: "${schema.spec.note}"}}}
  - {id: named, target: host, shared: true, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: zone, namespace: "${schema.spec.from}"}}}
  - {id: images, target: host, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {selector: {matchLabels: {of: PROVIDER}}}}}
  - {id: zone, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: zone, namespace: CONSUMER}, data: "${named.data}"}}
  - id: mirror
    forEach: [{image: "${images}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "m-${image.metadata.name}", namespace: CONSUMER}}
`

// hostScene has three closed namespaces: that of the child, one that is read by name, and one that the selector finds.
type hostScene struct {
	*fixture
	named, selected string
}

func newHostScene(t *testing.T) hostScene {
	t.Helper()
	s := hostScene{fixture: newFixture(t, onHost, map[string]any{"note": "a"})}
	s.named, s.selected = s.namespace("named-"), s.namespace("selected-")
	s.put(s.named, "zone", nil, map[string]string{"zone": "north"})
	s.put(s.selected, "image", map[string]string{"of": s.providerNamespace}, nil)
	s.change(map[string]any{"from": s.named})
	return s
}

// openTo sets the annotation, and starts a krop that remembers no namespace as open.
func (s hostScene) openTo(providers string, namespaces ...string) {
	s.Helper()
	for _, name := range namespaces {
		patch := fmt.Appendf(nil, `{"metadata": {"annotations": {%q: %q}}}`, v1alpha1.AnnotationOpenTo, providers)
		_, err := s.client.CoreV1().Namespaces().Patch(s.Context(), name, types.MergePatchType, patch, metav1.PatchOptions{})
		s.succeeds(err)
	}
	s.composer.SharedHost = sharedhost.NewGate(s.planes.provider)
}

func (s hostScene) expectClosed(namespace string) string {
	s.Helper()
	said := s.refused()
	if want := fmt.Sprintf("the namespace %q of the shared host is not open", namespace); said.Code != http.StatusForbidden || !strings.Contains(said.Message, want) {
		s.Errorf("got %d %s, want 403 and %s", said.Code, said.Message, want)
	}
	return said.Message
}

func (s hostScene) exemptions() string {
	s.Helper()
	composition, err := engine.CompositionOf(s.store.get())
	s.succeeds(err)
	return fmt.Sprint(composition.HostExemptions)
}

func TestAnOrderNeedsEachNamespaceOfTheSharedHostOpen(t *testing.T) {
	s := newHostScene(t)
	all := []string{s.providerNamespace, s.named, s.selected}
	for _, closed := range all {
		s.openTo("other, provider1", all...)
		s.openTo("", closed)
		if said, want := s.expectClosed(closed), "kubectl annotate --overwrite namespace "+closed+" '"+v1alpha1.AnnotationOpenTo+"=provider1'"; !strings.Contains(said, want) {
			t.Errorf("got %s, want the command %s", said, want)
		}
		s.openTo("rival,provider11", closed)
		if said := s.expectClosed(closed); strings.Contains(said, "rival") {
			t.Errorf("the consumer learns of another provider: %s", said)
		}
	}
	s.nothingWritten()
	s.openTo("*", all...)
	s.write()
	s.expectConsumers("m-image", "zone")
	if got := s.exemptions(); got != "&{[] []}" {
		t.Errorf("a new instance has the exemptions %s", got)
	}
}

func TestANamespaceThatIsClosedAgainIsNoAbsenceAndKeepsNoChild(t *testing.T) {
	s := newHostScene(t)
	s.openTo("*", s.providerNamespace, s.named, s.selected)
	s.write()
	s.openTo("", s.providerNamespace, s.named, s.selected)
	applied, err := s.composer.Apply(t.Context(), s.request(), s.store)
	s.succeeds(err)
	_, err = s.composer.Prune(t.Context(), s.request(), applied.Plan, s.store)
	s.succeeds(err)
	s.expectConsumers("m-image", "zone")
	if got := rows(t, s.store.get())["server"][0].Reason; got != v1alpha1.ReasonNamespaceClosed {
		t.Errorf("the child has the reason %s", got)
	}
	s.beginDeletion()
	for range len(s.program.Nodes) {
		s.teardown()
	}
	s.nothingWritten()
}

func TestAnInstanceOfAnEarlierReleaseKeepsWhatItUsesAndGetsNoMore(t *testing.T) {
	s := newHostScene(t)
	s.write()
	s.openTo("")
	s.apply()
	if got, want := s.exemptions(), fmt.Sprintf("&{[%s %s] [configmaps]}", s.named, s.providerNamespace); got != want {
		t.Errorf("got the exemptions %s, want %s", got, want)
	}
	s.change(map[string]any{"note": "b"})
	s.write()
	s.expectConsumers("m-image", "zone")
	if got := s.child("server").Data["note"]; got != "b" {
		t.Errorf("the child has the note %q", got)
	}
	s.change(map[string]any{"from": s.selected})
	s.expectClosed(s.selected)
}

func TestAnEditBeforeTheFirstPassGainsNoNamespace(t *testing.T) {
	s := newHostScene(t)
	s.write()
	s.openTo("")
	s.change(map[string]any{"from": metav1.NamespaceSystem})
	if said := s.expectClosed(metav1.NamespaceSystem); strings.Contains(said, fmt.Sprintf("namespace %q", s.providerNamespace)) {
		t.Errorf("the namespace of its child is closed: %s", said)
	}
}

func TestANewInstanceKeepsOnlyTheNamespaceInWhichItTakesOverAChild(t *testing.T) {
	s := newHostScene(t)
	s.write()
	before := s.child("server")
	s.replaceInstance()
	s.openTo("*", s.selected)
	if said := s.expectClosed(s.named); strings.Contains(said, fmt.Sprintf("namespace %q", s.providerNamespace)) {
		t.Errorf("the namespace of its child is closed: %s", said)
	}
	s.openTo("*", s.named)
	s.write()
	if got, want := s.exemptions(), fmt.Sprintf("&{[%s] []}", s.providerNamespace); got != want || s.child("server").UID != before.UID {
		t.Errorf("got the exemptions %s, want %s and the same child", got, want)
	}
}

func TestAProviderUsesTheNamespaceThatItHasCreatedAndNoOtherDoes(t *testing.T) {
	s := hostScene{fixture: newFixture(t, `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {note: string}}
  defaultTarget: host
  resources:
  - {id: space, template: {apiVersion: v1, kind: Namespace, metadata: {name: PROVIDER}}}
  - {id: server, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: server, namespace: "${space.metadata.name}"}}}
`, map[string]any{})}
	s.openTo("")
	s.write()
	created := s.child("server").Namespace
	if err := s.composer.SharedHost.Check(t.Context(), "other", created); !sharedhost.IsRefusal(err) {
		t.Errorf("another provider gets %v", err)
	}
}
