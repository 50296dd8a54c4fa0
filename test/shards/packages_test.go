package shards

import (
	"context"
	"fmt"
	"os"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/test/testbed"
)

const parcels = `apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: parcels}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Parcel, spec: {text: string}}
  resources:
  - id: note
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {version: %q}}`

const parcelPackage = `apiVersion: krop.opendefense.cloud/v1alpha1
kind: Package
metadata: {name: parcel}
spec: {source: %q, version: %q, ca: %q, pullSecretRef: {namespace: default, name: parcels}}`

func TestEitherReplicaUpgradesAndRollsBackAPackageOnAnotherShard(t *testing.T) {
	s, c := newScene(t), rootOfBeta
	s.startSecondReplica()
	registry, err := bed.StartRegistry(s.Context(), testbed.RegistryOptions{Name: "registry-parcels"})
	s.must(err)
	s.finally(func(context.Context) error { return registry.Close() })
	ca, err := os.ReadFile(registry.CAFile)
	s.must(err)
	client, err := artifact.NewClient(artifact.Options{CA: ca, Keychain: artifact.Password(testbed.RegistryUser, registry.Password)})
	s.must(err)
	defer client.Close()
	s.kubectl(c.provider, "create", "secret", "docker-registry", "parcels", "--from-file="+registry.DockerConfigDir()+"/config.json")

	awaitRollout := func(version string) {
		s.must(mentions(s.kubectl(c.provider, "krop", "rollout", "status", "package/parcel", "--timeout="+patience.String()), "parcel "+version+" is installed"))
	}
	apply := func(user testbed.User, manifest string) {
		s.eventually(func() error { // the replica may not serve the kind yet
			_, err := bed.Kubectl(user).RunWithInput(s.Context(), manifest, "apply", "-f", "-")
			return err
		})
	}
	install := func(version string, through *testbed.Server) {
		blueprint, source := &unstructured.Unstructured{}, registry.Address()+"/parcel"
		s.must(yaml.Unmarshal(fmt.Appendf(nil, parcels, version), &blueprint.Object))
		built, err := artifact.Build(artifact.Header{Name: "parcel", Version: version}, []*unstructured.Unstructured{blueprint})
		s.must(err)
		s.must(client.Push(s.Context(), source, &artifact.Graph{Packages: []*artifact.Package{built}}, artifact.PushOptions{}))
		bed.Proxies.Krop.Lead(through.Address())
		apply(c.provider, fmt.Sprintf(parcelPackage, source, version, ca))
		awaitRollout(version)
	}
	childHas := func(version string) {
		s.must(mentions(s.kubectl(c.user, "get", "configmap", "parcel", "-o", "jsonpath={.data.version}"), version))
	}

	install("1.0.0", bed.Krop)
	s.must(c.bind(s.Context(), "parcels.example.org"))
	apply(c.user, "apiVersion: example.org/v1\nkind: Parcel\nmetadata: {name: parcel}\nspec: {}")
	childHas("1.0.0")
	install("2.0.0", bed.SecondKrop)
	childHas("2.0.0")

	bed.Krop.Kill() // the replica that has downloaded the first version
	registry.Kill()
	s.kubectl(c.provider, "krop", "rollback", "package/parcel")
	awaitRollout("1.0.0")
	childHas("1.0.0")

	s.kubectl(c.user, "delete", "parcel", "parcel")
	s.kubectl(c.user, "delete", "apibinding", "parcels")
	s.kubectl(c.provider, "delete", "package/parcel", "secret/parcels")
	s.must(mentions(s.kubectl(c.provider, "get", "rgd", "--field-selector=metadata.name=parcels"), "No resources found"))
}
