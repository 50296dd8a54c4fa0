package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// vaultsV1alpha1 is the first version of an API, and vaultsV1beta1 is where it moves to: sizeGB is renamed, and the owner's name is split.
const (
	vaultsV1alpha1 = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: GROUP}
spec:
  schema:
    group: GROUP.example.org
    apiVersion: v1alpha1
    kind: Vault
    spec: {sizeGB: integer | default=1, owner: 'string | default="Nobody Known" pattern="^[A-Za-z]+ [A-Za-z]+$"'}
  resources:
  - id: settings
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {size: "${string(schema.spec.sizeGB)}", owner: "${schema.spec.owner}"}}
`
	vaultsV1beta1 = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: GROUP}
spec:
  schema:
    group: GROUP.example.org
    apiVersion: v1beta1
    kind: Vault
    spec:
      storage: {size: integer | default=1, class: string | default=slow}
      owner: {first: string | default=Nobody, last: string | default=Known}
    previousVersions:
    - apiVersion: v1alpha1
      deprecated: true
      spec: {sizeGB: integer | default=1, owner: 'string | default="Nobody Known" pattern="^[A-Za-z]+ [A-Za-z]+$"'}
      conversion:
        toCurrent:
          storage: {size: "${schema.spec.sizeGB}"}
          owner: {first: "${schema.spec.owner.split(' ')[0]}", last: "${schema.spec.owner.split(' ')[1]}"}
        fromCurrent:
          sizeGB: ${schema.spec.storage.size}
          owner: ${schema.spec.owner.first + " " + schema.spec.owner.last}
  resources:
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}"}
      data: {size: "${string(schema.spec.storage.size)}", class: "${schema.spec.storage.class}", owner: "${schema.spec.owner.last}"}
`
)

// vaults are the instances of one group's blueprint.
type vaults struct {
	group             string
	v1alpha1, v1beta1 schema.GroupVersionResource
}

func vaultsOf(name string) vaults {
	gvr := schema.GroupVersionResource{Group: name + ".example.org", Version: "v1alpha1", Resource: "vaults"}
	return vaults{group: name, v1alpha1: gvr, v1beta1: schema.GroupVersionResource{Group: gvr.Group, Version: "v1beta1", Resource: gvr.Resource}}
}

func (v vaults) in(text string) string { return strings.ReplaceAll(text, "GROUP", v.group) }

// publish applies a blueprint of vaults.
func (v vaults) publish(provider actor, text string) {
	provider.t.Helper()
	_, err := bed.Kubectl(provider.user).Apply(provider.t.Context(), v.in(text))
	must(provider.t, err)
	provider.awaitPublished(v.group)
}

// bind binds the API, and accepts the claims on these resources.
func (v vaults) bind(consumer actor, resources ...string) {
	consumer.t.Helper()
	binding := fmt.Sprintf(`
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: %s}
spec:
  reference: {export: {path: "root:offers", name: vaults.%s}}
  permissionClaims:
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}
`, v.group, v.v1alpha1.Group)
	for _, resource := range resources {
		binding += fmt.Sprintf("  - {group: \"\", resource: %s, verbs: [\"*\"], state: Accepted, selector: {matchAll: true}}\n", resource)
	}
	consumer.appliesBinding(binding)
}

func vault(gvr schema.GroupVersionResource, name string, spec map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": gvr.GroupVersion().String(), "kind": "Vault", "metadata": map[string]any{"name": name, "namespace": namespace}, "spec": spec,
	}}
}

