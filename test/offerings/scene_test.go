package offerings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// example is a folder of examples/, with the resource of its API, the consumer's Secret, and the key there that nobody else may know.
type example struct{ folder, resource, secret, key string }

var (
	postgres    = example{"postgres", "postgresclusters", "shop-postgres", "password"}
	certificate = example{"certificate", "servercertificates", "shop-tls", "tls.key"}
	cache       = example{"cache", "caches", "shop-cache", "password"}
	examples    = []example{postgres, certificate, cache}

	clusters = schema.GroupVersionResource{Group: "postgresql.cnpg.io", Version: "v1", Resource: "clusters"}
)

// instanceName is that of all instances.
const instanceName = "shop"

// scene keeps a test apart from others: its name is in the names and API groups of its blueprints, and is the consumers' namespace.
type scene struct {
	*testing.T
	name string
}

func newScene(t *testing.T, name string) scene {
	s := scene{t, name}
	for _, user := range consumers {
		must(t, bed.Apply(t.Context(), user, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+name+"}"))
	}
	return s
}

func (s scene) group() string { return s.name + ".example.org" }

func (s scene) blueprint(e example) string { return s.name + "-" + e.resource }

// read returns a file of an example. Edits are pairs of a text and its replacement.
func (s scene) read(e example, file string, edits ...string) string {
	s.Helper()
	content, err := os.ReadFile(filepath.Join("../../examples", e.folder, file))
	must(s.T, err)
	text := strings.NewReplacer("services.example.org", s.group(), "name: "+e.resource, "name: "+s.blueprint(e)).Replace(string(content))
	for i := 0; i < len(edits); i += 2 {
		if !strings.Contains(text, edits[i]) {
			s.Fatalf("%s/%s has no %q", e.folder, file, edits[i])
		}
		text = strings.ReplaceAll(text, edits[i], edits[i+1])
	}
	return text
}

func (s scene) publish(e example, edits ...string) (warnings string, err error) {
	s.Helper()
	output, err := bed.Kubectl(testbed.Provider).Apply(s.Context(), s.read(e, "blueprint.yaml", edits...))
	return output.Stderr, err
}

// offer publishes an example, and has both consumers bind it.
func (s scene) offer(e example, edits ...string) (warnings string) {
	s.Helper()
	warnings, err := s.publish(e, edits...)
	must(s.T, err)
	for _, user := range consumers {
		must(s.T, bed.Bind(s.Context(), user, testbed.Provider, s.blueprint(e), "--name="+s.blueprint(e)))
	}
	return warnings
}

// kubectl runs a command that waits for its result.
func (s scene) kubectl(user testbed.User, args ...string) {
	s.Helper()
	_, err := bed.Kubectl(user).Run(s.Context(), append(args, "--timeout="+patience.String())...)
	must(s.T, err)
}

func (s scene) client(user testbed.User) dynamic.Interface {
	config, err := bed.Config(user)
	must(s.T, err)
	return dynamic.NewForConfigOrDie(config)
}

func (s scene) core(user testbed.User) coreclient.CoreV1Interface {
	config, err := bed.Config(user)
	must(s.T, err)
	return coreclient.NewForConfigOrDie(config)
}

// order is a consumer's instance of an example.
type order struct {
	scene
	example
	user testbed.User
}

func (s scene) of(user testbed.User, e example) order { return order{s, e, user} }

func (o order) String() string { return fmt.Sprintf("%s of %s", o.folder, o.user) }

func (o order) instances() dynamic.ResourceInterface {
	return o.client(o.user).Resource(schema.GroupVersionResource{Group: o.group(), Version: "v1alpha1", Resource: o.resource}).Namespace(o.name)
}

func (o order) create() error {
	manifest := []byte(o.read(o.example, "shop.yaml"))
	_, err := o.instances().Patch(o.Context(), instanceName, types.ApplyYAMLPatchType, manifest, metav1.PatchOptions{FieldManager: "test"})
	return err
}

