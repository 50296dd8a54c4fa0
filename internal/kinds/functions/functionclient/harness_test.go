package functionclient

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

type (
	request  = fnv1.RunFunctionRequest
	response = fnv1.RunFunctionResponse
	handler  func(context.Context, *request) (*response, error)
)

// server is a function on loopback that remembers its requests.
type server struct {
	fnv1.UnimplementedFunctionRunnerServiceServer
	handle  handler
	address string
	grpc    *grpc.Server

	mutex    sync.Mutex
	received []*request
}

func (s *server) RunFunction(ctx context.Context, in *request) (*response, error) {
	s.mutex.Lock()
	s.received = append(s.received, in)
	s.mutex.Unlock()
	return s.handle(ctx, in)
}

func (s *server) requests() []*request {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.received
}

func serve(t *testing.T, handle handler, options ...grpc.ServerOption) *server {
	s := &server{handle: handle, grpc: grpc.NewServer(options...)}
	fnv1.RegisterFunctionRunnerServiceServer(s.grpc, s)
	s.address = listen(t, s.grpc)
	return s
}

func listen(t *testing.T, s *grpc.Server) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	succeeds(t, err)
	go func() { _ = s.Serve(listener) }()
	t.Cleanup(s.Stop)
	return listener.Addr().String()
}

// answering gives the answers in turn, then the last one again. Each is YAML, and gets the request's tag unless it has one.
func answering(t *testing.T, answers ...string) handler {
	var mutex sync.Mutex
	var parsed []*response
	for _, answer := range answers {
		parsed = append(parsed, parse(t, &response{}, answer))
	}
	return func(_ context.Context, in *request) (*response, error) {
		mutex.Lock()
		defer mutex.Unlock()
		out := &response{Meta: &fnv1.ResponseMeta{Tag: in.GetMeta().GetTag()}}
		if proto.Merge(out, parsed[0]); len(parsed) > 1 {
			parsed = parsed[1:]
		}
		return out, nil
	}
}

func parse[M proto.Message](t testing.TB, into M, text string) M {
	t.Helper()
	data, err := yaml.YAMLToJSON([]byte(text))
	succeeds(t, err)
	succeeds(t, protojson.Unmarshal(data, into))
	return into
}

func object(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	parsed := &unstructured.Unstructured{}
	succeeds(t, yaml.Unmarshal([]byte(text), parsed))
	return parsed
}

// patient keeps a busy machine from causing timeouts.
var patient = budget.Limits{budget.FunctionSeconds: 120}

func connect(t *testing.T, endpoint Endpoint, limits budget.Limits) *Connection {
	t.Helper()
	connection, err := Connect(endpoint, limits)
	succeeds(t, err)
	t.Cleanup(connection.Close)
	return connection
}

func (s *server) connect(t *testing.T, limits budget.Limits) *Connection {
	return connect(t, Endpoint{Address: s.address, Plaintext: true}, limits)
}

// pipeline has one step for each server. The steps and their functions are named a, b and so on.
func pipeline(t *testing.T, servers ...*server) (*Runner, *engine.Call) {
	functions, call := Static{}, callOf(t)
	for i, s := range servers {
		name := string(rune('a' + i))
		functions[name] = s.connect(t, patient)
		call.Steps = append(call.Steps, engine.Step{Name: name, Function: name})
	}
	return &Runner{Functions: functions, Limits: patient}, call
}

func callOf(t *testing.T, functions ...string) *engine.Call {
	call := &engine.Call{
		Export: v1alpha1.ExportKey{Cluster: "provider"}, Consumer: "consumer", Hash: "hash",
		Instance: object(t, `{apiVersion: example.org/v1, kind: App, metadata: {name: shop}, spec: {replicas: 3}, status: {url: x}}`),
	}
	for _, name := range functions {
		call.Steps = append(call.Steps, engine.Step{Name: name, Function: name})
	}
	return call
}

func mustRun(t *testing.T, runner *Runner, call *engine.Call) *engine.Answer {
	t.Helper()
	answer, err := runner.Run(t.Context(), call)
	succeeds(t, err)
	return answer
}

// answerOf runs one step for each answer.
func answerOf(t *testing.T, answers ...string) *engine.Answer {
	t.Helper()
	var servers []*server
	for _, answer := range answers {
		servers = append(servers, serve(t, answering(t, answer)))
	}
	runner, call := pipeline(t, servers...)
	return mustRun(t, runner, call)
}

// fails runs the call, and wants an error of a type whose message has all parts.
func fails[E error](t *testing.T, runner *Runner, call *engine.Call, parts ...string) {
	t.Helper()
	_ = failure[E](t, runner, call, parts...)
}

// failure is like fails, and returns the error.
func failure[E error](t *testing.T, runner *Runner, call *engine.Call, parts ...string) E {
	t.Helper()
	answer, err := runner.Run(t.Context(), call)
	typed, ok := errors.AsType[E](err)
	if !ok || answer != nil {
		t.Fatalf("got %v and %T: %v, want %T", answer, err, err, typed)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q is missing in: %v", part, err)
		}
	}
	if strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("the consumer learns an address: %v", err)
	}
	return typed
}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func succeeds(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
