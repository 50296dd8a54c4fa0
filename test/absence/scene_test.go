package absence

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/test/testbed"
)

var (
	configMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	secrets    = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
	crates     = schema.GroupVersionResource{Group: "test.example.org", Version: "v1alpha1", Resource: "crates"}
	orphans    = v1alpha1.GroupVersion.WithResource("orphans")
)

const protected = v1alpha1.AnnotationProtected + `: "true"`

// crateBlueprint has a child with data on each plane, one without on the host, and more data there for each of spec.extra.
const crateBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: crates}
spec:
  dataPolicy: {allowed: [Orphan, Retain]}
  schema:
    group: test.example.org
    apiVersion: v1alpha1
    kind: Crate
    spec: {data: boolean | default=true, extra: '[]string | default=[]'}
  resources:
  - id: near
    holdsData: true
    includeWhen: ["${schema.spec.data}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-near"}}
  - id: far
    target: provider
    holdsData: true
    includeWhen: ["${schema.spec.data}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: "${schema.metadata.name}-far"}}
  - id: disk
    target: host
    holdsData: true
    includeWhen: ["${schema.spec.data}"]
    template: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: "${schema.metadata.name}-disk"}}
  - id: plain
    target: host
    template: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: "${schema.metadata.name}-plain"}}
  - id: extras
    target: host
    holdsData: true
    forEach: [{x: "${schema.spec.extra}"}]
    template: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: "${schema.metadata.name}-${x}"}}
