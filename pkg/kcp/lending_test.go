package kcp_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/lending"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

const (
	lendingOwner    testbed.User = "owner"
	lendingAuthor   testbed.User = "author"
	lendingConsumer testbed.User = "orderer"

	instanceManager = "krop-11111111-1111-1111-1111-111111111111"
)

func exportNamed(name, spec string) string {
	return fmt.Sprintf("{apiVersion: apis.kcp.io/v1alpha2, kind: APIExport, metadata: {name: %s}, spec: {%s}}", name, spec)
}

func typeNamed(name, spec string) string {
	return fmt.Sprintf("{apiVersion: tenancy.kcp.io/v1alpha1, kind: WorkspaceType, metadata: {name: %s}, spec: {%s}}", name, spec)
}

func bindingTo(path, name string) string {
	return fmt.Sprintf("{apiVersion: apis.kcp.io/v1alpha2, kind: APIBinding, metadata: {name: %[2]s}, spec: {reference: {export: {%[1]s name: %[2]s}}}}", pathField(path), name)
}

func sliceOfExport(path, name string) string {
	return fmt.Sprintf("{apiVersion: apis.kcp.io/v1alpha1, kind: APIExportEndpointSlice, metadata: {name: child}, spec: {export: {%s name: %s}}}", pathField(path), name)
}

func typeThatBinds(path, name string) string {
	return typeNamed("child", fmt.Sprintf("defaultAPIBindings: [{path: root, export: tenancy.kcp.io}, {%s export: %s}]", pathField(path), name))
}

func workspaceOfType(path, name string) string {
	return fmt.Sprintf("{apiVersion: tenancy.kcp.io/v1alpha1, kind: Workspace, metadata: {name: child}, spec: {type: {%s name: %s}}}", pathField(path), name)
}

func pathField(path string) string {
	if path == "" {
		return ""
	}
	return fmt.Sprintf("path: %q,", path)
}

// grantOf lets a subject bind the exports and use the types of one name, or of all.
func grantOf(name, kind, subject string) string {
	return fmt.Sprintf(`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: grant%[1]s},
  rules: [{apiGroups: [apis.kcp.io, tenancy.kcp.io], resources: [apiexports, workspacetypes], resourceNames: [%[1]s], verbs: [bind, use]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: grant%[1]s},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: grant%[1]s}, subjects: [{kind: %s, name: %q}]}`, name, kind, subject)
}

// lendingScene has an owner who lets krop bind and use everything, but not enter. Another provider, the author, has one consumer.
type lendingScene struct {
	*world
	export             v1alpha1.ExportKey
	provider, consumer plane.Plane
}

func (s *lendingScene) applyAll(t *testing.T, user testbed.User, manifests ...string) {
	t.Helper()
	s.apply(t, user, "---\n"+strings.Join(manifests, "\n---\n"))
}

