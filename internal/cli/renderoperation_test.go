package cli_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
)

// pinningFunction returns an object with an annotation that no run can set.
type pinningFunction struct {
	fnv1.UnimplementedFunctionRunnerServiceServer
}

func (pinningFunction) RunFunction(_ context.Context, request *fnv1.RunFunctionRequest) (*fnv1.RunFunctionResponse, error) {
	response := &fnv1.RunFunctionResponse{}
	return response, protojson.Unmarshal(fmt.Appendf(nil, `{"meta": {"tag": %q}, "desired": {"resources": {"pin": {"resource": {
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "note", "annotations": {"kro.run/graph-revision": "2"}}
	}}}}}`, request.GetMeta().GetTag()), response)
}

func TestRenderSaysThatARunDropsAnAnnotation(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	defer server.Stop()
	fnv1.RegisterFunctionRunnerServiceServer(server, pinningFunction{})
	go func() { _ = server.Serve(listener) }()
	t.Chdir(t.TempDir())
	const operation = `apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: pin}
spec:
  writes: [{apiVersion: v1, kind: ConfigMap, namespace: default}]
  steps: [{name: pin, function: f}]
`
	if err := os.WriteFile("operation.yaml", []byte(operation), 0o600); err != nil {
		t.Fatal(err)
	}
	said := run("render", "-f", "operation.yaml", "--function", "f="+listener.Addr().String())
	if !strings.Contains(said, `object "pin" is written without kro.run/graph-revision`) || !strings.Contains(said, "name: note") {
		t.Error(said)
	}
}