`

// scene is a provider of crates, and a consumer.
type scene struct {
	*testing.T
	provider, consumer testbed.User
	cluster            string // of the consumer
}

// newScene has the blueprint published, and not bound.
func newScene(t *testing.T, name string) scene {
	t.Helper()
	s := scene{T: t, provider: bed.NewProvider(t, name+"provider")}
	s.consumer = bed.NewConsumer(t, name, s.provider)
	var err error
	s.cluster, err = bed.Cluster(t.Context(), s.consumer)
	must(t, err)
	s.apply(s.provider, crateBlueprint)
	return s
}

func (s scene) bind() scene {
	s.Helper()
	s.bindTo(s.consumer, "crates")
	return s
}

func (s scene) bindTo(user testbed.User, resource string) {
	s.Helper()
	must(s.T, bed.Bind(s.Context(), user, s.provider, resource, "--name="+resource))
}

func (s scene) kubectl(user testbed.User, args ...string) string {
	s.Helper()
	output, err := bed.Kubectl(user).Run(s.Context(), args...)
	must(s.T, err)
	return output.Stdout
}

// apply tries until it is accepted: kcp takes a moment to serve what was just bound.
func (s scene) apply(user testbed.User, manifest string) {
	s.Helper()
	object := &unstructured.Unstructured{}
	must(s.T, yaml.Unmarshal([]byte(manifest), object))
	resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
	var err error
	eventually(s.T, "it is applied", func() error {
		_, err = s.client(user, resource).Namespace(object.GetNamespace()).Apply(s.Context(), object.GetName(), object, metav1.ApplyOptions{FieldManager: "test", Force: true})
		if apierrors.IsConflict(err) { // an object is in the way, and waiting must not help
			return nil
		}
		return err
	})
	must(s.T, err)
}

func crate(name, annotations, spec string) string {
	return fmt.Sprintf("apiVersion: test.example.org/v1alpha1\nkind: Crate\nmetadata: {namespace: default, name: %s, annotations: {%s}}\nspec: {%s}", name, annotations, spec)
}

func (s scene) applyCrate(name, annotations, spec string) {
	s.Helper()
	s.apply(s.consumer, crate(name, annotations, spec))
	s.awaitSynced(name)
}

func (s scene) client(user testbed.User, resource schema.GroupVersionResource) dynamic.NamespaceableResourceInterface {
	s.Helper()
	config, err := bed.Config(user)
	must(s.T, err)
	return dynamic.NewForConfigOrDie(config).Resource(resource)
}

// awaitSynced waits until crates are ready, and their inventories have the children that exist.
func (s scene) awaitSynced(names ...string) {
	s.Helper()
	s.awaitSyncedAnd(func(crate *unstructured.Unstructured) error { return testbed.ConditionIs(crate, "Ready", "True") }, names...)
}

// awaitSyncedAnd takes another check in the place of Ready.
func (s scene) awaitSyncedAnd(check func(*unstructured.Unstructured) error, names ...string) {
	s.Helper()
	for _, name := range names {
		eventually(s.T, name+" is ready", func() error {
			instance, err := s.client(s.consumer, crates).Namespace("default").Get(s.Context(), name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			composition, err := engine.CompositionOf(instance)
			existing := s.children()
			for _, row := range composition.Resources {
				if row.Name != "" && existing[shortName(row.Name)] != row.UID {
					return fmt.Errorf("the inventory has %+v", row)
				}
			}
			return errors.Join(err, check(instance), testbed.ConditionIs(instance, "Synced", "True"))
		})
	}
}

// shortName is "a-far" for "a-far-<hash>".
func shortName(name string) string {
	parts := strings.Split(name, "-")
	return strings.Join(parts[:min(2, len(parts))], "-")
}

// uids are those of children, by their short names.
type uids map[string]types.UID

// without leaves out the names that match one of the patterns.
func (u uids) without(patterns ...string) uids {
	left := maps.Clone(u)
	for _, pattern := range patterns {
		maps.DeleteFunc(left, func(name string, _ types.UID) bool { matches, _ := path.Match(pattern, name); return matches })
	}
	return left
}

// children are those of the consumer, on all planes.
func (s scene) children() uids {
	s.Helper()
	found := uids{}
	for user, resource := range map[testbed.User]schema.GroupVersionResource{s.consumer: configMaps, s.provider: configMaps, testbed.Host: secrets} {
		list, err := s.client(user, resource).List(s.Context(), metav1.ListOptions{LabelSelector: v1alpha1.LabelConsumerCluster + "=" + s.cluster})
		must(s.T, err)
		for _, child := range list.Items {
			found[shortName(child.GetName())] = child.GetUID()
		}
	}
	return found
}

func (s scene) awaitChildren(want uids) {
	s.Helper()
	eventually(s.T, "the children", func() error {
		if got := s.children(); !maps.Equal(got, want) {
			return fmt.Errorf("\ngot  %v\nwant %v", got, want)
		}
		return nil
	})
}

// inHome is the flag that leads kubectl to krop's own workspace.
func (s scene) inHome() string {
	s.Helper()
	config, err := bed.Config(testbed.Admin)
	must(s.T, err)
	return "--server=" + config.Host + ":krop"
}

// awaitOrphans waits until the administrator sees just these orphans of the provider, each as "name cause kept". It returns them by
// the short names of their objects.
func (s scene) awaitOrphans(want ...string) (found map[string]v1alpha1.Orphan) {
	s.Helper()
	config, err := bed.Config(testbed.Admin)
	must(s.T, err)
	config.Host += ":krop"
	provider, err := bed.Cluster(s.Context(), s.provider)
	must(s.T, err)
	eventually(s.T, "the orphans", func() error {
		list, err := dynamic.NewForConfigOrDie(config).Resource(orphans).List(s.Context(), metav1.ListOptions{})
		if err != nil {
			return err
		}
		var all v1alpha1.OrphanList
		must(s.T, runtime.DefaultUnstructuredConverter.FromUnstructured(list.UnstructuredContent(), &all))
		got := sets.New[string]()
		found = map[string]v1alpha1.Orphan{}
		for _, each := range all.Items {
			if each.Spec.Export.Cluster == provider {
				found[objectOf(each.Spec)] = each
				got.Insert(strings.TrimSpace(fmt.Sprintln(objectOf(each.Spec), each.Spec.Cause, each.Spec.Kept)))
			}
		}
		if !got.Equal(sets.New(want...)) {
			return fmt.Errorf("\ngot  %q\nwant %q", sets.List(got), want)
		}
		return nil
	})
	return found
}

func objectOf(spec v1alpha1.OrphanSpec) string {
	switch {
	case spec.Child != nil:
		return shortName(spec.Child.Name)
	case spec.Instance != nil:
		return spec.Instance.Name
	default:
		return spec.Blueprint
	}
}
