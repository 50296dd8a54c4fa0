package upgrade

import (
	"context"
	"net"
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/structpb"
)

// constantFunction is a composition function that always wants the same object.
type constantFunction struct {
	fnv1.UnimplementedFunctionRunnerServiceServer
	object *structpb.Struct
}

func (f constantFunction) RunFunction(_ context.Context, request *fnv1.RunFunctionRequest) (*fnv1.RunFunctionResponse, error) {
	return &fnv1.RunFunctionResponse{
		Meta:    &fnv1.ResponseMeta{Tag: request.GetMeta().GetTag()},
		Desired: &fnv1.State{Resources: map[string]*fnv1.Resource{"object": {Resource: f.object}}},
	}, nil
}

// startFunction takes the object as JSON, and returns the function's address.
func startFunction(t *testing.T, object string) string {
	t.Helper()
	function := constantFunction{object: &structpb.Struct{}}
	must(t, function.object.UnmarshalJSON([]byte(object)))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer()
	fnv1.RegisterFunctionRunnerServiceServer(server, function)
	go func() { _ = server.Serve(listener) }() // until Stop
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}
