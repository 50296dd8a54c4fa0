package moves

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

const oldHost, newHost = "old", "new"

// scene is the move of one instance. A survey only gets objects by name, so each host is a map of them.
type scene struct {
	*testing.T
	*attempt
	old, next *cluster
}

type cluster struct {
	*testing.T
	connection *plane.HostConnection
	// problem is why there is no connection.
	problem error
	// answers has an object or a *apierrors.StatusError for each name.
	answers sync.Map
}

func newScene(t *testing.T) *scene {
	s := &scene{T: t, old: &cluster{T: t}, next: &cluster{T: t}}
	unused := serve(t, http.NotFoundHandler())
	planes, err := plane.New(plane.Config{Kcp: unused, Consumers: struct{ plane.Consumers }{}})
	must(t, err)
	for _, host := range []*cluster{s.old, s.next} {
		host.add("Namespace", "kube-system", "uid: cluster", "")
		host.connection, err = planes.ConnectHost(serve(t, host), v1alpha1.HostSpec{Identity: "cluster"})
		must(t, err)
		t.Cleanup(host.connection.Close)
	}
	s.attempt = &attempt{
		Mover:   &Mover{Catalog: &registry.Catalog{}, Planes: planes.WithHosts(s)},
		Choice:  registry.Choice{Program: &engine.Program{Hosts: []string{oldHost, newHost}}},
		request: wire.MoveRequest{UID: "instance", DataRestored: true},
		key:     v1alpha1.InstanceKey{Export: v1alpha1.ExportKey{Cluster: "provider", Name: "stores"}, Cluster: "consumer", Name: "a"},
		stored:  v1alpha1.Composition{Host: oldHost}, to: newHost, instance: &unstructured.Unstructured{},
	}
	return s
}

func serve(t *testing.T, handler http.Handler) *rest.Config {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return &rest.Config{Host: server.URL, QPS: -1}
}

func (s *scene) Connection(_ context.Context, key v1alpha1.HostKey) (*plane.HostConnection, error) {
	switch host := map[string]*cluster{oldHost: s.old, newHost: s.next}[key.Name]; {
	case host == nil:
		return nil, &plane.HostError{Host: key, Cause: plane.ErrNoSuchHost}
	case host.problem != nil:
		return nil, &plane.HostError{Host: key, Cause: host.problem}
	default:
		return host.connection, nil
	}
}

func (s *scene) Await(context.Context, v1alpha1.HostKey) *plane.HostConnection { return nil }

func (c *cluster) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if request.Method != http.MethodGet && !request.URL.Query().Has("dryRun") {
		c.Errorf("the check of a move has sent %s %s", request.Method, request.URL)
	}
	name := path.Base(request.URL.Path)
	answer, _ := c.answers.LoadOrStore(name, apierrors.NewNotFound(schema.GroupResource{}, name))
	w.Header().Set("Content-Type", "application/json")
	if failure, failed := answer.(*apierrors.StatusError); failed {
		status := failure.Status()
		status.APIVersion, status.Kind = "v1", "Status"
		w.WriteHeader(int(status.Code))
		answer = status
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func (c *cluster) add(of, name, metadata, content string) {
	c.Helper()
	object := &unstructured.Unstructured{}
	must(c.T, yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: v1, kind: %s, metadata: {namespace: default, name: %s, %s}, %s}", of, name, metadata, content), object))
	c.answers.Store(name, object)
}

func (c *cluster) forbid(name string) {
	c.answers.Store(name, apierrors.NewForbidden(schema.GroupResource{}, name, errors.New("no right")))
}

// child gives the instance one on the old host. The results are valid until the next call.
func (s *scene) child(of, name string, data v1alpha1.DataMark, content string) (*v1alpha1.ComposedResource, *engine.Node) {
	row := v1alpha1.ComposedResource{
		ID: name, Target: v1alpha1.TargetHost, APIVersion: "v1", Kind: of, Resource: strings.ToLower(of) + "s",
		Namespace: "default", Name: name, UID: types.UID(name), HoldsData: data,
	}
	s.old.add(of, name, fmt.Sprintf("uid: %s, annotations: {%s: %q}", name, v1alpha1.AnnotationHoldsData, data), content)
	s.stored.Resources = append(s.stored.Resources, row)
	s.Program.Nodes = append(s.Program.Nodes, engine.Node{ID: v1alpha1.NodeID(name), Target: row.Target, GVR: row.GVR()})
	last := len(s.stored.Resources) - 1
	return &s.stored.Resources[last], &s.Program.Nodes[last]
}

// plans checks the steps, which it describes as "NAME ARRIVAL [stays]". It returns the inventory for the new host.
func (s *scene) plans(want ...string) v1alpha1.Composition {
	s.Helper()
	next, steps, err := s.survey(s.Context())
	must(s.T, err)
	var got []string
	for _, step := range steps {
		text := path.Base(step.Object) + " " + string(step.Arrival)
		if step.Stays {
			text += " stays"
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		s.Fatalf("got %q, want %q", got, want)
	}
	return next
}

// rejects needs the move to end before it is stored, and before its dry run unless the scene has a blueprint.
func (s *scene) rejects(why string) {
	s.Helper()
	defer func() {
		if failure := recover(); failure != nil {
			s.Fatalf("want a rejection with %q, but the move goes on: %v", why, failure)
		}
	}()
	if _, err := s.begin(s.Context()); !apierrors.IsBadRequest(err) || !strings.Contains(err.Error(), why) {
		s.Fatalf("got %v, want a rejection with %q", err, why)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