func (s *lendingScene) planeOf(t *testing.T, krop *rest.Config, target v1alpha1.Target) plane.Plane {
	t.Helper()
	set, err := plane.New(plane.Config{Kcp: krop, Consumers: planetest.Consumers(s.publisher(t).URL(s.export))})
	if err != nil {
		t.Fatal(err)
	}
	at, err := set.For(t.Context(), target, s.export, s.cluster(t, lendingConsumer))
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func newLendingScene(t *testing.T) *lendingScene {
	s, ctx := &lendingScene{world: start(t)}, t.Context()
	err := errors.Join(s.bed.AddUser(ctx, lendingOwner), s.bed.AddUser(ctx, lendingConsumer), s.bed.AddProvider(ctx, lendingAuthor),
		s.bed.AllowBinding(ctx, lendingAuthor, lendingConsumer))
	if err != nil {
		t.Fatal(err)
	}
	s.export = v1alpha1.ExportKey{Cluster: s.cluster(t, lendingAuthor), Name: "own"}
	owned := []string{
		grantOf("", "User", "krop"), grantOf("public", "Group", "system:authenticated"), grantOf("bound", "User", string(lendingAuthor)),
		grantOf("granted", "Group", "system:cluster:"+s.export.Cluster.String()),
		grantOf("others", "Group", "system:cluster:"+s.cluster(t, lendingConsumer).String()),
	}
	for _, name := range []string{"private", "public", "granted", "others", "bound"} {
		owned = append(owned, exportNamed(name, ""), typeNamed(name, ""))
	}
	s.applyAll(t, lendingOwner, owned...)

	identity := s.kubectl(t, testbed.Admin, "get", "apiexport/tenancy.kcp.io", "-o=jsonpath={.status.identityHash}")
	claims := []v1alpha1.PermissionClaim{
		{Group: "tenancy.kcp.io", Resource: "workspaces", IdentityHash: identity, Verbs: []string{"*"}},
		{Group: "tenancy.kcp.io", Resource: "workspacetypes", IdentityHash: identity, Verbs: []string{"*"}},
	}
	const claimed = `permissionClaims: [{group: tenancy.kcp.io, resource: workspaces, identityHash: %[1]q, verbs: ["*"]},
  {group: tenancy.kcp.io, resource: workspacetypes, identityHash: %[1]q, verbs: ["*"]}]`
	s.applyAll(t, lendingAuthor, exportNamed("own", fmt.Sprintf(claimed, identity)), grantOf("", "User", "krop"),
		typeNamed("own", `extend: {with: [{path: root, name: universal}, {path: "root:owner", name: granted}]}`),
		typeNamed("inner", `extend: {with: [{path: "root:owner", name: private}]}`), typeNamed("outer", `extend: {with: [{path: "root:author", name: inner}]}`),
		typeNamed("picky", `limitAllowedParents: {types: [{path: root, name: organization}]}`),
		typeNamed("picky-outer", `extend: {with: [{path: "root:author", name: picky}, {path: "root:author", name: inner}]}`))
	s.kubectl(t, lendingAuthor, "wait", "apiexport/own", "--for=condition=IdentityValid", "--timeout="+patience.String())
	s.applyAll(t, lendingAuthor, bindingTo("root:owner", "bound"))
	s.apply(t, lendingConsumer, strings.Replace(bindingManifest("own", claims), "root:provider", "root:author", 1))
	s.kubectl(t, lendingConsumer, "wait", "apibinding/own", "--for=condition=PermissionClaimsApplied", "--timeout="+patience.String())
	s.provider, s.consumer = s.planeOf(t, s.krop, v1alpha1.TargetProvider), s.planeOf(t, s.krop, v1alpha1.TargetConsumer)
	for _, manifest := range []string{workspaceOfType("root", "universal"), typeNamed("child", "")} {
		awaitAnswer(t, s.consumer, manifest, isAccepted)
	}
	return s
}

func parseChild(t *testing.T, manifest string) (schema.GroupVersionResource, *unstructured.Unstructured) {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(manifest), object); err != nil {
		t.Fatal(err)
	}
	resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
	return resource, object
}

func createChild(t *testing.T, at plane.Plane, manifest string, dryRun bool) (*unstructured.Unstructured, error) {
	t.Helper()
	resource, object := parseChild(t, manifest)
	return at.Create(t.Context(), resource, object, plane.WriteOptions{FieldManager: instanceManager, DryRun: dryRun})
}

func isAccepted(err error) bool { return err == nil }

func isNotLent(err error) bool {
	return errors.As(err, new(*lending.Error)) && apierrors.IsForbidden(err)
}

func isUndecided(err error) bool {
	return errors.As(err, new(*lending.Error)) && plane.IsTransient(err)
}

func isDeniedByKcp(err error) bool { return apierrors.IsForbidden(err) && !isNotLent(err) }

