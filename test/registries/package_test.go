package registries

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// offer writes a package whose blueprint defines one kind, and has a child of another.
func (s *scene) offer(name, kind, dependsOn, child string) string {
	return s.write(name+".yaml", fmt.Sprintf(`
apiVersion: %[1]s
kind: PackageHeader
metadata: {name: %[2]s}
spec: {version: 1.0.0, dependsOn: [%[4]s]}
---
apiVersion: %[1]s
kind: ResourceGraphDefinition
metadata: {name: %[2]s}
spec:
  schema: {apiVersion: v1, group: example.org, kind: %[3]s, spec: {size: integer}}
  resources:
  - id: child
    template: {metadata: {name: "${schema.metadata.name}"}, %[5]s}
`, v1alpha1.GroupVersion, name, kind, dependsOn, child))
}

func (s *scene) network() string {
	return s.offer("network", "Network", "", "apiVersion: v1, kind: ConfigMap")
}

func (s *scene) shop(size string) string {
	return s.offer("shop", "Shop", "{name: network, version: ^1}", "apiVersion: example.org/v1, kind: Network, spec: {size: "+size+"}")
}

func TestAPackageIsCheckedAgainstItsDependenciesAndPulledWithThem(t *testing.T) {
	s := newScene(t)
	network, shop := s.Address()+"/team/network", s.Address()+"/team/shop"
	s.fails("no version of network was found: shop 1.0.0 -> network ^1", "package", "push", shop, "-f", s.shop("1"))
	for _, version := range []string{"1.0.0", "1.1.0", "1.10.0", "1.2.0", "1.3.0", "1.4.0", "1.9.0", "2.0.0"} { // three pages
		s.krop("package", "push", network, "-f", s.network(), "--version", version)
	}
	s.fails("spec.size", "package", "push", shop, "-f", s.shop("large"))
	pushed := strings.TrimSpace(s.krop("package", "push", shop, "-f", s.shop("1")))
	_, digest, _ := strings.Cut(pushed, "@")
	contains(t, s.krop("package", "build", "-f", s.shop("1"), "--source", shop, "-o", s.path("layout")), "network 1.10.0", "shop 1.0.0 "+digest)
	succeeds(t, os.Remove(s.path("network.yaml")))
	contains(t, s.krop("package", "build", "-f", s.dir, "--source", shop, "-o", s.path("layout")), digest) // its own output is no input
	contains(t, s.krop("package", "pull", pushed), "# network 1.10.0", "kind: Network", "# shop 1.0.0", "kind: Shop")
	contains(t, s.krop("package", "inspect", network, "--version", "<1.10"), "network 1.9.0", "none", "ResourceGraphDefinition/network")

	s.fails("--force", "package", "push", shop, "-f", s.shop("2"))
	s.fails("ends in the name", "package", "push", s.Address()+"/team", "-f", s.network())
	s.fails("--ca-file", "package", "pull", shop, "--ca-file=")
	t.Setenv("DOCKER_CONFIG", s.dir)
	s.write("config.json", "{}")
	s.fails("docker login", "package", "pull", shop)
	s.fails("docker login", "package", "push", network, "-f", s.network())
	s.Kill()
	s.fails("not available", "package", "pull", shop)
}

// cosign returns a function that runs it in the scene's folder. It fails the test if cosign calls anything but loopback.
func (s *scene) cosign() func(args ...string) {
	program, err := exec.Command("../../hack/cosign.sh").Output()
	succeeds(s.t, err)
	outside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.t.Errorf("cosign calls %s", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	s.t.Cleanup(outside.Close)
	return func(args ...string) {
		s.t.Helper()
		command := exec.CommandContext(s.t.Context(), strings.TrimSpace(string(program)), args...)
		command.Dir, command.Env = s.dir, append(s.Env(), "HOME="+s.dir, "COSIGN_PASSWORD=", "HTTPS_PROXY="+outside.URL, "HTTP_PROXY="+outside.URL)
		if said, err := command.CombinedOutput(); err != nil {
			s.t.Fatalf("cosign %v: %v\n%s", args, err, said)
		}
	}
}

func TestSignaturesOfCosignSurviveALayout(t *testing.T) {
	s := newScene(t)
	cosign := s.cosign()
	cosign("generate-key-pair")
	key, shop, mirror := s.path("cosign.pub"), s.Address()+"/team/shop", s.Address()+"/site/copies/shop"
	pushedNetwork := strings.TrimSpace(s.krop("package", "push", s.Address()+"/team/network", "-f", s.network()))
	pushedShop := strings.TrimSpace(s.krop("package", "push", shop, "-f", s.shop("1")))
	s.write("root.json", `{"mediaType": "application/vnd.dev.sigstore.trustedroot+json;version=0.1"}`)
	sign := []string{"sign", "--yes", "--key=cosign.key", "--use-signing-config=false", "--tlog-upload=false", "--trusted-root=root.json"}

	cosign(append(sign, pushedShop)...)
	s.fails("key: network 1.0.0 is not signed", "package", "pull", shop, "--key", key)
	cosign(append(sign, "--new-bundle-format=false", pushedNetwork)...)
	s.krop("package", "pull", shop, "--key", key, "-o", s.path("layout"))
	contains(t, s.krop("package", "inspect", s.path("layout"), "--key", key), "network", "1, verified", "shop", "1, verified")

	copies := strings.Fields(s.krop("package", "push", mirror, "--layout", s.path("layout")))
	contains(t, s.krop("package", "inspect", mirror, "--key", key), "network", "1, verified", "shop", "1, verified")
	verify := []string{"verify", "--key=cosign.pub", "--insecure-ignore-tlog"}
	cosign(append(verify, "--new-bundle-format=false", copies[0])...)
	cosign(append(verify, "--trusted-root=root.json", copies[1])...)

	stranger := s.write("stranger.pub", `-----BEGIN PUBLIC KEY-----
MCowBQYDK2VwAyEAO2onvM62pC1io6jQKm8Nc2UyFXcd4kOmOsBIoYtZ2ik=
-----END PUBLIC KEY-----
`)
	for _, source := range []string{mirror, s.path("layout")} {
		s.fails("network 1.0.0 has only other signatures, shop 1.0.0 has only other signatures", "package", "pull", source, "--key", stranger)
	}
	_, digest, _ := strings.Cut(pushedShop, "@sha256:")
	succeeds(t, os.WriteFile(s.BlobFile(digest), append(must(os.ReadFile(s.BlobFile(digest))), ' '), 0o600))
	s.fails("damaged", "package", "pull", pushedShop)
}
