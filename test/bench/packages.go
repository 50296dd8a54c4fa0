package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"go.opendefense.cloud/krop/internal/clients/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	dependencies = 20
	// pulls is how many packages the baseline pulls at one time, as many as krop does.
	pulls = 16
	// rootPackage depends on all others, which are numbered from 1.
	rootPackage = 0
	// highestVersion is what the ranges choose.
	highestVersion = "1.1.0"
	pullSecret     = "registry"
)

var packageResource = v1alpha1.GroupVersion.WithResource("packages")

// packages has servers of its own, so that no other blueprint is in the provider's way.
func packages(ctx context.Context, much size) (results []result, err error) {
	ended := withServers(ctx, much, func(b *bench) {
		var s *packageSet
		if s, err = b.publishPackages(ctx); err == nil {
			results, err = b.resolves(ctx, s, much)
		}
	})
	return results, errors.Join(err, ended)
}

// resolves compares krop's resolver, and the whole request around it, to a client that pulls the same packages. That client knows their
// names and versions beforehand. Each operation opens its own connection, and keeps nothing for the next. The request also checks each
// blueprint, which takes longer than the pulls, so its baseline does that too.
func (b *bench) resolves(ctx context.Context, s *packageSet, much size) ([]result, error) {
	dry := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
	object := packageObject("parts", s.repository(rootPackage), s.ca)
	samples, err := b.repeat(max(turns, much.operations/dependencies), // each is the work of that many
		operation{what: "krop's resolver", do: func(int) error { return s.resolve(ctx) }},
		operation{what: "client that pulls them", do: func(int) error { return s.pullAll(ctx) }},
		operation{what: "dry run of the Package", do: func(int) error {
			_, err := b.provider.Resource(packageResource).Create(ctx, object, dry)
			return err
		}},
		operation{what: "that client, which also reads the Secret and dry-runs the blueprints", do: func(int) error {
			_, read := b.provider.Resource(configMaps.GroupVersion().WithResource("secrets")).Namespace(namespace).Get(ctx, pullSecret, metav1.GetOptions{})
			pulled := s.pullAll(ctx)
			_, tried := together(0, dependencies+1, pulls, func(number int) error {
				_, err := b.provider.Resource(v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions")).Create(ctx, s.blueprints[number], dry)
				return err
			})
			return errors.Join(read, pulled, tried)
		}})
	if err != nil {
		return nil, err
	}
	report(fmt.Sprintf("A package with %d dependencies", dependencies), samples...)
	return []result{samples[0].against(samples[1], "packages", 1.5, p50), samples[2].against(samples[3], "packages-request", 1.5, p50)}, nil
}

// packageSet is a registry with the packages.
type packageSet struct {
	*testbed.Registry
	ca []byte
	// blueprints has the one of each package.
	blueprints [dependencies + 1]*unstructured.Unstructured
}

func packageName(number int) string { return fmt.Sprintf("part%d", number) }

func (s *packageSet) repository(number int) string { return s.source(packageName(number)) }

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

// publishPackages pushes two versions of each package, and gives the provider the credentials.
func (b *bench) publishPackages(ctx context.Context) (*packageSet, error) {
	s, err := b.startRegistry(ctx)
	if err != nil {
		return nil, err
	}
	client, err := s.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	_, err = together(0, dependencies+1, pulls, func(number int) error {
		return errors.Join(s.push(ctx, client, number, "1.0.0"), s.push(ctx, client, number, highestVersion))
	})
	if err == nil {
		err = b.givePullSecret(ctx, s, testbed.Provider)
	}
	return s, err
}

// push makes a package of one blueprint with five resources.
func (s *packageSet) push(ctx context.Context, client *artifact.Client, number int, version string) error {
	header := artifact.Header{Name: packageName(number), Version: version}
	for other := 1; number == rootPackage && other <= dependencies; other++ {
		header.DependsOn = append(header.DependsOn, artifact.Requirement{Name: packageName(other), Version: "^1.0"})
	}
	blueprint := &unstructured.Unstructured{}
	text := strings.NewReplacer("pieces", header.Name+"s", "Piece", fmt.Sprintf("Part%d", number)).Replace(piecesBlueprint())
	if err := yaml.Unmarshal([]byte(text), &blueprint.Object); err != nil {
		return err
	}
	s.blueprints[number] = blueprint
	built, err := artifact.Build(header, []*unstructured.Unstructured{blueprint})
	if err != nil {
		return err
	}
	return client.Push(ctx, s.repository(number), &artifact.Graph{Packages: []*artifact.Package{built}}, artifact.PushOptions{})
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

func (s *packageSet) resolve(ctx context.Context) error {
	client, err := s.client()
	if err != nil {
		return err
	}
	defer client.Close()
	graph, err := client.Resolve(ctx, artifact.Request{Source: s.repository(rootPackage), Version: "^1.0"})
	if err == nil && (len(graph.Packages) != dependencies+1 || graph.Root().Version != highestVersion) {
		err = fmt.Errorf("the resolver has chosen %v", graph.Packages)
	}
	return err
}

// pullAll uses go-containerregistry as it comes: for the root, and then for its dependencies.
func (s *packageSet) pullAll(ctx context.Context) error {
	transport, err := s.Transport()
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	puller, err := remote.NewPuller(remote.WithTransport(transport), remote.WithAuth(&authn.Basic{Username: testbed.RegistryUser, Password: s.Password}))
	if err != nil {
		return err
	}
	if err := pull(ctx, puller, s.repository(rootPackage)); err != nil {
		return err
	}
	_, err = together(1, dependencies+1, pulls, func(number int) error { return pull(ctx, puller, s.repository(number)) })
	return err
}

// pull lists the tags, and reads the manifest and the unpacked layer of one.
func pull(ctx context.Context, puller *remote.Puller, source string) error {
	repository, err := name.NewRepository(source)
	if err != nil {
		return err
	}
	if _, err := puller.List(ctx, repository); err != nil {
		return err
	}
	described, err := puller.Get(ctx, repository.Tag(highestVersion))
	if err != nil {
		return err
	}
	image, err := described.Image()
	if err != nil {
		return err
	}
	layers, err := image.Layers()
	if err != nil {
		return err
	}
	content, err := layers[0].Uncompressed()
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = io.Copy(io.Discard, content)
	return err
}