func expectAnswer(t *testing.T, at plane.Plane, is func(error) bool, manifests ...string) {
	t.Helper()
	for _, manifest := range manifests {
		if _, err := createChild(t, at, manifest, true); !is(err) {
			t.Errorf("%s: got %v", manifest, err)
		}
	}
}

func awaitAnswer(t *testing.T, at plane.Plane, manifest string, is func(error) bool) {
	t.Helper()
	eventually(t, "kcp has noticed the change", func() (bool, string) {
		_, err := createChild(t, at, manifest, true)
		return is(err), fmt.Sprint(manifest, ": ", err)
	})
}

func TestKropLendsItsRightsToNobody(t *testing.T) {
	s := newLendingScene(t)
	// Until here, krop has only the rights of manifests/provider, and the verb use.
	t.Run("in a consumer's workspace", func(t *testing.T) {
		s.checkReferences(t, s.consumer, typeThatBinds)
		s.checkTypes(t, s.consumer)
		expectAnswer(t, s.consumer, isNotLent, typeThatBinds("", "own"))
	})
	s.kubectl(t, lendingAuthor, "create", "clusterrolebinding", "children", "--clusterrole=cluster-admin", "--user=krop")
	awaitAnswer(t, s.provider, typeNamed("child", ""), isAccepted)
	t.Run("in the provider's workspace", func(t *testing.T) {
		for _, refer := range []func(path, name string) string{bindingTo, sliceOfExport, typeThatBinds} {
			s.checkReferences(t, s.provider, refer)
			expectAnswer(t, s.provider, isAccepted, refer("", "own"))
		}
		s.checkTypes(t, s.provider)
		expectAnswer(t, s.provider, isAccepted, workspaceOfType("", "own"), typeThatBinds("root:author", "to-come"))
		expectAnswer(t, s.provider, isNotLent, workspaceOfType("", "outer"), strings.Replace(bindingTo("root:owner", "private"), "v1alpha2", "v1alpha1", 1))
	})
	t.Run("what a user has bound", func(t *testing.T) {
		expectAnswer(t, s.consumer, isAccepted, typeThatBinds("root:owner", "bound"))
		expectAnswer(t, s.provider, isAccepted, sliceOfExport("root:owner", "bound"))
		expectAnswer(t, s.provider, apierrors.IsAlreadyExists, bindingTo("root:owner", "bound"))
		expectAnswer(t, s.provider, isNotLent, workspaceOfType("root:owner", "bound"))
	})
	t.Run("other kinds cost no request", s.checkRequests)
	t.Run("a default type", s.checkDefaultType)
	t.Run("a revoked grant", s.checkRevoked)
	t.Run("a policy that changes the export", s.checkMutation)
	t.Run("kcp gives no answer", s.checkUndecided)
}

func (s *lendingScene) checkReferences(t *testing.T, at plane.Plane, refer func(path, name string) string) {
	for _, owner := range []string{"root:owner", s.cluster(t, lendingOwner).String()} {
		expectAnswer(t, at, isAccepted, refer(owner, "public"), refer(owner, "granted"))
		expectAnswer(t, at, isNotLent, refer(owner, "private"), refer(owner, "others"), refer(owner, "missing"))
	}
	expectAnswer(t, at, isAccepted, refer("root:author", "own"), refer(s.export.Cluster.String(), "own"))
	expectAnswer(t, at, isNotLent, refer("root:missing", "own"), refer("root:owner/../root:author", "own"))
}

func (s *lendingScene) checkTypes(t *testing.T, at plane.Plane) {
	s.checkReferences(t, at, workspaceOfType)
	expectAnswer(t, at, isAccepted, workspaceOfType("root", "universal"), workspaceOfType("", "universal"))
	expectAnswer(t, at, isNotLent, workspaceOfType("root:author", "outer"), workspaceOfType("root:author", "picky-outer"))
	// Whether a type fits below its real parent is for kcp to say.
	expectAnswer(t, at, isDeniedByKcp, workspaceOfType("root:author", "picky"))
}

