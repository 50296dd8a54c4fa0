package packages

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	ociregistry "github.com/google/go-containerregistry/pkg/registry"
	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/authentication/user"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
	"go.opendefense.cloud/krop/test/poll"
)

const provider logicalcluster.Name = "provider"

var contentResource = v1alpha1.GroupVersion.WithResource(v1alpha1.PackageContents).GroupResource()

// setup has the kind on a real etcd, and a registry on loopback. It stands in for kcp and for the admission of the other kinds, to force
// their rejections. No controller runs unless a test starts it: pass does its work.
type setup struct {
	plane.Plane
	*testing.T
	ctx        context.Context
	rest       rest.StandardStorage
	controller *Controller
	host, ca   string
	// folder is where packages are pushed, and where new Packages look for them.
	folder string
	// hidden is the end of the paths that the registry doesn't have.
	hidden  atomic.Pointer[string]
	hasCRDs bool

	down, ending, left atomic.Bool
	// reject may fail the write of an object. instances are by blueprint, and denied has "user verb resource".
	reject    func(object *unstructured.Unstructured) error
	instances map[string]int
	denied    []string
	secret    *unstructured.Unstructured
	// writes has "user name" for each object that was stored.
	writes   []string
	warnings string
	// fullPreviews counts the dry runs that would look at all instances.
	fullPreviews atomic.Int32
	// stalled makes the registry answer no request.
	stalled atomic.Bool
	// assumed has "name is-callable" for each Function that a dry run has assumed.
	assumed []string
}

func start(t *testing.T) *setup {
	t.Parallel()
	return startAlone(t)
}

func startAlone(t *testing.T) *setup {
	s := &setup{T: t, folder: "team", instances: map[string]int{}, reject: func(*unstructured.Unstructured) error { return nil }}
	s.as("alice")
	images := ociregistry.New(ociregistry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, password, _ := r.BasicAuth()
		switch {
		case s.stalled.Load():
			<-r.Context().Done()
		case s.down.Load():
			w.WriteHeader(http.StatusNotImplemented) // no client tries that again
		case s.hidden.Load() != nil && strings.HasSuffix(r.URL.Path, *s.hidden.Load()):
			w.WriteHeader(http.StatusNotFound)
		case s.secret != nil && name+":"+password != "reader:word":
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		default:
			images.ServeHTTP(w, r)
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	s.host, s.ca = server.Listener.Addr().String(), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	s.open()
	return s
}

func (s *setup) as(name string) {
	ctx := genericapirequest.WithNamespace(etcd.WithCluster(s.Context(), provider), "")
	s.ctx = registry.WithAuthor(warning.WithWarningRecorder(ctx, s), &user.DefaultInfo{Name: name})
}

func (s *setup) open() {
	server, err := etcd.Start(s.Context(), etcd.EmbeddedConfig{DataDir: s.TempDir(), UnsafeNoFsync: true})
	s.must(err)
	s.Cleanup(server.Stop)
	backend, err := etcd.Connect(s.Context(), etcd.BackendConfig{Client: server.Client()})
	s.must(err)
	s.Cleanup(backend.Close)
	open := func(manifest string) (*kind.Store, *registry.Records) {
		definition, err := manifests.Definition(manifest)
		s.must(err)
		of, err := kind.New(definition)
		s.must(err)
		allowed := append([]string{v1alpha1.AnnotationForceDelete, v1alpha1.AnnotationAllowDataLoss, v1alpha1.AnnotationAdopt}, requests...)
		store, err := kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: "home", Allowed: allowed})
		s.must(err)
		s.Cleanup(store.Destroy)
		s.must(store.WaitReady(s.Context()))
		return store, registry.NewRecords(v1alpha1.ExportKey{Cluster: "home"}, store, &registry.Locks{})
	}
	installable := map[string]Installable{}
	for _, manifest := range []string{manifests.FunctionCRD, manifests.BlueprintCRD, manifests.OperationCRD} {
		store, records := open(manifest)
		installable[store.Kind.GVK().Kind] = Installable{Kind: store.Kind, Storage: &admitting{store.Main, s}, Records: records}
	}
	allowed, err := dialer.Parse([]string{s.host})
	s.must(err)
	store, _ := open(manifests.PackageCRD)
	_, revisions := open(manifests.RevisionCRD)
	s.controller = New(Config{
		Runtime: &kinds.Runtime{Providers: s, GracePeriod: time.Hour}, Store: store, Revisions: revisions,
		Contents: backend.Blobs("home", contentResource), Installable: installable, Planes: s, Allowed: allowed,
		Instances: func(_ context.Context, export v1alpha1.ExportKey) (int, error) { return s.instances[export.Name], nil },
		OwnUser: func(context.Context, logicalcluster.Name, v1alpha1.Target, v1alpha1.HostKey) (string, error) {
			return "krop's", nil
		},
		AssumeFunction: func(ctx context.Context, key v1alpha1.FunctionKey, spec *v1alpha1.FunctionSpec) context.Context {
			s.assumed = append(s.assumed, fmt.Sprint(key.Name, " ", spec != nil))
			return ctx
		},
		Discover: func(context.Context, logicalcluster.Name) (Discovery, error) { return s, nil },
	})
	s.rest = s.controller.REST()
}

