package main

import (
	"context"
	"os"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const pullSecret = "registry"

var packageResource = v1alpha1.GroupVersion.WithResource("packages")

// packageSet is a registry with the packages.
type packageSet struct {
	*testbed.Registry
	ca []byte
}

func (s *packageSet) source(name string) string { return s.Address() + "/bench/" + name }

func (s *packageSet) client() (*artifact.Client, error) {
	return artifact.NewClient(artifact.Options{CA: s.ca, Keychain: artifact.Password(testbed.RegistryUser, s.Password)})
}

// startRegistry starts an empty one.
func (b *bench) startRegistry(ctx context.Context) (*packageSet, error) {
	registry, err := b.bed.StartRegistry(ctx, testbed.RegistryOptions{})
	if err != nil {
		return nil, err
	}
	s := &packageSet{Registry: registry}
	s.ca, err = os.ReadFile(registry.CAFile)
	return s, err
}

// givePullSecret creates the Secret with the registry's credentials in a provider's workspace.
func (b *bench) givePullSecret(ctx context.Context, s *packageSet, provider testbed.User) error {
	_, err := b.bed.Kubectl(provider).Run(ctx, "create", "secret", "docker-registry", pullSecret, "--from-file="+s.DockerConfigDir()+"/config.json")
	return err
}

func packageObject(name, source string, ca []byte) *unstructured.Unstructured {
	return ownObject("Package", name, map[string]any{
		"source": source, "version": "^1.0", "ca": string(ca), "pullSecretRef": map[string]any{"namespace": namespace, "name": pullSecret},
	})
}

// ownObject is of one of krop's own kinds, which have no namespace.
func ownObject(kind, name string, spec map[string]any) *unstructured.Unstructured {
	own := object(v1alpha1.GroupVersion.String(), kind, name, "spec", spec)
	own.SetNamespace("")
	return own
}