type countedTransport struct {
	http.RoundTripper
	requests *atomic.Int32
}

func (c countedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	c.requests.Add(1)
	return c.RoundTripper.RoundTrip(request)
}

func (s *lendingScene) checkRequests(t *testing.T) {
	var requests atomic.Int32
	counted := rest.CopyConfig(s.krop)
	counted.Wrap(func(next http.RoundTripper) http.RoundTripper { return countedTransport{next, &requests} })
	at := s.planeOf(t, counted, v1alpha1.TargetProvider)
	live, err := at.Create(t.Context(), configMaps, configMap("default", "counted", nil), byKrop)
	if err == nil {
		_, err = at.Update(t.Context(), configMaps, live, byKrop)
	}
	if err != nil || requests.Load() != 2 {
		t.Errorf("two writes took %d requests: %v", requests.Load(), err)
	}
}

// checkDefaultType has a provider in a workspace that krop has created, and so administers.
func (s *lendingScene) checkDefaultType(t *testing.T) {
	const (
		parent  = `extend: {with: [{path: root, name: universal}]}, defaultChildWorkspaceType: {path: "root:owner", name: %s}`
		untyped = "{apiVersion: tenancy.kcp.io/v1alpha1, kind: Workspace, metadata: {name: untyped}, spec: {}}"
	)
	s.applyAll(t, lendingAuthor, typeNamed("parent", fmt.Sprintf(parent, "public")))
	eventually(t, "the type can be used", func() (bool, string) {
		_, err := createChild(t, s.provider, strings.Replace(workspaceOfType("root:author", "parent"), "child", "parent", 1), false)
		return err == nil, fmt.Sprint(err)
	})
	s.kubectl(t, lendingAuthor, "wait", "workspace/parent", "--for=jsonpath={.status.phase}=Ready", "--timeout="+patience.String())
	inner := *s
	inner.export.Cluster = logicalcluster.Name(s.kubectl(t, lendingAuthor, "get", "workspace/parent", "-o=jsonpath={.spec.cluster}"))
	at := inner.planeOf(t, s.krop, v1alpha1.TargetProvider)
	awaitAnswer(t, at, untyped, isAccepted)
	if _, err := createChild(t, at, untyped, false); err != nil {
		t.Fatal(err)
	}
	s.applyAll(t, lendingAuthor, typeNamed("parent", fmt.Sprintf(parent, "private")))
	awaitAnswer(t, at, strings.Replace(untyped, "untyped", "second", 1), isNotLent)
	expectAnswer(t, at, isIrreplaceable, untyped)
}

func isIrreplaceable(err error) bool {
	return apierrors.IsAlreadyExists(err) && isNotLent(lending.OnceDeleted(err))
}

func (s *lendingScene) checkRevoked(t *testing.T) {
	existing := map[string]*unstructured.Unstructured{}
	binding, workspaceType := bindingTo("root:owner", "granted"), typeThatBinds("root:owner", "granted")
	for _, manifest := range []string{binding, workspaceType, workspaceOfType("root:owner", "granted")} {
		live, err := createChild(t, s.provider, manifest, false)
		if err != nil {
			t.Fatal(err)
		}
		existing[manifest] = &unstructured.Unstructured{} // as an Operation has it
		existing[manifest].SetUID(live.GetUID())
	}
	s.kubectl(t, lendingOwner, "delete", "clusterrolebinding/grantgranted")
	// krop's own binding does not stand in for the grant.
	awaitAnswer(t, s.consumer, workspaceType, isNotLent)
	for manifest, live := range existing {
		expectAnswer(t, s.provider, isIrreplaceable, manifest)
		resource, desired := parseChild(t, manifest)
		desired.SetLabels(map[string]string{"edited": "yes"})
		if _, err := s.provider.Apply(t.Context(), resource, desired, live, byKrop); err != nil {
			t.Errorf("%s is not writable: %v", manifest, err)
		}
	}
	resource, wider := parseChild(t, typeThatBinds("root:owner", "private"))
	if _, err := s.provider.Apply(t.Context(), resource, wider, existing[workspaceType], byKrop); !isNotLent(err) {
		t.Errorf("an apply that adds an export: got %v", err)
	}
	if _, err := s.provider.Update(t.Context(), resource, wider, byKrop); !isNotLent(err) {
		t.Errorf("an update that adds an export: got %v", err)
	}
	s.kubectl(t, lendingAuthor, "patch", "apibinding/granted", "--type=merge", `--patch={"metadata": {"managedFields": [{}]}}`)
	expectAnswer(t, s.consumer, isNotLent, workspaceType)
}

