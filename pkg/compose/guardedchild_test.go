package compose_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/test/poll"
)

// vaulting has a managed resource. The tests play its provider.
const vaulting = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string}}
  defaultTarget: provider
  resources:
  - id: vault
    template:
      apiVersion: GROUP/v1
      kind: Vault
      metadata: {name: vault, namespace: PROVIDER, annotations: {crossplane.io/external-name: "${schema.spec.name}"}}
      spec: {forProvider: {region: north}}
`

// vaults has a managed kind of its own.
type vaults struct {
	*fixture
	group   string
	objects dynamic.ResourceInterface
}

func newVaults(t *testing.T, replacements ...string) (v vaults, first, second namesake) {
	t.Helper()
	v.fixture, _, _ = newIssuer(t, issuing)
	v.group = v.providerNamespace + ".m.example.org"
	v.objects = v.install(v.group, "Namespaced", "v1").Namespace(v.providerNamespace)
	v.use(replacements...)
	return v, v.namesake("first"), v.namesake("second")
}

// use sets the blueprint of later namesakes.
func (v vaults) use(replacements ...string) {
	v.program = v.compile(strings.NewReplacer(append(replacements, "GROUP", v.group)...).Replace(vaulting))
}

func (v vaults) install(group, scope, version string) dynamic.NamespaceableResourceInterface {
	v.Helper()
	return v.installKind(schema.GroupVersionKind{Group: group, Version: version, Kind: "Vault"}, scope, "managed")
}

func (f *fixture) installKind(kind schema.GroupVersionKind, scope, category string) dynamic.NamespaceableResourceInterface {
	f.Helper()
	plural := strings.ToLower(kind.Kind) + "s"
	client, definition := dynamic.NewForConfigOrDie(server.Admin), &unstructured.Unstructured{}
	f.succeeds(yaml.Unmarshal(fmt.Appendf(nil, `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[4]s.%[1]s}
