package functions

import (
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestAnExceptionReachesTheProviderAndNotTheConsumer(t *testing.T) {
	provider, consumer, _ := scene(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		if method, _ := grpc.MethodFromServerStream(call); strings.HasSuffix(method, "/RunFunction") {
			return status.Error(codes.Unknown, "no module named jsn")
		}
		return status.Error(codes.Unimplemented, "")
	}))
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	provider.offer("scripts", `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata: {name: scripts}
spec: {address: "`+listener.Addr().String()+`", plaintext: true}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: scripts}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Script, spec: {text: string}}
  pipeline: {steps: [{name: render, function: scripts}]}
  resources: [{id: sheets, produced: {apiVersion: v1, kind: ConfigMap}}]
`, consumer)
	said := consumer.submit("Script", "first", "text: a")
	if contains(t, said, "gRPC error Unknown"); strings.Contains(said, "jsn") {
		t.Errorf("the consumer sees %s", said)
	}
	provider.await("events --for function/scripts", "no module named jsn")
}