// TestAnAPIMovesForwardWhileClientsUseIt moves an API from v1alpha1 to v1beta1 while clients write, and uses both versions afterwards.
func TestAnAPIMovesForwardWhileClientsUseIt(t *testing.T) {
	t.Parallel()
	provider, consumer, v := theOffers(t), newUser(t, "moving"), vaultsOf("moving")
	v.publish(provider, vaultsV1alpha1)
	v.bind(consumer, "configmaps")
	must(t, consumer.tryApply(v.in(`{apiVersion: GROUP.example.org/v1alpha1, kind: Vault, metadata: {name: old, namespace: default}, spec: {sizeGB: 5, owner: Ada Lovelace}}`)))

	stop := consumer.keepsWriting(v)
	v.publish(provider, vaultsV1beta1)
	eventually(t, "instances move to the new version", func() error { return consumer.has(configMaps, "old", "slow", "data", "class") })
	eventually(t, "kcp lists both versions", func() error { // it brings bindings up to date in the background
		versions := consumer.kubectl("api-versions")
		for _, version := range []string{"v1alpha1", "v1beta1"} {
			if !strings.Contains(versions, v.v1alpha1.Group+"/"+version) {
				return fmt.Errorf("%s is missing in %s", version, versions)
			}
		}
		return nil
	})
	if err := stop(); err != nil {
		t.Errorf("a client of the earlier version: %v", err)
	}
	must(t, consumer.has(v.v1beta1, "old", int64(5), "spec", "storage", "size"))
	must(t, consumer.has(v.v1beta1, "old", "Lovelace", "spec", "owner", "last"))
	must(t, consumer.has(v.v1alpha1, "old", "Ada Lovelace", "spec", "owner"))

	// Both versions are explained, planned, watched and applied.
	for version, field := range map[string]string{"v1alpha1": "sizeGB", "v1beta1": "storage"} {
		output := consumer.kubectl("explain", "vaults.spec", "--api-version="+v.v1alpha1.Group+"/"+version)
		if !strings.Contains(output, field) {
			t.Errorf("kubectl explain of %s lacks %s: %s", version, field, output)
		}
	}
	for _, gvr := range []schema.GroupVersionResource{v.v1alpha1, v.v1beta1} {
		if changes := consumer.changes(vault(gvr, "planned", map[string]any{}), 1); changes["settings"].Action != v1alpha1.ActionCreate {
			t.Errorf("krop plan of %s shows %v", gvr.Version, changes)
		}
	}
	consumer.seesInBoth(v)
	planned := vault(v.v1alpha1, "old", map[string]any{"sizeGB": int64(6), "owner": "Ada Lovelace"})
	if text, code := consumer.plans(planned); code != 1 || !strings.Contains(text, `data.size: "5" → "6"`) {
		t.Errorf("krop plan in the earlier version ends with %d: %s", code, text)
	}
	must(t, consumer.tryApply(v.in(`{apiVersion: GROUP.example.org/v1alpha1, kind: Vault, metadata: {name: old, namespace: default}, spec: {sizeGB: 7, owner: Ada Lovelace}}`), "--server-side", "--force-conflicts"))
	consumer.patch(v.v1beta1, "old", `{"spec":{"storage":{"class":"fast"}}}`)
	must(t, consumer.tryApply(v.in(`{apiVersion: GROUP.example.org/v1alpha1, kind: Vault, metadata: {name: old, namespace: default}, spec: {sizeGB: 8, owner: Ada King}}`), "--server-side"))
	must(t, consumer.has(v.v1beta1, "old", "fast", "spec", "storage", "class"))
	must(t, consumer.has(configMaps, "old", "King", "data", "owner"))

	// The earlier version is deprecated, and can't be removed while it is used.
	output, err := bed.Kubectl(consumer.user).Run(t.Context(), "get", "vaults.v1alpha1."+v.v1alpha1.Group)
	must(t, err)
	if want := "v1alpha1 Vault is deprecated; use " + v.v1alpha1.Group + "/v1beta1 Vault"; !strings.Contains(output.Stderr, want) {
		t.Errorf("kubectl warns of %q, want %q", output.Stderr, want)
	}
	before, after, _ := strings.Cut(vaultsV1beta1, "    previousVersions:")
	_, resources, _ := strings.Cut(after, "  resources:")
	for says, text := range map[string]string{
		"version v1alpha1 is still used": before + "  resources:" + resources,
		"it can only move forward":       vaultsV1alpha1,
	} {
		if _, err := bed.Kubectl(provider.user).Apply(t.Context(), v.in(text)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("the answer is %v, want %q", err, says)
		}
	}
}

// tryApply applies a manifest.
func (a actor) tryApply(manifest string, args ...string) error {
	_, err := bed.Kubectl(a.user).Apply(a.t.Context(), manifest, args...)
	return err
}

// keepsWriting creates and reads instances in the earlier version until stop is called, which returns the first failure.
func (a actor) keepsWriting(v vaults) (stop func() error) {
	ctx, cancel := context.WithCancel(a.t.Context())
	var writer sync.WaitGroup
	var failure error
	writer.Go(func() {
		for i := 0; ctx.Err() == nil && failure == nil; i++ {
			name := fmt.Sprintf("load-%d", i)
			_, err := a.in(v.v1alpha1).Create(ctx, vault(v.v1alpha1, name, map[string]any{"sizeGB": int64(i), "owner": "Grace Hopper"}), metav1.CreateOptions{})
			if err == nil {
				err = a.has(v.v1alpha1, name, int64(i), "spec", "sizeGB")
			}
			if err != nil && ctx.Err() == nil {
				failure = fmt.Errorf("%s: %w", name, err)
			}
		}
	})
	return func() error {
		cancel()
		writer.Wait()
		return failure
	}
}

