package compose_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	withNames = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string}}
  defaultTarget: provider
  resources:`
	// routing has a host for each word of spec.name.
	routing = withNames + `
  - id: web
    template:
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: web, namespace: PROVIDER}
      spec: {rules: ` + chosenHosts + `}
`
	chosenHosts = `"${schema.spec.name.split(' ').map(word, {'host': word + '.PROVIDER.test'})}"`
	ownField    = `
  - id: one
    unique: [data.one]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: one, namespace: PROVIDER}, data: {one: "PROVIDER-${schema.spec.name}"}}`
)

func (c namesake) naming(name string) namesake {
	c.change(map[string]any{"name": name})
	return c
}

// watchedStore calls a function before each read.
type watchedStore struct {
	reservation.Store
	reads func()
}

func (s watchedStore) Get(ctx context.Context, name string) ([]byte, int64, error) {
	s.reads()
	return s.Store.Get(ctx, name)
}

func TestUniqueHostIsReservedWhileAChildHasIt(t *testing.T) {
	f, first, second := newIssuer(t, routing)
	request := first.request()
	request.DryRun = true
	_, err := f.composer.Preflight(t.Context(), request)
	f.succeeds(err)
	f.sweepLeaves(0)

	first.naming("a b").manages("")
	err = second.naming("b c").submit()
	want := fmt.Sprintf(`the name "b.%s.test" in spec.rules[*].host is in use by another consumer: choose another name in the instance's spec.name`, f.providerNamespace)
	if !apierrors.IsConflict(err) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), rows(t, first.store.get())["web"][0].Name) {
		t.Fatalf("got %v, want %s", err, want)
	}
	f.sweepLeaves(2)
	first.naming("a").manages("")
	second.manages("")
	first.naming("a c").conflicts()
	second.leave()
	first.manages("")
	first.leave()
	f.sweepLeaves(0)
}

func TestUniqueHostOfThoseWhoShareItGivesNoRightToAnother(t *testing.T) {
	f, first, second := newIssuer(t, routing)
	f.unreserved(first.naming("a b"), second.naming("a"))
	f.namesake("third").naming("b").conflicts()
	first.manages("")
	second.naming("a c").manages("True")
	first.manages("True")
	second.naming("a b c").conflicts()
	second.naming("c").manages("")
	first.manages("")
}

func TestUniqueWildcardTakesItsNamesUnlessItIsAConstant(t *testing.T) {
	f, first, second := newIssuer(t, strings.Replace(routing, chosenHosts, `[{host: "*.PROVIDER.test"}]`, 1))
	first.manages("")
	second.manages("")
	f.program = f.compile(routing)
	f.namesake("third").naming("x.a *.b").manages("")
	want := "in spec.rules[*].host, or one that overlaps with it, is in use by another consumer"
	if err := f.namesake("fourth").naming("*.a").submit(); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), want) {
		t.Fatalf("got %v, want %s", err, want)
	}
	f.namesake("fourth").naming("x.b").conflicts()
}

func TestUniqueDefaultsSkipTheConstantsOfAFunction(t *testing.T) {
	f, first, second := newIssuer(t, withNames+`
  - {id: web, produced: {apiVersion: networking.k8s.io/v1, kind: Ingress, namespace: PROVIDER}}
  pipeline: {steps: [{name: render, function: renderer}]}`)
	f.composer.Functions = &function{answer: func(call *engine.Call) (*engine.Answer, error) {
		name, _, err := unstructured.NestedString(call.Instance.Object, "spec", "name")
		web := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": map[string]any{"name": "web"},
			"spec": map[string]any{"rules": []any{
				map[string]any{"host": "gateway.invalid"}, map[string]any{"host": name + "." + f.providerNamespace + ".test"},
			}},
		}}
		return &engine.Answer{Objects: map[string]engine.DesiredObject{"web": {Object: web}}}, err
	}}
	first.naming("blue").manages("")
	second.naming("blue").conflicts()
	second.naming("green").manages("")
}

func TestUniqueHostsAreBounded(t *testing.T) {
	f, first, _ := newIssuer(t, routing)
	words := make([]string, 257)
	for i := range words {
		words[i] = fmt.Sprint("a", i)
	}
	if err := first.naming(strings.Join(words, " ")).submit(); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "256") {
		t.Errorf("got %v, want 422 with the limit", err)
	}
	f.sweepLeaves(0)
}

func TestUniqueFieldOfAReleasedChildStaysReserved(t *testing.T) {
	f, first, second := newIssuer(t, withNames+ownField+"\n    deletionPolicy: Orphan")
	f.unreserved(first)
	second.conflicts()
	first.manages("")
	first.leave()
	f.sweepLeaves(1)
	second.conflicts()
}

var unreservedField = strings.Replace(ownField, "unique: [data.one]", "", 1)

func TestUniqueFieldOfTheNewestRevisionIsReservedWithOlderOnes(t *testing.T) {
	for name, newest := range map[string]string{
		"the same id": ownField,
		"a new id":    strings.Replace(ownField, "id: one", "id: two\n    previousId: one", 1),
	} {
		t.Run(name, func(t *testing.T) {
			f, first, _ := newIssuer(t, withNames+newest)
			first.naming("mail").manages("")
			f.program = f.compile(withNames + unreservedField).ForInstancesOf(f.program)
			pinned := f.namesake("pinned")
			pinned.naming("mail").conflicts()
			pinned.naming("jobs").manages("")
			pinned.naming("mail").conflicts()
			first.naming("jobs").conflicts()
		})
	}
}

