package testbed

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"

	"go.opendefense.cloud/krop/test/testbed/process"
)

const (
	// ManagedCRDs is the file in bin/ with the kinds of the Crossplane provider.
	ManagedCRDs = operatorCRDs + "/sql.example.com.yaml"

	externalState = "external"
)

// ExternalFile is the path of the JSON file that stands for an external object of the Crossplane provider, while that exists.
func (b *Bed) ExternalFile(kind, externalName string) string {
	return filepath.Join(b.layout.data(externalState), kind, url.PathEscape(externalName)+".json")
}

func (b *Bed) operatorsProcess() process.Spec {
	return process.Spec{Name: operatorsBinary, Args: []string{
		"--external-state=" + b.layout.data(externalState),
		fmt.Sprintf("--only-provider=%t", !b.options.Operators),
	}}
}

// startManagedResources starts the Crossplane provider without the other operators. Nothing has to wait for it: it has no webhook.
func (b *Bed) startManagedResources(ctx context.Context) error {
	if !b.options.ManagedResources {
		return nil
	}
	if err := b.installKinds(ctx, b.options.binary(ManagedCRDs)); err != nil {
		return err
	}
	return b.startHostClient(ctx, b.operatorsProcess(), b.Host.Ready)
}

// installKinds installs CRDs that include the provider's, and gives krop its rights on those.
func (b *Bed) installKinds(ctx context.Context, crds string) error {
	rights, err := setup.ReadFile("setup/managed.yaml")
	if err != nil {
		return fmt.Errorf("read krop's rights on managed resources: %w", err)
	}
	host := b.Kubectl(Host)
	if _, err := host.Apply(ctx, string(rights), "--server-side", "-f", crds); err != nil {
		return err
	}
	_, err = host.Run(ctx, "wait", "--for=condition=Established", "--timeout="+readyTimeout.String(), "-f", crds)
	return err
}
