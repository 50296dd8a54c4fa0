package mainjob

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

const example = "../../../examples/project/"

var eventually = poll.Within(time.Minute).Contains

// The README's example, step by step. A neighbour orders from the same file, and must not notice what the consumer does.
func TestAnAPIFromPublishingToDeletion(t *testing.T) {
	bed := fixture.Start(t, testbed.Options{WithoutHost: true, PlainWorkspaces: true, KropFlags: []string{"--resync=1h"}})
	s := scene{T: t, bed: bed, provider: bed.NewProvider(t, "provider")}
	s.consumer, s.neighbour = bed.NewConsumer(t, "team", s.provider), bed.NewConsumer(t, "team", s.provider)
	for _, step := range []struct {
		name string
		run  func(scene)
	}{
		{"publish and bind", scene.offer},
		{"reject", scene.reject},
		{"create", scene.create},
		{"drift", scene.drift},
		{"edit", scene.edit},
		{"restart", scene.restart},
		{"delete", scene.delete},
	} {
		t.Log(step.name)
		step.run(s)
	}
	_, err := bed.Settled(t.Context())
	s.must(err)
}

type scene struct {
	*testing.T
	bed                           *fixture.Bed
	provider, consumer, neighbour testbed.User
}

func (s scene) offer() {
	s.must(s.bed.OfferFile(s.Context(), s.provider, example+"blueprint.yaml", s.consumer, s.neighbour))
	s.kubectl(s.neighbour, "apply", "-f", example+"shop.yaml")
}

func (s scene) reject() {
	s.isRejected("invalid.yaml", "spec.owner: Required value", `spec.tier: Unsupported value: "huge"`)
	s.kubectl(s.consumer, "create", "configmap", "shop-settings", "--from-literal=registry=mine")
	s.isRejected("shop.yaml", "Conflict", "shop-settings")
	s.equal(s.registry(s.consumer), "mine")
	s.kubectl(s.consumer, "delete", "configmap", "shop-settings")
}

func (s scene) create() {
	s.kubectl(s.consumer, "apply", "-f", example+"shop.yaml")
	s.equal(s.children(s.consumer, "kind"), "ConfigMap ConfigMap ServiceAccount") // without waiting
	s.kubectl(s.consumer, "wait", "--for=condition=Ready", "project/shop")
	s.equal(s.kubectl(s.consumer, "get", "project/shop", "-o=jsonpath={.status.registry}"), s.registry(s.consumer))
	if s.registry(s.consumer) == s.registry(s.neighbour) {
		s.Fatal("two consumers share one record")
	}
}

func (s scene) drift() {
	s.changeRegistry()
	s.awaitRegistry(s.consumer, "registry.example.org/")
	s.kubectl(s.consumer, "delete", "serviceaccount", "shop-deployer", "--wait=false")
	eventually(s, "ServiceAccount", func() string { return s.children(s.consumer, "kind") })
}

func (s scene) edit() {
	s.kubectl(s.consumer, "patch", "project/shop", "--type=merge", `-p={"spec": {"tier": "large"}}`)
	s.equal(s.children(s.consumer, "data.tier"), "large")
	s.equal(s.children(s.neighbour, "data.tier"), "small")

	blueprint, err := os.ReadFile(example + "blueprint.yaml")
	s.must(err)
	s.must(s.bed.Offer(s.Context(), s.provider, strings.Replace(string(blueprint), "registry.example.org/", "images.example.org/", 1)))
	s.awaitRegistry(s.consumer, "images.example.org/")
	s.awaitRegistry(s.neighbour, "images.example.org/")
}

func (s scene) restart() {
	before := s.children(s.consumer, "metadata.uid")
	s.bed.Krop.Kill()
	s.changeRegistry()
	s.must(s.bed.Krop.Start(s.Context()))
	s.awaitRegistry(s.consumer, "images.example.org/")
	s.equal(s.children(s.consumer, "metadata.uid"), before)
	s.equal(s.kubectl(s.consumer, "get", "project/shop", "-o=jsonpath={.spec.tier}"), "large")
}

func (s scene) delete() {
	before := s.children(s.neighbour, "metadata.uid")
	s.kubectl(s.consumer, "delete", "project/shop", "--timeout=1m")
	s.hasNothing()
	s.equal(s.children(s.neighbour, "metadata.uid"), before)
}

func (s scene) isRejected(file string, want ...string) {
	s.Helper()
	_, err := s.bed.Kubectl(s.consumer).Run(s.Context(), "apply", "-f", example+file)
	for _, text := range want {
		if !strings.Contains(fmt.Sprint(err), text) {
			s.Fatalf("%s: got %v, want %q", file, err, text)
		}
	}
	s.hasNothing()
}

func (s scene) hasNothing() {
	s.Helper()
	s.equal(s.kubectl(s.consumer, "get", "projects", "-o=name")+s.children(s.consumer, "kind"), "")
}

// children prints a field of a consumer's children: first in the provider's workspace, then in its own.
func (s scene) children(consumer testbed.User, field string) string {
	s.Helper()
	cluster, err := s.bed.Cluster(s.Context(), consumer)
	s.must(err)
	get := []string{"get", "configmaps,serviceaccounts", "-l", v1alpha1.LabelConsumerCluster + "=" + cluster, "-o=jsonpath={.items[*]." + field + "}"}
	return strings.TrimSpace(s.kubectl(s.provider, get...) + " " + s.kubectl(consumer, get...))
}

func (s scene) registry(consumer testbed.User) string {
	s.Helper()
	return s.kubectl(consumer, "get", "configmap/shop-settings", "-o=jsonpath={.data.registry}")
}

func (s scene) changeRegistry() {
	s.Helper()
	s.kubectl(s.consumer, "patch", "configmap/shop-settings", `-p={"data": {"registry": "changed"}}`)
}

func (s scene) awaitRegistry(consumer testbed.User, want string) {
	s.Helper()
	eventually(s, want, func() string { return s.registry(consumer) })
}

func (s scene) kubectl(user testbed.User, args ...string) string {
	s.Helper()
	output, err := s.bed.Kubectl(user).Run(s.Context(), args...)
	s.must(err)
	return output.Stdout
}

func (s scene) equal(got, want string) {
	s.Helper()
	if got != want {
		s.Fatalf("got %q, want %q", got, want)
	}
}

func (s scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