func TestUniqueFieldOfTheNewestRevisionStopsNoInstanceThatSharesItAlready(t *testing.T) {
	f, first, second := newIssuer(t, withNames+unreservedField)
	first.manages("")
	second.manages("")
	first.program = f.program.ForInstancesOf(f.compile(withNames + ownField))
	second.program = first.program
	first.manages("")
	second.manages("True")
}

func TestUniqueValueThatComesLateIsCheckedInTheLoop(t *testing.T) {
	f, first, second := newIssuer(t, withNames+strings.Replace(ownField, "schema.spec", "site.data", 1)+`
  - {id: site, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: site, namespace: PROVIDER}}}`)
	first.manages("")
	second.manages("")
	f.put(f.providerNamespace, "site", nil, map[string]string{"name": "late"})
	f.succeeds(first.loop())
	if err := second.loop(); !errors.Is(err, reservation.ErrTaken) || len(f.configMaps(f.providerNamespace)) != 2 {
		t.Errorf("got %v, want a taken name and no second child", err)
	}
}

// overtakenStore calls a function before each write.
type overtakenStore struct {
	reservation.Store
	writes func()
}

func (s overtakenStore) PutIf(ctx context.Context, name string, value []byte, version int64) (bool, error) {
	s.writes()
	return s.Store.PutIf(ctx, name, value, version)
}

func TestUniqueNamesAreLeftToTheWinnerOfARace(t *testing.T) {
	f, winner, _ := newIssuer(t, withNames+ownField)
	f.program = f.compile(withNames + ownField + strings.ReplaceAll(ownField, "one", "two"))
	records := f.composer.Reservations
	f.composer.Reservations = overtakenStore{records, func() {
		f.composer.Reservations = records
		winner.manages("")
	}}
	f.namesake("loser").conflicts()
	f.sweepLeaves(1)
}

func TestUniqueTopicIsKeptFromAnotherConsumersACL(t *testing.T) {
	f, _, _ := newIssuer(t, issuing)
	offer := func(kind, spec string) {
		f.installKind(schema.GroupVersionKind{Group: "kafka.strimzi.io", Version: "v1beta2", Kind: kind}, "Namespaced", "strimzi")
		f.program = f.compile(withNames + `
  - id: it
    template: {apiVersion: kafka.strimzi.io/v1beta2, kind: ` + kind + `, metadata: {name: it, namespace: PROVIDER, labels: {strimzi.io/cluster: main}}, spec: ` + spec + "}")
	}
	offer("KafkaTopic", `{topicName: "${schema.spec.name}"}`)
	first := f.namesake("first")
	f.unreserved(first)
	offer("KafkaUser", `{authorization: {acls: [{resource: {type: topic, name: "${schema.spec.name}"}}, {resource: {type: topic, name: news}}]}}`)
	second := f.namesake("second")
	second.conflicts()
	f.namesake("first").manages("")
	second.naming("other").manages("")
	first.naming("other").conflicts()
}

func TestUniqueHostNeedsNoRightToRelatedKinds(t *testing.T) {
	f, first, second := newIssuer(t, routing)
	f.providerProxy.Fail(reject(http.MethodGet, "gateway.networking.k8s.io"))
	f.unreserved(first)
	second.conflicts()
	second.naming("other").manages("")
}

func TestUniqueHostWithAHashCostsNoList(t *testing.T) {
	for part, want := range map[string]bool{"web.metadata.name": false, "schema.metadata.uid": false, "schema.spec.name": true} {
		f, first, _ := newIssuer(t, strings.Replace(routing, chosenHosts, `[{host: "${`+part+`}.PROVIDER.test"}]`, 1))
		f.providerProxy.Seen()
		first.manages("")
		calls := f.providerProxy.Seen()
		if slices.ContainsFunc(calls, func(call string) bool { return strings.Contains(call, "/v1/ingresses") }) != want {
			t.Errorf("%s: want a list: %t, got %v", part, want, calls)
		}
		f.sweepLeaves(1)
	}
}

func TestUniqueHostCostsNothingAtRestAndTheResyncFindsSharing(t *testing.T) {
	plain, _, second := newIssuer(t, routing)
	f, reads := plain.withLateWatch(), 0
	f.composer.Reservations = watchedStore{f.composer.Reservations, func() { reads++ }}
	f.expectCalls("", func() { f.apply() })
	if reads != 0 {
		t.Errorf("a resting pass has read %d records", reads)
	}
	f.unreserved(second)
	f.composer.Cache.Forget(second.store.get().GetUID())
	f.succeeds(second.loop())
	f.composer.Cache.Forget(f.store.get().GetUID())
	for pass := range 2 {
		if got := condition(t, f.apply().Instance, v1alpha1.ConditionExternalShared); got != "True" {
			t.Errorf("pass %d: ExternalObjectShared is %q", pass, got)
		}
	}
}
