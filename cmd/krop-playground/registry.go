package main

import (
	"context"
	"fmt"

	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/test/testbed"
)

// registryPortOffset is after the functions' ports. It is fixed, since Packages store the address.
const registryPortOffset = functionPortOffset + 2

// secondProvider has an empty workspace, in which to install packages.
const secondProvider testbed.User = "provider2"

const packageGuide = "docs/providers/ship-a-package.md"

const registryUsage = `A registry runs at %[1]s, which krop's --allowed-addresses include. To push a package:
    source %[2]s
    krop package push $REGISTRY/NAME -f FOLDER
A Package needs the certificate in $SSL_CERT_FILE as spec.ca, and a pullSecretRef to this Secret:
    kubectl create secret docker-registry registry --from-file="$DOCKER_CONFIG/config.json"
%[4]s installs one as %[3]s.
`

// addRegistry starts a registry, adds a second provider, and says how to use them.
func addRegistry(ctx context.Context, bed *testbed.Bed, basePort int) (*testbed.Server, error) {
	registry, err := bed.StartRegistry(ctx, testbed.RegistryOptions{Port: basePort + registryPortOffset})
	if err != nil {
		return nil, err
	}
	if err := bed.AddProvider(ctx, secondProvider); err != nil {
		return nil, err
	}
	if err := bed.ShowExports(ctx, secondProvider, testbed.Consumer); err != nil {
		return nil, err
	}
	fmt.Printf(registryUsage, registry.Address(), advice.ShellWord(registry.EnvFile()), secondProvider, packageGuide)
	return registry.Server, nil
}