// notReady is an annotation with the reason why admitting leaves an object not ready.
const notReady = "not-ready"

// admitting makes each object ready that the test doesn't reject.
type admitting struct {
	*genericregistry.Store
	s *setup
}

func (a *admitting) mutation(dryRun []string) *registry.Mutation {
	return &registry.Mutation{Store: a.Store, Mutate: func(ctx context.Context, object, _ *unstructured.Unstructured) error {
		if err := a.s.reject(object); err != nil {
			return err
		}
		consent.Take(object, nil)
		if len(dryRun) > 0 && !registry.OnlyChecks(ctx) {
			a.s.fullPreviews.Add(1)
		}
		if len(dryRun) == 0 {
			a.s.writes = append(a.s.writes, registry.AuthorFrom(ctx).GetName()+" "+object.GetName())
		}
		status := map[string]any{"observedGeneration": object.GetGeneration(), "conditions": []any{map[string]any{"type": "Ready", "status": "True"}}}
		if object.GetKind() == kindBlueprint {
			typed, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
			if err != nil {
				return err
			}
			status["exportedAPI"], status["observedSpecHash"] = object.GetName(), engine.SpecHash(typed.Spec)
		}
		if reason := object.GetAnnotations()[notReady]; reason != "" {
			delete(status, "observedSpecHash")
			status["conditions"] = []any{map[string]any{"type": "Ready", "status": "False", "reason": reason}}
		}
		object.Object["status"] = status
		return nil
	}}
}

func (a *admitting) Create(ctx context.Context, object runtime.Object, validate rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	return a.mutation(options.DryRun).Create(ctx, registry.AsObject(object), validate, options)
}

func (a *admitting) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, onCreate rest.ValidateObjectFunc, onUpdate rest.ValidateObjectUpdateFunc, force bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	answer, created, err := a.mutation(options.DryRun).Update(ctx, name, info, onCreate, onUpdate, force, options)
	if err == nil && registry.AsksForChanges(ctx) {
		err = unstructured.SetNestedField(registry.AsObject(answer).Object, int64(a.s.instances[name]), "status", v1alpha1.FieldChanges, "instances")
	}
	return answer, created, err
}

func (s *setup) AddWarning(_, text string) { s.warnings += text + "\n" }

func (s *setup) IsEnding(context.Context, logicalcluster.Name) bool { return s.ending.Load() }
func (s *setup) HasLeft(context.Context, logicalcluster.Name) bool  { return s.left.Load() }

func (s *setup) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return s, nil
}

func (s *setup) Get(context.Context, plane.Object) (*unstructured.Unstructured, error) {
	return s.secret, nil
}

func (s *setup) Resource(_ context.Context, gvk schema.GroupVersionKind) (_ schema.GroupVersionResource, namespaced bool, err error) {
	if !s.hasCRDs {
		err = &plane.UnknownKindError{GVK: gvk}
	}
	return schema.GroupVersionResource{}, false, err
}

