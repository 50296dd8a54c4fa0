package absence

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// The objects in this file have the shape that krop-controller gives them.

const (
	oldExport  = "crates.test.example.org"
	openSchema = `{type: object, x-kubernetes-preserve-unknown-fields: true}`
	oldClaim   = `resource: configmaps, verbs: [get, list, watch, create, update, patch, delete]`
	oldCRD     = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: resourcegraphdefinitions.krop.opendefense.cloud}
spec:
  group: krop.opendefense.cloud
  scope: Cluster
  names: {plural: resourcegraphdefinitions, kind: ResourceGraphDefinition}
  versions: [{name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: ` + openSchema + `}}]`
	oldBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: crates}
spec:
  schema: {group: test.example.org, apiVersion: v1alpha1, kind: Crate, spec: {data: "map[string]string"}}
  resources:
  - id: near
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: "${schema.metadata.name}-near"}, data: "${schema.spec.data}"}
  - id: far
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: far}, data: "${schema.spec.data}"}
  - id: disk
    target: host
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: disk}, data: "${far.data}"}
`
)

// newUnprepared has two empty workspaces.
func newUnprepared(t *testing.T, name string) scene {
	t.Helper()
	s := scene{T: t, provider: bed.NewConsumer(t, name+"provider")} // not prepared for krop
	s.consumer = bed.NewConsumer(t, name, s.provider)
	var err error
	s.cluster, err = bed.Cluster(t.Context(), s.consumer)
	must(t, err)
	return s
}

// exportStored exports a kind that kcp stores.
func (s scene) exportStored(kind, group, scope string) {
	s.Helper()
	singular := strings.ToLower(kind)
	s.apply(s.provider, fmt.Sprintf(`{apiVersion: apis.kcp.io/v1alpha1, kind: APIResourceSchema, metadata: {name: v1.%[1]ss.%[2]s}, spec: {group: %[2]s, scope: %[3]s,
  names: {plural: %[1]ss, singular: %[1]s, kind: %[4]s, listKind: %[4]sList}, versions: [{name: v1alpha1, served: true, storage: true, schema: %[5]s}]}}`, singular, group, scope, kind, openSchema))
	s.apply(s.provider, fmt.Sprintf(`{apiVersion: apis.kcp.io/v1alpha2, kind: APIExport, metadata: {name: %[1]ss.%[2]s},
  spec: {resources: [{name: %[1]ss, group: %[2]s, schema: v1.%[1]ss.%[2]s, storage: {crd: {}}}], permissionClaims: [{%[3]s}]}}`, singular, group, oldClaim))
}

func (s scene) bindOld(user testbed.User, export string) {
	s.Helper()
	s.apply(user, fmt.Sprintf(`{apiVersion: apis.kcp.io/v1alpha2, kind: APIBinding, metadata: {name: old}, spec: {reference: {export: {path: %q, name: %s}},
  permissionClaims: [{%s, state: Accepted, selector: {matchAll: true}}]}}`, s.provider.Workspace(), export, oldClaim))
}

func (s scene) publishOld(blueprint string) {
	s.Helper()
	s.exportStored("Crate", crates.Group, "Namespaced")
	s.bindOld(s.consumer, oldExport)
	s.apply(s.provider, blueprint)
	s.asController(s.provider, `{apiVersion: krop.opendefense.cloud/v1alpha1, kind: ResourceGraphDefinition,
  metadata: {name: crates, finalizers: [krop.opendefense.cloud/registrar]}, status: {exportedAPI: %s}}`, oldExport)
}

func (s scene) asController(user testbed.User, format string, args ...any) *unstructured.Unstructured {
	s.Helper()
	object := &unstructured.Unstructured{}
	must(s.T, yaml.Unmarshal(fmt.Appendf(nil, format, args...), object))
	resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
	object, err := s.client(user, resource).Namespace(object.GetNamespace()).Apply(s.Context(), object.GetName(), object, metav1.ApplyOptions{FieldManager: "krop-controller"})
	must(s.T, err)
	return object
}

// composeOld makes an instance with its children, a Secret of the consumer's that it owns, and its liveness record.
func (s scene) composeOld(name string, reconciled time.Time) {
	s.Helper()
	s.apply(s.consumer, crate(name, "", "data: {old: x}"))
	uid := s.asController(s.consumer, `{apiVersion: test.example.org/v1alpha1, kind: Crate, metadata: {namespace: default, name: %s, finalizers: [krop.opendefense.cloud/gc]}}`, name).GetUID()
	labels := fmt.Sprintf("%s: %q, %s: %q, %s: %s", v1alpha1.LabelInstanceUID, uid, v1alpha1.LabelConsumerCluster, s.cluster, v1alpha1.LabelBlueprint, oldExport)
	owner := fmt.Sprintf("{apiVersion: test.example.org/v1alpha1, kind: Crate, name: %s, uid: %q}", name, uid)
	const configMap = `{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: %s, labels: {%s}, ownerReferences: [%s]}, data: {%s: %q}}`
	s.asController(s.consumer, configMap, name+"-near", labels, owner, "old", "x")
	for user, template := range map[testbed.User]string{s.provider: "far", testbed.Host: "disk"} {
		sum := sha256.Sum256([]byte(s.cluster + "\x00" + name + "\x00" + template))
		s.asController(user, configMap, fmt.Sprintf("%s-%s-%s-%x", s.cluster, name, template, sum[:6]), labels, "", "old", "x")
	}
	s.asController(s.provider, configMap, "krop-live-"+name, labels+`, krop.opendefense.cloud/liveness: "true"`, "", "lastReconciled", reconciled.Format(time.RFC3339))
	s.apply(s.consumer, fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {namespace: default, name: %s, ownerReferences: [%s]}}`, name, owner))
}

// labelled returns the ConfigMaps that name the consumer, on all planes, by their whole names. Their data is just this key.
func (s scene) labelled(key string) uids {
	s.Helper()
	found := uids{}
	for _, user := range []testbed.User{s.consumer, s.provider, testbed.Host} {
		list, err := s.client(user, configMaps).List(s.Context(), metav1.ListOptions{LabelSelector: v1alpha1.LabelConsumerCluster + "=" + s.cluster})
		must(s.T, err)
		for _, object := range list.Items {
			if data, _, _ := unstructured.NestedStringMap(object.Object, "data"); len(data) == 1 && data[key] != "" {
				found[object.GetName()] = object.GetUID()
			}
		}
	}
	return found
}

func (s scene) awaitLabelled(key string, want uids) {
	s.Helper()
	eventually(s.T, "the objects with the key "+key, func() error {
		if got := s.labelled(key); !maps.Equal(got, want) {
			return fmt.Errorf("\ngot  %v\nwant %v", got, want)
		}
		return nil
	})
}

// keepFinalizer puts the blueprint's finalizer back, as a running controller does.
func (s scene) keepFinalizer() (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	blueprints := s.client(s.provider, v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions"))
	var running wait.Group
	running.Start(func() {
		wait.Until(func() {
			_, _ = blueprints.Patch(s.Context(), "crates", types.MergePatchType, []byte(`{"metadata":{"finalizers":["krop.opendefense.cloud/registrar"]}}`), metav1.PatchOptions{})
		}, 100*time.Millisecond, ctx.Done())
	})
	return func() { cancel(); running.Wait() }
}
