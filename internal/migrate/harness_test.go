package migrate

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	apisv1alpha1 "github.com/kcp-dev/sdk/apis/apis/v1alpha1"
	"github.com/kcp-dev/sdk/apis/apis/v1alpha2/permissionclaims"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/poll"
)

var (
	server *planetest.Server

	crates      = schema.GroupVersionResource{Group: "example.org", Version: "v1", Resource: "crates"}
	endpoints   = schema.GroupVersionResource{Group: exports.Group, Version: "v1alpha1", Resource: "apiexportendpointslices"}
	defineKinds sync.Once
)

func TestMain(m *testing.M) {
	os.Exit(planetest.Run(func(started *planetest.Server) int { server = started; return m.Run() }))
}

const (
	crateExport = "crates.example.org"
	openCRD     = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.%[2]s}
spec:
  group: %[2]s
  names: {plural: %[1]s, kind: %[4]s}
  scope: Cluster
  versions: [{name: %[3]s, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]`
	crateBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: crates}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Crate, scope: Cluster, spec: {text: string}}
  resources:
  - id: data
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: "${schema.metadata.name}-data"}}
status: {exportedAPI: crates.example.org}`
)

// scene has what krop-controller leaves: a blueprint, and the Crate "a" with its child. One kube-apiserver is all workspaces, with CRDs
// for kcp's kinds. So scenes can't run in parallel. It has no garbage collector: a deletion that orphans never ends.
type scene struct {
	*testing.T
	ctx   context.Context
	admin dynamic.Interface
	proxy *planetest.Workspaces
	m     *migration
}

func newScene(t *testing.T) *scene {
	s := &scene{T: t, ctx: context.WithoutCancel(t.Context()), admin: dynamic.NewForConfigOrDie(server.Admin), proxy: planetest.NewWorkspaces(t, server.Admin)}
	defineKinds.Do(s.define)
	s.answer(http.StatusForbidden, "/shards")
	s.add(exports, `{apiVersion: apis.kcp.io/v1alpha2, kind: APIExport, metadata: {name: %s, annotations: {kcp.io/cluster: provider}},
	  spec: {resources: [{storage: {crd: {}}}]}}`, crateExport)
	s.add(kcp.Bound(), "{apiVersion: apis.kcp.io/v1alpha2, kind: APIBinding, metadata: {name: crates, labels: {%s: %q}, annotations: {kcp.io/cluster: consumer}}}",
		apisv1alpha1.InternalAPIBindingExportLabelKey, permissionclaims.ToAPIBindingExportLabelValue("provider", crateExport))
	s.add(blueprints, crateBlueprint)
	s.addCrate("a")

	config := Config{
		SetupConfig: kcp.SetupConfig{REST: s.proxy.User(server.Admin)},
		File:        filepath.Join(t.TempDir(), "saved.json"), Patience: time.Minute, Out: io.Discard,
	}
	c := &clients{cluster: "provider", provider: dynamic.NewForConfigOrDie(config.REST)}
	var err error
	c.kcp, err = kcp.New(kcp.Config{REST: config.REST})
	s.must(err)
	c.planes, err = plane.New(plane.Config{Kcp: config.REST, Consumers: planetest.Consumers(s.proxy.URL)})
	s.must(err)
	s.m = &migration{runner: runner{Config: config, clients: c}, saved: &saved{Format: fileFormat, Workspace: c.cluster}}
	return s
}