func (s *setup) DeniedTo(_ context.Context, who user.Info, _ v1alpha1.ExportKey, rights []plane.Right) ([]plane.Right, error) {
	return slices.DeleteFunc(slices.Clone(rights), func(right plane.Right) bool {
		return !slices.Contains(s.denied, who.GetName()+" "+right.Verbs[0]+" "+right.Resource)
	}), nil
}

func object(kind, name, spec string) *unstructured.Unstructured {
	parsed := &unstructured.Unstructured{}
	if err := yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s}, spec: {%s}}", v1alpha1.GroupVersion, kind, name, spec), parsed); err != nil {
		panic(err)
	}
	return parsed
}

// blueprint defines the kind of its name, with a capital. more is added to its spec.
func blueprint(name, size string, more ...string) *unstructured.Unstructured {
	schema := fmt.Sprintf("schema: {apiVersion: v1, kind: %s, spec: {size: integer | default=%s}}", strings.ToUpper(name[:1])+name[1:], size)
	return object(kindBlueprint, name, strings.Join(append(more, schema), ", "))
}

func nesting(kind string) string {
	return "resources: [{id: part, template: {apiVersion: kro.run/v1, kind: " + kind + "}}]"
}

func calling(function string) string {
	return "pipeline: {steps: [{name: a, function: " + function + "}]}"
}

func function(name, port string) *unstructured.Unstructured {
	return object(kindFunction, name, `plaintext: true, address: "localhost:`+port+`"`)
}

// push takes a header such as "db 1.0.0 base ^1", and returns the digest.
func (s *setup) push(header string, objects ...*unstructured.Unstructured) string {
	s.Helper()
	words := strings.Fields(header)
	h := artifact.Header{Name: words[0], Version: words[1]}
	for pair := range slices.Chunk(words[2:], 2) {
		h.DependsOn = append(h.DependsOn, artifact.Requirement{Name: pair[0], Version: pair[1]})
	}
	built, err := artifact.Build(h, objects)
	s.must(err)
	client, err := artifact.NewClient(artifact.Options{CA: []byte(s.ca), Dial: s.controller.Allowed.For(provider).DialContext})
	s.must(err)
	defer client.Close()
	s.must(client.Push(s.Context(), s.host+"/"+s.folder+"/"+h.Name, &artifact.Graph{Packages: []*artifact.Package{built}}, artifact.PushOptions{Force: true}))
	return built.Digest
}

type edit = func(*unstructured.Unstructured)

func annotate(key, value string) edit {
	return func(o *unstructured.Unstructured) { v1alpha1.Annotate(o, key, value) }
}

func set(field string, value any) edit {
	return func(o *unstructured.Unstructured) { specOf(o)[field] = value }
}

// write creates or edits an object as a user does.
func (s *setup) write(storage rest.StandardStorage, initial *unstructured.Unstructured, dryRun []string, edits ...edit) (*unstructured.Unstructured, error) {
	s.warnings = ""
	edited := func(o runtime.Object) runtime.Object {
		o = o.DeepCopyObject()
		for _, edit := range edits {
			edit(registry.AsObject(o))
		}
		return o
	}
	info := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) { return edited(old), nil })
	answer, _, err := storage.Update(s.ctx, initial.GetName(), info, nil, nil, false, &metav1.UpdateOptions{DryRun: dryRun})
	if apierrors.IsNotFound(err) {
		answer, err = storage.Create(s.ctx, edited(initial), nil, &metav1.CreateOptions{DryRun: dryRun})
	}
	return registry.AsObject(answer), err
}

func (s *setup) manifest(name string) *unstructured.Unstructured {
	return object("Package", name, fmt.Sprintf("source: %q, ca: %q", s.host+"/"+s.folder+"/"+name, s.ca))
}

func (s *setup) edit(name string, edits ...edit) error {
	_, err := s.write(s.rest, s.manifest(name), nil, edits...)
	return err
}

