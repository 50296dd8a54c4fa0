package integration

import (
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// trios have a ConfigMap on each plane.
var trios = authored("trios")

// configMapOn is a resource of a blueprint.
func configMapOn(target v1alpha1.Target) map[string]any {
	return map[string]any{"id": string(target), "target": string(target), "template": map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]any{"name": "${schema.metadata.name}-child", "namespace": namespace},
		"data":     map[string]any{"of": "${schema.metadata.name}"},
	}}
}

// publish creates a blueprint and waits until consumers can bind it.
func (a actor) publish(name, kind string, resources ...any) {
	a.t.Helper()
	blueprint := childless(name, kind, resources...)
	must(a.t, unstructured.SetNestedField(blueprint.Object, authoringGroup, "spec", "schema", "group"))
	_, err := a.Resource(blueprints).Create(a.t.Context(), blueprint, metav1.CreateOptions{})
	must(a.t, err)
	a.awaitPublished(name)
}

// damage is done behind krop's back, and each piece of it is one finding.
type damage struct {
	t                *testing.T
	provider         actor
	consumer, leaver actor
	host             actor
	storage          *clientv3.Client
	want             []string
}

// expect remembers what krop check has to find.
func (d *damage) expect(problem check.Problem, resource, name string) {
	d.want = append(d.want, finding(problem, resource+" "+name))
}

func finding(problem check.Problem, object string) string { return string(problem) + ": " + object }

// key is where an instance is stored.
func (d *damage) key(name string) string {
	return path.Join("/krop", d.provider.cluster(), authoringGroup, "trios", d.consumer.cluster(), namespace, name)
}

// children damages one child after the other.
func (d *damage) children(made map[string]*unstructured.Unstructured) {
	d.consumer.delete(configMaps, "lost-child")
	d.expect(check.Lost, "configmaps", "default/lost-child")

	replaced := d.provider.child(configMaps, made["replaced"], "provider")
	d.provider.delete(configMaps, replaced.GetName())
	other := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": replaced.GetName()}}}
	_, err := d.provider.in(configMaps).Create(d.t.Context(), other, metav1.CreateOptions{})
	must(d.t, err)
	d.expect(check.Replaced, "configmaps", "default/"+replaced.GetName())

	unlabelled := d.host.child(configMaps, made["unlabelled"], "host").GetName()
	d.host.patch(configMaps, unlabelled, fmt.Sprintf(`{"metadata":{"labels":{%q:null}}}`, v1alpha1.LabelInstanceUID))
	d.expect(check.Unowned, "configmaps", "default/"+unlabelled)

	d.consumer.patch(configMaps, "ownerless-child", `{"metadata":{"ownerReferences":null}}`)
	d.expect(check.Unowned, "configmaps", "default/ownerless-child")
}

