package functionimage

import (
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

var (
	server *planetest.Server
	image  = "registry.example.org/templating@sha256:" + strings.Repeat("a", 64)
)

func TestMain(m *testing.M) {
	os.Exit(planetest.Run(func(started *planetest.Server) int {
		server = started
		return m.Run()
	}))
}

// scene is the administrator's host with a namespace that only takes restricted pods. No controller runs there.
type scene struct {
	*Runner
	t     *testing.T
	admin kubernetes.Interface
	f     *v1alpha1.Function
	name  string
}

func newScene(t *testing.T) *scene {
	t.Parallel()
	planes, err := plane.New(plane.Config{Kcp: server.Admin, Host: server.Admin, Consumers: planetest.Consumers(server.Admin.Host)})
	must(t, err)
	admin := kubernetes.NewForConfigOrDie(server.Admin)
	namespace, err := admin.CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
		GenerateName: "functions-", Labels: map[string]string{"pod-security.kubernetes.io/enforce": "restricted"},
	}}, metav1.CreateOptions{})
	must(t, err)
	f := functionOf("provider1", "templating-0.13")
	return &scene{Runner: &Runner{Planes: planes, Namespace: namespace.Name}, t: t, admin: admin, f: f, name: nameOf(f)}
}

func functionOf(provider, name string) *v1alpha1.Function {
	return &v1alpha1.Function{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: "first", Annotations: map[string]string{v1alpha1.AnnotationCluster: provider}},
		Spec:       v1alpha1.FunctionSpec{Image: image},
	}
}

// deploy writes the objects. No pod becomes ready.
func (s *scene) deploy() {
	s.t.Helper()
	fails(s.t, s.Ensure(s.t.Context(), s.f), v1alpha1.ReasonPodsNotReady, "has no ready pod")
}

func (s *scene) site() *site {
	at, err := s.siteOf(s.t.Context(), s.f)
	must(s.t, err)
	return at
}

// versions has the resourceVersion of each object that exists, by its kind.
func (s *scene) versions() map[string]string {
	found := map[string]string{}
	for _, of := range []kind{secrets, networkPolicies, services, deployments} {
		if live, err := s.site().host.Get(s.t.Context(), s.site().locate(of)); !plane.IsGone(err) {
			must(s.t, err)
			found[of.name] = live.GetResourceVersion()
		}
	}
	return found
}

func get[T any](s *scene, of kind) *T {
	s.t.Helper()
	typed, err := as[T](s.site().read(s.t.Context(), of))
	must(s.t, err)
	return typed
}

func fails(t *testing.T, err error, reason, message string) {
	t.Helper()
	if problem := functionclient.ProblemOf(err); problem == nil || problem.Reason != reason || !strings.Contains(problem.Message, message) {
		t.Fatalf("want %s with %q, got %#v", reason, message, problem)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