spec:
  group: %[1]s
  scope: %[2]s
  names: {kind: %[5]s, plural: %[4]s, categories: [%[6]s]}
  versions:
  - {name: %[3]s, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
      status: {type: object, x-kubernetes-preserve-unknown-fields: true},
      spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}}`, kind.Group, scope, kind.Version, plural, kind.Kind, category), definition))
	definitions := definition.GroupVersionKind().GroupVersion().WithResource("customresourcedefinitions")
	_, err := client.Resource(definitions).Create(f.Context(), definition, metav1.CreateOptions{})
	if !apierrors.IsAlreadyExists(err) {
		f.succeeds(err)
	}
	objects := client.Resource(kind.GroupVersion().WithResource(plural))
	ctx := f.Context()
	poll.Within(time.Minute).Succeeds(f.T, func() error {
		known, err := f.planes.provider.Schemas(ctx, v1alpha1.TargetProvider, exportKey)
		if err == nil {
			_, err = known.Resolve(ctx, kind)
		}
		if err == nil {
			_, err = objects.List(ctx, metav1.ListOptions{})
		}
		return err
	})
	return objects
}

func (c namesake) vault() string { return rows(c.T, c.store.get())["vault"][0].Name }

func (v vaults) patch(name, patch string) {
	v.Helper()
	_, err := v.objects.Patch(v.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	v.succeeds(err)
}

// unreserved writes instances as a release without reservations does.
func (f *fixture) unreserved(instances ...namesake) {
	f.Helper()
	reservations := f.composer.Reservations
	f.composer.Reservations = nil
	for _, c := range instances {
		c.manages("")
	}
	f.composer.Reservations = reservations
}

// manages writes the instance, and expects this status of ExternalObjectShared.
func (c namesake) manages(shared string) {
	c.Helper()
	if err := c.submit(); err != nil || condition(c.T, c.store.get(), v1alpha1.ConditionExternalShared) != shared {
		c.Fatalf("%s: want ExternalObjectShared %q, got %v, %v", c.cluster, shared, err, c.store.get())
	}
}

func TestExternalNameIsReservedWhileItsObjectExists(t *testing.T) {
	v, first, second := newVaults(t)
	first.manages("")
	second.conflicts()
	v.sweepLeaves(1)
	first.leave()
	second.manages("")
	v.namesake("first").conflicts()
	second.leave()
	v.sweepLeaves(0)

	v.use("id: vault", "id: vault\n    deletionPolicy: Orphan")
	first = v.namesake("first")
	first.manages("")
	first.leave()
	v.sweepLeaves(1)
	v.namesake("second").conflicts()
	v.succeeds(v.objects.Delete(t.Context(), first.vault(), metav1.DeleteOptions{}))
	v.sweepLeaves(0)
}

func TestExternalNameStaysReservedIfTheProviderKeepsTheObject(t *testing.T) {
	v, first, second := newVaults(t, "{forProvider", "{deletionPolicy: Orphan, forProvider")
	first.manages("")
	first.leave()
	v.sweepLeaves(1)
	second.conflicts()

	v.use()
	first = v.namesake("first")
	first.manages("")
	first.leave()
	second.manages("")
}

func TestExternalNameIsReservedByOneReplicaAndByNoDryRun(t *testing.T) {
	v, first, _ := newVaults(t)
	request := first.request()
	request.DryRun = true
	_, err := v.composer.Preflight(t.Context(), request)
	v.succeeds(err)
	v.sweepLeaves(0)
	var accepted atomic.Int32
	var writes sync.WaitGroup
	for i := range 6 {
		replica := compose.New(v.planes, nil)
		replica.Reservations = v.composer.Reservations
		writes.Go(func() {
			if _, err := replica.Preflight(t.Context(), v.namesake(fmt.Sprint("c", i)).request()); err == nil {
				accepted.Add(1)
			} else if !apierrors.IsConflict(err) {
				t.Error(err)
			}
		})
	}
	if writes.Wait(); accepted.Load() != 1 {
		t.Errorf("%d writes are accepted", accepted.Load())
	}
}

func TestExternalNameIsCheckedInTheLoop(t *testing.T) {
	v, first, second := newVaults(t, "north", `"${site.data.region}"`,
		"resources:", "resources:\n  - {id: site, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: site, namespace: PROVIDER}}}")
	first.manages("")
	second.manages("")
	v.put(v.providerNamespace, "site", nil, map[string]string{"region": "north"})
	v.succeeds(first.loop())
	if err := second.loop(); !errors.Is(err, reservation.ErrTaken) {
		t.Errorf("got %v, want a taken name", err)
	}
	if _, err := v.objects.Get(t.Context(), second.vault(), metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("got %v, want no second child", err)
	}
}

func TestExternalNameThatAProviderAssignsIsTakenAndCausesNoIdleWrite(t *testing.T) {
	v, first, _ := newVaults(t, "crossplane.io/external-name", "note")
	first.manages("")
	v.patch(first.vault(), `{"metadata": {"annotations": {"crossplane.io/external-name": "tls"}}, "spec": {"forProvider": {"project": "late"}}}`)
	v.use()
	v.namesake("second").conflicts() // before krop has seen it
	v.succeeds(first.loop())
	v.namesake("second").conflicts()

	before, err := v.composer.Reservations.Versions(t.Context(), "")
	v.succeeds(errors.Join(err, first.loop()))
	if after, err := v.composer.Reservations.Versions(t.Context(), ""); err != nil || !maps.Equal(before, after) {
		t.Errorf("an idle pass has changed %v to %v: %v", before, after, err)
	}
}

func TestExternalNameWithoutARecordIsFoundOnAnyPageAndInTheTwin(t *testing.T) {
	v, first, second := newVaults(t, "id: vault", "id: vault\n    deletionPolicy: Orphan")
	v.unreserved(first)
	first.leave()
	for i := range 110 {
		v.create(fmt.Sprint("a", i), "other")
	}
	second.conflicts()

	twin := strings.Replace(v.group, ".m.", ".", 1)
	v.install(twin, "Cluster", "v2")
	v.use("GROUP/v1", twin+"/v2", "namespace: PROVIDER, ", "")
	v.namesake("second").conflicts()
}

func (v vaults) create(name, externalName string) {
	v.Helper()
	object := &unstructured.Unstructured{}
	v.succeeds(yaml.Unmarshal(fmt.Appendf(nil, `{apiVersion: %s/v1, kind: Vault, spec: {forProvider: {region: north}},
  metadata: {name: %s, annotations: {crossplane.io/external-name: %s}}}`, v.group, name, externalName), object))
	_, err := v.objects.Create(v.Context(), object, metav1.CreateOptions{})
	v.succeeds(err)
}

func TestExternalObjectIsSharedWithAConditionByThoseWhoHadItBefore(t *testing.T) {
	v, first, second := newVaults(t)
	v.unreserved(first, second)
	v.namesake("third").conflicts()
	first.manages("")
	second.manages("True")
	first.manages("True")

	second.renames("other")
	second.manages("")
	first.manages("")
	second.change(map[string]any{"name": "tls"})
	second.conflicts()

	v.create("running", "tls")
	v.use("name: vault", "name: running", "id: vault", "id: vault\n    conflictPolicy: Adopt\n    naming: {exact: true}")
	v.namesake("adopter").manages("True")
}

func TestExternalObjectIsLeftToAManagedResourceOfNoInstance(t *testing.T) {
	v, first, _ := newVaults(t, "{forProvider", "{deletionPolicy: Delete, forProvider")
	first.manages("")
	v.create("running", "tls")
	first.manages("")
	name := first.vault()
	v.patch(name, `{"metadata": {"finalizers": ["example.org/provider"]}}`)
	_, _, err := v.composer.Teardown(t.Context(), first.request(), first.store)
	v.succeeds(err)
	leaving, err := v.objects.Get(t.Context(), name, metav1.GetOptions{})
	v.succeeds(err)
	if policy, _, _ := unstructured.NestedString(leaving.Object, "spec", "deletionPolicy"); policy != "Orphan" || leaving.GetDeletionTimestamp() == nil {
		t.Errorf("got %v, want it to leave without its external object", leaving)
	}
}

func TestExternalNameOfNoInstanceIsTaken(t *testing.T) {
	v, first, _ := newVaults(t)
	v.create("running", "tls")
	other := v1alpha1.InstanceKey{Export: exportKey, Cluster: first.cluster, Name: "other"}
	for _, metadata := range []string{
		`"ownerReferences": null`,
		`"ownerReferences": [{"apiVersion": "example.org/v1", "kind": "XVault", "name": "x", "uid": "1", "controller": true}]`,
		fmt.Sprintf(`"ownerReferences": null, "labels": {%q: "x"}, "annotations": {%q: %q}`, v1alpha1.LabelComposite, v1alpha1.AnnotationReleasedBy, other),
	} {
		v.patch("running", `{"metadata": {`+metadata+`}}`)
		if err := first.submit(); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), "in use by a running resource") {
			t.Fatalf("with %s: got %v, want a conflict", metadata, err)
		}
	}
}

func TestTeardownSaysWhyAManagedResourceStays(t *testing.T) {
	v, first, _ := newVaults(t)
	first.manages("")
	v.patch(first.vault(), `{"metadata": {"finalizers": ["example.org/provider"]},
  "status": {"conditions": [{"type": "Synced", "status": "False", "reason": "ReconcileError", "message": "only for the provider"}]}}`)
	_, _, err := v.composer.Teardown(t.Context(), first.request(), first.store)
	v.succeeds(err)
	if got := rows(t, first.store.get())["vault"][0].Message; !strings.HasSuffix(got, "[example.org/provider], and reports Synced=False (ReconcileError)") {
		t.Errorf("the row says %q", got)
	}
}

const connecting = "{writeConnectionSecretToRef: {name: tls}, forProvider"

func TestConnectionSecretOfAnAdoptedObjectIsItsConsumersAlone(t *testing.T) {
	v, _, second := newVaults(t, "{forProvider", connecting)
	v.create("running", "tls")
	v.patch("running", `{"spec": {"writeConnectionSecretToRef": {"name": "tls"}}}`)
	v.issue("private")
	v.use("{forProvider", connecting, "name: vault", "name: running", "id: vault", "id: vault\n    conflictPolicy: Adopt\n    naming: {exact: true}")
	v.namesake("first").gets("", "")
	second.change(map[string]any{"name": "other"})
	second.conflicts()
}

func TestConnectionSecretIsReservedWithoutTheRightToReadIt(t *testing.T) {
	v, first, second := newVaults(t, "{forProvider", connecting)
	v.planes.provider = v.as(v.providerProxy)
	name := metav1.ObjectMeta{Name: "vaults"}
	_, err := v.client.RbacV1().Roles(v.providerNamespace).Create(t.Context(), &rbacv1.Role{
		ObjectMeta: name, Rules: []rbacv1.PolicyRule{{APIGroups: []string{v.group}, Resources: []string{"vaults"}, Verbs: []string{"*"}}},
	}, metav1.CreateOptions{})
	v.succeeds(err)
	_, err = v.client.RbacV1().RoleBindings(v.providerNamespace).Create(t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: name, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: name.Name}, Subjects: []rbacv1.Subject{{Kind: "Group", Name: "system:authenticated"}},
	}, metav1.CreateOptions{})
	v.succeeds(err)
	poll.Within(time.Minute).Holds(t, "the right is known", func() bool { return !apierrors.IsForbidden(first.submit()) })
	first.manages("")
	second.change(map[string]any{"name": "other"})
	second.conflicts()
	first.leave()
	v.sweepLeaves(0)
}

func TestAReferenceToAnotherConsumersChildIsTaken(t *testing.T) {
	f, first, second := newIssuer(t, issuing)
	f.issueWith("private", map[string]string{v1alpha1.AnnotationReleasedBy: v1alpha1.InstanceKey{Export: exportKey, Cluster: first.cluster, Name: "db"}.String()})
	at, err := f.planes.For(t.Context(), v1alpha1.TargetProvider, exportKey, "")
	f.succeeds(err)
	secret := reservation.Secret{Site: reservation.Site{Target: v1alpha1.TargetProvider, Provider: exportKey.Cluster}, Namespace: f.providerNamespace, Name: "tls"}
	for c, want := range map[namesake]error{first: nil, second: reservation.ErrTaken} {
		if err := reservation.CheckReference(t.Context(), f.composer.Reservations, at, secret, c.cluster); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", c.cluster, err, want)
		}
	}
}