// stored damages what is in etcd.
func (d *damage) stored(made map[string]*unstructured.Unstructured) {
	d.expect(check.Orphaned, "configmaps", "default/forgotten-child")
	for node, plane := range map[string]actor{"provider": d.provider, "host": d.host} {
		d.expect(check.Orphaned, "configmaps", "default/"+plane.child(configMaps, made["forgotten"], node).GetName())
	}
	_, err := d.storage.Delete(d.t.Context(), d.key("forgotten"))
	must(d.t, err)

	found, err := d.storage.Get(d.t.Context(), d.key("stale"))
	must(d.t, err)
	stale := &unstructured.Unstructured{}
	must(d.t, stale.UnmarshalJSON(found.Kvs[0].Value))
	stale.SetGeneration(stale.GetGeneration() + 1)
	changed, err := json.Marshal(stale.Object)
	must(d.t, err)
	_, err = d.storage.Put(d.t.Context(), d.key("stale"), string(changed))
	must(d.t, err)
	d.expect(check.Stale, "trios.authoring.example.org", "default/stale")

	home, err := d.storage.Get(d.t.Context(), "/krop/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	must(d.t, err)
	for _, kv := range home.Kvs {
		if key := string(kv.Key); path.Base(key) == "unstoreds" && path.Base(path.Dir(path.Dir(key))) == "resourcegraphdefinitions" {
			_, err := d.storage.Delete(d.t.Context(), key)
			must(d.t, err)
		}
	}
	d.expect(check.NoBlueprint, "apiexports.apis.kcp.io", "unstoreds.authoring.example.org")
	d.expect(check.NoBlueprint, "graphrevisions.krop.opendefense.cloud", "unstoreds-r1")
}

// published damages exports and bindings.
func (d *damage) published() {
	const unexported = "unexporteds.authoring.example.org"
	_, err := d.provider.Resource(exports).Patch(d.t.Context(), unexported, mergePatch, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{})
	must(d.t, err)
	must(d.t, d.provider.Resource(exports).Delete(d.t.Context(), unexported, metav1.DeleteOptions{}))
	d.expect(check.NoExport, "resourcegraphdefinitions.krop.opendefense.cloud", "unexporteds")

	const misclaimed = "misclaimeds.authoring.example.org"
	claims := []byte(`{"spec":{"permissionClaims":[{"group":"","resource":"secrets","verbs":["*"]}]}}`)
	_, err = d.provider.Resource(exports).Patch(d.t.Context(), misclaimed, mergePatch, claims, metav1.PatchOptions{})
	must(d.t, err)
	for range 5 { // configmaps for children, namespaces and quotas for instances, access reviews for direct users, and events
		d.expect(check.MissingClaim, "apiexports.apis.kcp.io", misclaimed)
	}
	d.expect(check.UnneededClaim, "apiexports.apis.kcp.io", misclaimed)

	d.leaver.kubectl("delete", "apibinding", "trios", "--timeout=60s")
	d.expect(check.NoBinding, "trios.authoring.example.org", "default/left")
}

// TestCheckNamesWhatDiffers damages everything behind krop's back while krop is stopped. krop check names each piece of it,
// and finds nothing before, nor after krop and the people who follow its advice have repaired it.
func TestCheckNamesWhatDiffers(t *testing.T) {
	alone(t)
	d := &damage{t: t, provider: theOffers(t), consumer: newUser(t, "damaged"), leaver: newUser(t, "leaver"), host: theHost(t)}
	d.provider.publish("trios", "Trio", configMapOn(v1alpha1.TargetConsumer), configMapOn(v1alpha1.TargetProvider), configMapOn(v1alpha1.TargetHost))
	for name, kind := range map[string]string{"unstoreds": "Unstored", "unexporteds": "Unexported", "misclaimeds": "Misclaimed"} {
		d.provider.publish(name, kind, configMapOn(v1alpha1.TargetConsumer))
	}
	made := map[string]*unstructured.Unstructured{}
	for _, consumer := range []actor{d.consumer, d.leaver} {
		must(t, bindOfferings(t.Context(), consumer.user, "trios"))
		eventually(t, "trios are served", func() error {
			_, err := consumer.tries(trios, instance("Trio", "probe", map[string]any{}))
			return err
		})
	}
	for _, name := range []string{"lost", "replaced", "unlabelled", "ownerless", "forgotten", "stale", "unharmed"} {
		made[name] = d.consumer.makes(trios, instance("Trio", name, map[string]any{}))
	}
	d.leaver.makes(trios, instance("Trio", "left", map[string]any{}))
	report, err := bed.Settled(t.Context())
	must(t, err)
	t.Log(report)

	must(t, bed.Krop.Stop())
	t.Run("damage", func(t *testing.T) {
		d.t, d.provider.t, d.consumer.t, d.leaver.t, d.host.t = t, t, t, t, t
		servers, storage := startEtcd(t, filepath.Join(bed.Dir(), "data", "krop", "etcd"))
		d.storage = storage
		d.children(made)
		d.stored(made)
		d.published()
		report, err := bed.Check(t.Context(), "--wait=0s", "--etcd-servers="+servers)
		must(t, err)
		t.Log(report)
		var got []string
		for _, difference := range report.Differences {
			got = append(got, finding(difference.Problem, difference.Object))
		}
		slices.Sort(got)
		slices.Sort(d.want)
		if !slices.Equal(got, d.want) {
			t.Errorf("krop check finds\n%q, want\n%q", got, d.want)
		}
	})
	must(t, bed.Krop.Start(t.Context()))
	d.provider.t, d.consumer.t = t, t
	d.repair()
	report, err = bed.Settled(t.Context())
	must(t, err)
	t.Log(report)
}

// repair follows the advice for what krop doesn't repair by itself.
func (d *damage) repair() {
	t := d.provider.t
	left, err := bed.Check(t.Context())
	must(t, err)
	for _, difference := range left.Differences {
		if !slices.Contains([]check.Problem{check.Replaced, check.Orphaned, check.NoBlueprint}, difference.Problem) {
			t.Errorf("krop has not repaired it: %v", difference)
		}
	}
	d.provider.publish("unstoreds", "Unstored", configMapOn(v1alpha1.TargetConsumer))
	must(t, d.provider.Resource(blueprints).Delete(t.Context(), "unstoreds", metav1.DeleteOptions{}))
	d.consumer.delete(configMaps, "forgotten-child")
	d.provider.delete(configMaps, row(d.consumer.get(trios, "replaced"), "provider")["name"].(string))
	d.consumer.patch(trios, "replaced", `{"spec":{"size":2}}`)
}

// TestCheckNamesWhatIsStoredAndNotServed has krop check read a copy of krop's storage with one instance more, as if krop's
// cache lacked it.
func TestCheckNamesWhatIsStoredAndNotServed(t *testing.T) {
	alone(t)
	consumer := newConsumer(t, "unserved")
	made := consumer.create(bundle("served", nil))
	must(t, settled(t.Context())) // what is still to be done would stay undone in the copy
	config, err := etcd.Running(filepath.Join(bed.Dir(), "data", "krop", "etcd"))
	must(t, err)
	storage, err := clientv3.New(clientv3.Config{Endpoints: config.Endpoints})
	must(t, err)
	defer func() { must(t, storage.Close()) }()
	all, err := storage.Get(t.Context(), "/krop/", clientv3.WithPrefix())
	must(t, err)

	servers, copied := startEtcd(t, t.TempDir())
	for _, kv := range all.Kvs {
		_, err := copied.Put(t.Context(), string(kv.Key), string(kv.Value))
		must(t, err)
		if strings.HasSuffix(string(kv.Key), path.Join(consumer.cluster(), namespace, "served")) {
			made.SetName("unserved")
			made.SetUID("another")
			unstructured.RemoveNestedField(made.Object, "status", "composition", "resources")
			another, err := json.Marshal(made.Object)
			must(t, err)
			_, err = copied.Put(t.Context(), path.Join(path.Dir(string(kv.Key)), "unserved"), string(another))
			must(t, err)
		}
	}
	report, err := bed.Check(t.Context(), "--wait=2s", "--etcd-servers="+servers)
	must(t, err)
	if len(report.Differences) != 1 || report.Differences[0].Problem != check.NotServed || report.Differences[0].Object != "bundles.test.example.org default/unserved" {
		t.Errorf("krop check finds\n%s", report)
	}
}