func (o order) patch(patch string) {
	o.Helper()
	_, err := o.instances().Patch(o.Context(), instanceName, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	must(o.T, err)
}

func (o order) annotate(key, value string) {
	o.Helper()
	o.patch(fmt.Sprintf(`{"metadata": {"annotations": {%q: %q}}}`, key, value))
}

// remove returns when the instance is gone.
func (o order) remove() {
	o.Helper()
	o.kubectl(o.user, "delete", "-n", o.name, o.resource+"."+o.group(), instanceName)
}

func (o order) await(check func(*unstructured.Unstructured) error) (instance *unstructured.Unstructured) {
	o.Helper()
	eventually(o.T, func() (err error) {
		if instance, err = o.instances().Get(o.Context(), instanceName, metav1.GetOptions{}); err != nil {
			return err
		}
		if err := check(instance); err != nil {
			return fmt.Errorf("%s: %w: %v", o, err, instance.Object["status"])
		}
		return nil
	})
	return instance
}

func exists(*unstructured.Unstructured) error { return nil }

func ready(instance *unstructured.Unstructured) error {
	return testbed.ConditionIs(instance, "Ready", "True")
}

// has checks a number in the status.
func has(want int64, path ...string) func(*unstructured.Unstructured) error {
	return func(instance *unstructured.Unstructured) error {
		if got, _, _ := unstructured.NestedInt64(instance.Object, append([]string{"status"}, path...)...); got != want {
			return fmt.Errorf("%v is %d, want %d", path, got, want)
		}
		return nil
	}
}

// delivered is the data of the consumer's Secret.
func (o order) delivered() map[string][]byte {
	o.Helper()
	secret, err := o.core(o.user).Secrets(o.name).Get(o.Context(), o.secret, metav1.GetOptions{})
	must(o.T, err)
	return secret.Data
}

func (o order) credential() string { return string(o.delivered()[o.key]) }

func (o order) children() metav1.ListOptions {
	return metav1.ListOptions{LabelSelector: v1alpha1.LabelInstanceUID + "=" + string(o.await(exists).GetUID())}
}

// database is a Cluster on the host, with the UIDs of its claims.
type database struct {
	namespace string
	name      string
	uid       types.UID
	instances int64
	claims    string
}

func (o order) database() database {
	o.Helper()
	list, err := o.client(testbed.Host).Resource(clusters).List(o.Context(), o.children())
	must(o.T, err)
	if len(list.Items) != 1 {
		o.Fatalf("%s has %d Clusters, want 1", o, len(list.Items))
	}
	return o.databaseNamed(list.Items[0].GetNamespace(), list.Items[0].GetName())
}

func (s scene) databaseNamed(namespace, name string) database {
	s.Helper()
	cluster, err := s.client(testbed.Host).Resource(clusters).Namespace(namespace).Get(s.Context(), name, metav1.GetOptions{})
	must(s.T, err)
	claims, err := s.core(testbed.Host).PersistentVolumeClaims(namespace).List(s.Context(), metav1.ListOptions{LabelSelector: "cnpg.io/cluster=" + name})
	must(s.T, err)
	found := database{namespace: namespace, name: name, uid: cluster.GetUID()}
	found.instances, _, _ = unstructured.NestedInt64(cluster.Object, "spec", "instances")
	if cluster.GetDeletionTimestamp() != nil || int64(len(claims.Items)) != found.instances {
		s.Fatalf("%+v has %d claims, and the deletionTimestamp %v", found, len(claims.Items), cluster.GetDeletionTimestamp())
	}
	for _, claim := range claims.Items {
		found.claims += string(claim.UID) + " "
	}
	return found
}

func (s scene) wantDatabase(want database) {
	s.Helper()
	if got := s.databaseNamed(want.namespace, want.name); got != want {
		s.Fatalf("the database is %+v, want %+v", got, want)
	}
}