func (s *scene) define() {
	definitions := s.of(apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions"))
	for name, resource := range map[string]schema.GroupVersionResource{
		"APIExport": exports, "APIExportEndpointSlice": endpoints, "APIBinding": kcp.Bound(), "ResourceGraphDefinition": blueprints, "Crate": crates,
	} {
		_, err := definitions.Create(s.ctx, s.parse(openCRD, resource.Resource, resource.Group, resource.Version, name), metav1.CreateOptions{})
		s.must(err)
		poll.Within(time.Minute).Succeeds(s.T, func() error {
			_, err := s.of(resource).List(s.ctx, metav1.ListOptions{})
			return err
		})
	}
}

// survey returns the API with its first instance.
func (s *scene) survey() (*api, *instance) {
	s.Helper()
	s.m.findings = findings{}
	s.must(s.m.survey(s.ctx))
	if len(s.m.saved.APIs) == 0 || len(s.m.saved.APIs[0].Instances) == 0 {
		s.Fatalf("no instance was found: %v", s.m.findings)
	}
	return s.m.saved.APIs[0], s.m.saved.APIs[0].Instances[0]
}

// answer lets the migration's requests fail whose path ends so. The provider may never list shards.
func (s *scene) answer(code int, suffix string) {
	s.proxy.Fail(func(w http.ResponseWriter, request *http.Request) bool {
		switch {
		case strings.HasSuffix(request.URL.Path, suffix):
			w.WriteHeader(code)
		case strings.HasSuffix(request.URL.Path, "/shards"):
			w.WriteHeader(http.StatusForbidden)
		default:
			return false
		}
		return true
	})
}

// hideOldKind makes a survey one that follows the deletion of krop-controller's blueprint kind.
func (s *scene) hideOldKind() { s.answer(http.StatusNotFound, blueprints.GroupResource().String()) }

func (s *scene) of(resource schema.GroupVersionResource) dynamic.ResourceInterface {
	if resource == configMaps || resource == leases {
		return s.admin.Resource(resource).Namespace(metav1.NamespaceDefault)
	}
	return s.admin.Resource(resource)
}

func (s *scene) parse(format string, args ...any) *unstructured.Unstructured {
	s.Helper()
	object := &unstructured.Unstructured{}
	s.must(yaml.Unmarshal(fmt.Appendf(nil, format, args...), object))
	return object
}

// add applies an object as krop-controller, until the test ends.
func (s *scene) add(resource schema.GroupVersionResource, format string, args ...any) *unstructured.Unstructured {
	s.Helper()
	object := s.parse(format, args...)
	object, err := s.of(resource).Apply(s.ctx, object.GetName(), object, metav1.ApplyOptions{FieldManager: oldManager})
	s.must(err)
	s.Cleanup(func() { s.erase(resource, object.GetName()) })
	return object
}

func (s *scene) addCrate(name string) {
	s.Helper()
	s.addChild(name+"-data", s.add(crates,
		"{apiVersion: example.org/v1, kind: Crate, metadata: {name: %s, finalizers: [%s], annotations: {kcp.io/cluster: consumer}}, spec: {text: one}}", name, oldFinalizer))
}

func (s *scene) addChild(name string, of metav1.Object) {
	s.Helper()
	s.add(configMaps, `{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, labels: {%s: consumer, %s: %q},
	  ownerReferences: [{apiVersion: example.org/v1, kind: Crate, uid: %[4]q, name: %s}]}}`,
		name, v1alpha1.LabelConsumerCluster, v1alpha1.LabelInstanceUID, of.GetUID(), of.GetName())
}

// get returns nil for an absent object.
func (s *scene) get(resource schema.GroupVersionResource, name string) *unstructured.Unstructured {
	s.Helper()
	live, err := s.of(resource).Get(s.ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	s.must(err)
	return live
}

func (s *scene) patch(resource schema.GroupVersionResource, name, format string, args ...any) {
	s.Helper()
	body, err := yaml.YAMLToJSON(fmt.Appendf(nil, format, args...))
	s.must(err)
	_, err = s.of(resource).Patch(s.ctx, name, types.MergePatchType, body, metav1.PatchOptions{})
	s.must(err)
}

func (s *scene) erase(resource schema.GroupVersionResource, name string) {
	s.Helper()
	// A guard refuses updates of a composite for up to a second after its removal. It never refuses a delete.
	if live := s.get(resource, name); live != nil && len(live.GetFinalizers()) > 0 {
		s.patch(resource, name, "metadata: {finalizers: null}")
	}
	s.must(remove(s.ctx, s.of(resource), name, metav1.DeleteOptions{}))
}

func (s *scene) says(got any, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			s.Errorf("%q is missing in: %v", part, got)
		}
	}
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
