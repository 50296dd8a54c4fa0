package testbed_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/emptypb"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestAFunctionKeepsItsAddressAndCountsCalls(t *testing.T) {
	for _, program := range []testbed.FunctionProgram{testbed.GoTemplating, testbed.PatchAndTransform} {
		function, err := testbed.StartFunction(t.Context(), testbed.FunctionOptions{Program: program, CountCalls: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = function.Close() })
		first := callFunction(t.Context(), function.Address())
		function.Kill()
		killed := callFunction(t.Context(), function.Address())
		if err := function.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		if again := callFunction(t.Context(), function.Address()); first != nil || killed == nil || again != nil {
			t.Errorf("%s: first %v, killed %v, started again %v", program, first, killed, again)
		}
		if calls, err := function.Calls(); calls != 2 {
			t.Errorf("%s has counted %d calls (%v)", program, calls, err)
		}
		module, err := testbed.FunctionModule(program)
		if _, missing := os.Stat(filepath.Join(module, "example")); err != nil || missing != nil {
			t.Errorf("the examples of %s: %v, %v", program, err, missing)
		}
	}
}

// callFunction sends an empty request.
func callFunction(ctx context.Context, address string) error {
	connection, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close() }()
	return connection.Invoke(ctx, "/apiextensions.fn.proto.v1.FunctionRunnerService/RunFunction", &emptypb.Empty{}, &emptypb.Empty{})
}
