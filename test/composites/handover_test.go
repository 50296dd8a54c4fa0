package composites

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// handoverScene has the running resources of a composite, and a blueprint for them.
type handoverScene struct {
	t                        *testing.T
	provider, consumer, host terminal
	name, group, running     string
	record                   composite.Handover
}

// newHandoverScene begins a nestingScene if the name ends in -nested.
func newHandoverScene(t *testing.T, name, instanceScope string, scope v1alpha1.CompositeScope) *handoverScene {
	s := &handoverScene{t: t, name: name, group: "sql.example.com"}
	begin := scene
	if strings.HasSuffix(name, "-nested") {
		begin = nestingScene
	}
	s.provider, s.consumer, s.host = begin(t)
	identity, secretNamespace := v1alpha1.CompositeIdentity{Name: name, Root: name, UID: types.UID(name + "-uid")}, "namespace: default"
	if scope == v1alpha1.CompositeNamespaced {
		s.group, identity.Namespace, secretNamespace = "sql.m.example.com", "default", ""
	}
	words := []string{"SECRET_NAMESPACE", secretNamespace, "NAME", name, "GROUP", s.group, "INSTANCE_SCOPE", instanceScope, "COMPOSITE_SCOPE", string(scope)}
	s.running = testdata(t, "handover-running.yaml", words...)
	const asCrossplane = "apply --server-side --field-manager=apiextensions.crossplane.io/composed/0 -f -"
	s.host.pipe(s.running, asCrossplane)
	s.provider.offer(testdata(t, "handover-blueprint.yaml", words...), s.consumer)
	s.host.pipe(s.running, "wait --for=condition=Ready --timeout=2m -f -")
	id := external(t, "Database", name).ID
	s.host.pipe(strings.ReplaceAll(s.running, "id-unknown", id), asCrossplane)
	s.record = composite.Handover{Composite: identity, Status: map[string]any{"id": id}, Objects: map[string]composite.HandedObject{}}
	for _, kind := range []string{"Database", "User", "Grant"} {
		key := strings.ToLower(kind)
		s.record.Objects[key] = composite.HandedObject{
			APIVersion: s.group + "/v1", Kind: kind, Resource: key + "s", Namespace: identity.Namespace, Name: name + "-" + key, UID: types.UID(s.get(key, "{.metadata.uid}")),
		}
	}
	return s
}

func (s *handoverScene) get(key, path string) string {
	return s.host.run(fmt.Sprintf("get %ss.%s %s-%s -o jsonpath=%s", key, s.group, s.name, key, path))
}

func (s *handoverScene) key(blueprint, namespace, name string) v1alpha1.InstanceKey {
	cluster := func(of terminal) logicalcluster.Name {
		return logicalcluster.Name(of.run(`get namespace default -o jsonpath={.metadata.annotations.kcp\.io/cluster}`))
	}
	export := v1alpha1.ExportKey{Cluster: cluster(s.provider), Name: s.provider.run("get rgd " + blueprint + " -o jsonpath={.status.exportedAPI}")}
	return v1alpha1.InstanceKey{Export: export, Cluster: cluster(s.consumer), Namespace: namespace, Name: name}
}

func (s *handoverScene) store(record composite.Handover, to v1alpha1.InstanceKey) {
	record.Instance = to.String()
	secret, err := record.Secret()
	must(s.t, err)
	text, err := secret.MarshalJSON()
	must(s.t, err)
	s.provider.apply(string(text))
}

func (s *handoverScene) release(to v1alpha1.InstanceKey) {
	s.host.pipe(s.running, "annotate -f - "+v1alpha1.AnnotationReleasedBy+"="+to.String())
}

func (s *handoverScene) manifest(kind, rest string) string {
	return fmt.Sprintf("apiVersion: %s.example.org/v1\nkind: %s\nmetadata: {name: books}\n%s\n", s.name, kind, rest)
}

// state is what a takeover must not change. A generation would show a field that was dropped for a moment.
func (s *handoverScene) state() string {
	return fmt.Sprintln(external(s.t, "Database", s.name).ID, s.get("database", "{.metadata.generation}"), s.get("user", "{.metadata.generation}"),
		s.get("grant", "{.spec.forProvider.databaseRef}{.spec.forProvider.user}"))
}