func (s *setup) apply(name, version string, edits ...edit) error {
	return s.edit(name, append(edits, set("version", version))...)
}

func (s *setup) install(name, version string, edits ...edit) {
	s.Helper()
	s.must(s.apply(name, version, edits...))
	s.pass()
}

func (s *setup) editBlueprint(name string, edits ...edit) {
	s.Helper()
	_, err := s.write(s.controller.Installable[kindBlueprint].Storage, blueprint(name, "0"), nil, edits...)
	s.must(err)
}

func (s *setup) remove(name string, options metav1.DeleteOptions) {
	s.Helper()
	s.warnings = ""
	_, _, err := s.rest.Delete(s.ctx, name, nil, &options)
	s.must(err)
	s.pass()
}

// pass is one of the controller. It returns the Packages that are idle afterwards.
func (s *setup) pass() sets.Set[string] {
	next := s.newPass()
	if err := next.run(s.Context()); err != nil {
		s.T.Log(err)
	}
	return next.idle
}

func (s *setup) newPass() *pass {
	stored, err := s.controller.packagesIn(s.Context(), provider)
	s.must(err)
	next := &pass{Controller: s.controller, workspace: workspaceOf(stored), cluster: provider, idle: sets.New[string]()}
	if s.ending.Load() || s.left.Load() {
		next.provider = kinds.Provider{LostAt: new(metav1.Now()), Ending: s.ending.Load(), Overdue: s.controller.GracePeriod < 0}
	}
	return next
}

func (s *setup) run() {
	var running sync.WaitGroup
	running.Go(func() { _ = s.controller.Run(s.Context()) })
	s.Cleanup(running.Wait)
}

func (s *setup) stored(name string) *v1alpha1.Package {
	s.Helper()
	stored, err := s.controller.objects.Records.Get(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: name})
	if apierrors.IsNotFound(err) {
		return nil
	}
	s.must(err)
	p, err := v1alpha1.Decode[v1alpha1.Package](stored)
	s.must(err)
	return p
}

func (s *setup) live(kind, name string) *unstructured.Unstructured {
	stored, _ := s.controller.Installable[kind].Records.Get(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: name})
	return stored
}

// objects lists the names of all installable objects, and after each blueprint's its default size.
func (s *setup) objects() string {
	var all []string
	for _, of := range s.controller.Installable {
		stored, err := of.Records.ListIn(s.ctx, provider)
		s.must(err)
		for _, each := range stored {
			all = append(all, each.GetName()+strings.TrimPrefix(textAt(specOf(&each), "schema", "spec", "size"), "integer | default"))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (s *setup) has(objects string) {
	s.Helper()
	if got := s.objects(); got != objects {
		s.Fatalf("the workspace has %q, want %q", got, objects)
	}
}

// says checks the status of a Package.
func (s *setup) says(name, reason string, parts ...string) {
	s.Helper()
	p := s.stored(name)
	if ready := readyOf(p); ready.Reason != reason || ready.ObservedGeneration != p.Generation {
		s.Fatalf("generation %d has %+v, want %s", p.Generation, ready, reason)
	}
	s.contains(fmt.Sprintln(readyOf(p).Message, p.Status.Objects), parts...)
}

func (s *setup) is(name string, state kinds.State) {
	s.Helper()
	if conditions := s.stored(name).Status.Conditions; !meta.IsStatusConditionTrue(conditions, string(state)) {
		s.Fatalf("got %v, want %s", conditions, state)
	}
}

func (s *setup) await(what string, is func() bool) {
	s.Helper()
	poll.Within(time.Minute).Holds(s.T, what, is)
}

func (s *setup) contains(text string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.Fatalf("%q is missing in: %s", part, text)
		}
	}
}

func (s *setup) rejects(err error, is func(error) bool, parts ...string) {
	s.Helper()
	if !is(err) {
		s.Fatalf("got %v, want a rejection with %q", err, parts)
	}
	s.contains(err.Error(), parts...)
}

func (s *setup) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *setup) OnHost(v1alpha1.HostKey) plane.Planes { return s }
