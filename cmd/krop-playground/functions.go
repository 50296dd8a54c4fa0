package main

import (
	"context"
	"strings"

	"go.opendefense.cloud/krop/test/testbed"
)

// publicFunctions have fixed ports after those of the servers: the address of a Function is immutable, and a second start uses it again.
var publicFunctions = []testbed.FunctionProgram{testbed.GoTemplating, testbed.PatchAndTransform}

// functionPortOffset is the distance of the first function's port from the playground's first.
const functionPortOffset = testbed.PortCount + testbed.ShardPortCount

// addFunctions starts the public functions, and creates a Function for each in the provider's workspace. It returns their servers and names.
func addFunctions(ctx context.Context, bed *testbed.Bed, basePort int) (map[*testbed.Server]string, error) {
	started, wait := map[*testbed.Server]string{}, []string{"wait", "--for=condition=Ready", "--timeout=2m"}
	for i, program := range publicFunctions {
		function, err := bed.StartFunction(ctx, testbed.FunctionOptions{Program: program, Port: basePort + functionPortOffset + i})
		if err != nil {
			return nil, err
		}
		name := strings.TrimPrefix(string(program), "function-")
		if err := bed.Apply(ctx, testbed.Provider, function.Manifest(name)); err != nil {
			return nil, err
		}
		started[function.Server], wait = string(program), append(wait, "function/"+name)
	}
	_, err := bed.Kubectl(testbed.Provider).Run(ctx, wait...)
	return started, err
}