// seesInBoth watches both versions, and changes an instance in each.
func (a actor) seesInBoth(v vaults) {
	a.t.Helper()
	for field, gvr := range map[string]schema.GroupVersionResource{"sizeGB": v.v1alpha1, "storage": v.v1beta1} {
		watcher, err := a.in(gvr).Watch(a.t.Context(), metav1.ListOptions{FieldSelector: "metadata.name=old"})
		must(a.t, err)
		event := <-watcher.ResultChan()
		watcher.Stop()
		object, ok := event.Object.(*unstructured.Unstructured)
		if !ok || object.GetAPIVersion() != gvr.GroupVersion().String() {
			a.t.Errorf("a watch of %s has %s %v", gvr.Version, event.Type, event.Object)
		} else if _, found, _ := unstructured.NestedFieldNoCopy(object.Object, "spec", field); !found {
			a.t.Errorf("a watch of %s has the spec %v", gvr.Version, object.Object["spec"])
		}
	}
}

// TestAnInstanceThatKeepsItsRevisionIsReadInTheVersionOfThat has a consumer who doesn't accept a claim that the new version needs.
func TestAnInstanceThatKeepsItsRevisionIsReadInTheVersionOfThat(t *testing.T) {
	t.Parallel()
	provider, slow, v := theOffers(t), newUser(t, "keeping"), vaultsOf("keeping")
	v.publish(provider, vaultsV1alpha1)
	v.bind(slow, "configmaps")
	slow.makes(v.v1alpha1, vault(v.v1alpha1, "kept", map[string]any{"owner": "Ada Lovelace"}))
	v.publish(provider, vaultsV1beta1+`
  - id: secret
    template: {apiVersion: v1, kind: Secret, metadata: {name: "${schema.metadata.name}"}, stringData: {owner: "${schema.spec.owner.last}"}}
`)
	eventually(t, "kcp serves the new version", func() error {
		_, err := slow.in(v.v1beta1).Get(t.Context(), "kept", metav1.GetOptions{})
		return err
	})
	slow.patch(v.v1beta1, "kept", `{"spec":{"owner":{"last":"King"}}}`)
	must(t, slow.has(configMaps, "kept", "Ada King", "data", "owner"))
	must(t, slow.has(v.v1beta1, "kept", int64(1), "status", "composition", "graphRevision"))
	if _, err := slow.in(secrets).Get(t.Context(), "kept", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("the secret of the new revision: %v", err)
	}
	v.bind(slow, "configmaps", "secrets")
	eventually(t, "the instance moves once the claim is accepted", func() error { return slow.has(configMaps, "kept", "King", "data", "owner") })
}

// TestLongAMoveToANewVersionSurvivesARestart kills krop right after it has accepted the new version.
func TestLongAMoveToANewVersionSurvivesARestart(t *testing.T) {
	alone(t)
	provider, consumer, v := theOffers(t), newUser(t, "restarted"), vaultsOf("restarted")
	v.publish(provider, vaultsV1alpha1)
	v.bind(consumer, "configmaps")
	consumer.makes(v.v1alpha1, vault(v.v1alpha1, "stored", map[string]any{"sizeGB": int64(5), "owner": "Ada Lovelace"}))
	_, err := bed.Kubectl(provider.user).Apply(t.Context(), v.in(vaultsV1beta1))
	must(t, err)
	bed.Krop.Kill()
	must(t, bed.Krop.Start(t.Context()))
	eventually(t, "the instance is read in both versions", func() error {
		if err := consumer.has(v.v1beta1, "stored", int64(5), "spec", "storage", "size"); err != nil {
			return err
		}
		return consumer.has(v.v1alpha1, "stored", "Ada Lovelace", "spec", "owner")
	})
	eventually(t, "its children follow", func() error { return consumer.has(configMaps, "stored", "Lovelace", "data", "owner") })
}

// TestLongReplicasLoseNothingWhileOneKnowsANewVersionAlready writes through one krop right after the other has accepted the new version.
func TestLongReplicasLoseNothingWhileOneKnowsANewVersionAlready(t *testing.T) {
	alone(t)
	provider, consumer, v := theOffers(t), newConsumer(t, "skewed"), vaultsOf("skewed")
	v.publish(provider, vaultsV1alpha1)
	v.bind(consumer, "configmaps")
	consumer.makes(v.v1alpha1, vault(v.v1alpha1, "shared", map[string]any{"sizeGB": int64(5), "owner": "Ada Lovelace"}))
	both := startReplicas(t)
	both.leads(consumer, both.second)
	v.publish(provider, vaultsV1beta1)
	consumer.patch(v.v1beta1, "shared", `{"spec":{"storage":{"class":"fast"}}}`)

	both.leads(consumer, both.first)
	consumer.patch(v.v1alpha1, "shared", `{"spec":{"sizeGB":9}}`)
	must(t, consumer.has(v.v1beta1, "shared", int64(9), "spec", "storage", "size"))
	must(t, consumer.has(v.v1beta1, "shared", "fast", "spec", "storage", "class"))
	eventually(t, "its child has both", func() error {
		return errors.Join(consumer.has(configMaps, "shared", "9", "data", "size"), consumer.has(configMaps, "shared", "fast", "data", "class"))
	})
}