func (s *handoverScene) expectTaken(instance, before string) {
	s.t.Helper()
	s.consumer.ready(instance)
	o := s.record.Objects
	got := s.consumer.run("get "+instance+` -o jsonpath={.status.composition.resources[?(@.target=="host")].uid}`,
		string(o["database"].UID), string(o["user"].UID), string(o["grant"].UID))
	if after := s.state(); len(strings.Fields(got)) != len(o) || after != before {
		s.t.Errorf("the children %s are %s, and were %s", got, after, before)
	}
}

func TestHandoverToAClaim(t *testing.T) {
	s := newHandoverScene(t, "handed-claim", "Namespaced", v1alpha1.CompositeLegacyCluster)
	to, before := s.key(s.name, "default", "books"), s.state()
	password := base64.StdEncoding.EncodeToString([]byte(external(t, "User", s.name+"-user").Password))
	claim := s.manifest("Ledger", "spec: {comment: old, writeConnectionSecretToRef: {name: books}}")
	s.store(s.record, to)
	s.consumer.fails(claim, "apply -f -", "has not released all of them")
	s.release(to)

	s.consumer.pipe(claim, "create --dry-run=server -o yaml -f -", "uid: "+s.name+"-uid", "name: "+s.name+"-database")
	if writes := hostWrites(t, s.name); writes != 0 {
		t.Errorf("a dry run has made %d writes", writes)
	}
	s.consumer.apply(claim)
	s.expectTaken("ledger/books", before)
	s.consumer.run("get secret books -o yaml", password)

	s.consumer.apply(s.manifest("Ledger", "spec: {}"))
	eventually(t, `{"region":"north"}`, func() string { return s.get("database", "{.spec.forProvider}") })

	s.consumer.run("delete --timeout=2m ledger books")
	if left := external(t, "Database", s.name); left != nil {
		t.Errorf("the database is left: %+v", left)
	}
	// The next one is fresh, whatever its status says.
	status := `{"composition":{"composite":{"name":"` + s.name + `"}}}`
	s.consumer.apply(claim + "status: " + status)
	s.consumer.run(`patch ledger books --type=merge -p {"status":` + status + `}`)
	s.consumer.fails("", `patch ledger books --subresource=status --type=merge -p {"status":`+status+`}`)
	if identity := s.consumer.run("get ledger books -o jsonpath={.status.composition.composite}"); identity != "" {
		t.Errorf("the new instance is %s", identity)
	}
}

func TestHandoverLeavesResourcesInTheirNamespace(t *testing.T) {
	s := newHandoverScene(t, "handed-namespaced", "Namespaced", v1alpha1.CompositeNamespaced)
	to, before := s.key(s.name, "default", "books"), s.state()
	s.store(s.record, to)
	s.release(to)
	s.consumer.pipe(s.manifest("Ledger", "spec: {comment: old}"), "apply --server-side -f -")
	s.expectTaken("ledger/books", before)
}

func TestHandoverOfANestedComposite(t *testing.T) {
	s := newHandoverScene(t, "handed-nested", "Cluster", v1alpha1.CompositeLegacyCluster)
	s.provider.run("krop bind --timeout=2m " + s.provider.user.Workspace() + ":ledgers." + s.name + ".example.org")
	s.provider.offer(testdata(t, "handover-parent.yaml", "NAME", s.name), s.consumer)
	inner, before := s.key(s.name, "", s.name), s.state()
	s.store(composite.Handover{
		Composite: v1alpha1.CompositeIdentity{Name: "books-k2", UID: "outer", ClaimName: "books", ClaimNamespace: "team"},
		Objects: map[string]composite.HandedObject{"ledger": {
			APIVersion: s.name + ".example.org/v1", Kind: "Ledger", Resource: "ledgers", Name: s.name, UID: s.record.Composite.UID, Export: inner.Export.Name,
		}},
	}, s.key(s.name+"-parent", "default", "books"))
	claim := s.manifest("Office", "spec: {comment: old}")
	s.consumer.fails(claim, "apply -f -", "has not released all of them")
	s.store(s.record, inner)
	s.release(inner)
	s.consumer.apply(claim)
	s.consumer.ready("office/books")
	s.expectTaken("ledger/"+s.name, before)
}