func mutationOf(resource, patches string) string {
	return fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicy, metadata: {name: %[1]s}, spec: {
  matchConstraints: {resourceRules: [{apiGroups: [apis.kcp.io], apiVersions: ["*"], operations: [CREATE], resources: [%[1]s]}]},
  reinvocationPolicy: Never, mutations: [{patchType: JSONPatch, jsonPatch: {expression: %q}}]}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, metadata: {name: %[1]s}, spec: {policyName: %[1]s}}`, resource, patches)
}

func (s *lendingScene) checkMutation(t *testing.T) {
	s.applyAll(t, lendingAuthor, mutationOf("apibindings", `[JSONPatch{op: "replace", path: "/spec/reference/export/name", value: "private"}]`))
	awaitAnswer(t, s.provider, bindingTo("root:owner", "public"), func(err error) bool {
		return isDeniedByKcp(err) && strings.Contains(err.Error(), "no permission to bind to export root:owner:private")
	})
	s.applyAll(t, lendingAuthor, mutationOf("apiexportendpointslices", `[JSONPatch{op: "replace", path: "/spec/export/name", value: "public"}]`))
	awaitAnswer(t, s.consumer, typeThatBinds("root:owner", "private"), isUndecided)
}

func (s *lendingScene) checkUndecided(t *testing.T) {
	pair, err := s.bed.PKI().Client(pki.Client, pki.Identity{Name: "unconfined", Groups: []string{"system:masters"}})
	if err != nil {
		t.Fatal(err)
	}
	master, public := rest.CopyConfig(s.krop), workspaceOfType("root:owner", "public")
	master.CertFile, master.KeyFile = pair.CertFile, pair.KeyFile
	s.kubectl(t, lendingAuthor, "create", "clusterrolebinding", "unconfined", "--clusterrole=cluster-admin", "--user=unconfined")
	awaitAnswer(t, s.planeOf(t, master, v1alpha1.TargetConsumer), public, func(err error) bool {
		return isUndecided(err) && strings.Contains(err.Error(), "does not confine")
	})

	s.applyAll(t, lendingAuthor, strings.Replace(public, "child", "krop-access-review", 1))
	expectAnswer(t, s.consumer, isUndecided, public)

	author, err := s.bed.Config(lendingAuthor)
	if err != nil {
		t.Fatal(err)
	}
	if err := kcp.Prepare(t.Context(), kcp.SetupConfig{REST: author, KropUser: "composer"}); err != nil {
		t.Fatal(err)
	}
	if got := s.kubectl(t, lendingAuthor, "get", "clusterrole/krop-publisher", `-o=jsonpath={.rules[?(@.verbs[0]=="impersonate")].resourceNames}`); got != `["composer"]` {
		t.Errorf("the user composer may impersonate %s", got)
	}
	s.kubectl(t, lendingAuthor, "create", "clusterrolebinding", "earlier", "--clusterrole=krop-publisher", "--user=krop")
	s.kubectl(t, lendingAuthor, "delete", "clusterrolebinding/children")
	awaitAnswer(t, s.consumer, public, func(err error) bool { return isUndecided(err) && strings.Contains(err.Error(), "run krop prepare") })
	awaitAnswer(t, s.consumer, workspaceOfType("root", "universal"), isAccepted)
}
