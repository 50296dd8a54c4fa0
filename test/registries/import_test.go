package registries

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

func layerWith(file, content string) v1.Layer {
	var archive bytes.Buffer
	writer := tar.NewWriter(&archive)
	if writer.WriteHeader(&tar.Header{Name: file, Mode: 0o644, Size: int64(len(content))}) != nil || must(writer.Write([]byte(content))) == 0 || writer.Close() != nil {
		panic("no archive")
	}
	return must(tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive.Bytes())), nil }))
}

// xpkg is laid out as by crossplane xpkg build: the objects, and then the examples.
func xpkg(kind, name, spec, objects string) v1.Image {
	stream := fmt.Sprintf("---\napiVersion: meta.pkg.crossplane.io/v1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n---\n%s", kind, name, spec, objects)
	return must(mutate.Append(empty.Image,
		mutate.Addendum{Layer: layerWith("package.yaml", stream), Annotations: map[string]string{"io.crossplane.xpkg": "base"}},
		mutate.Addendum{Layer: layerWith(".up/examples.yaml", "kind: Example"), Annotations: map[string]string{"io.crossplane.xpkg": "upbound"}}))
}

// publish pushes an index of one platform, and returns its digest.
func (s *scene) publish(reference string, image v1.Image) string {
	index := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: "amd64"}}})
	succeeds(s.t, remote.WriteIndex(must(name.ParseReference(reference)), index, remote.WithTransport(must(s.Transport())), remote.WithAuthFromKeychain(authn.DefaultKeychain)))
	return must(index.Digest()).String()
}

func TestImportReadsAConfigurationAndPinsItsFunctions(t *testing.T) {
	s := newScene(t)
	templating, patching := s.Address()+"/crossplane-contrib/function-go-templating", s.Address()+"/acme/function-patch-and-transform"
	digests := map[string]string{}
	for _, tag := range []string{"v0.9.0", "v0.10.0", "v1.0.0", "latest"} {
		digests[tag] = s.publish(templating+":"+tag, xpkg("Function", "function-go-templating", "{} # "+tag, ""))
	}
	pinned := "sha256:" + strings.Repeat("ab", 32)
	configuration := xpkg("Configuration", "websites", fmt.Sprintf(`
  dependsOn:
  - {function: %[1]s, version: ">=v0.9.0, <v1"}
  - {apiVersion: pkg.crossplane.io/v1, kind: Function, package: %[2]s, version: %[3]q}
  - {provider: %[4]s/acme/provider-dns, version: ">=v1"}
  - {configuration: %[4]s/acme/networks, version: v2.0.0}`, templating, patching, pinned, s.Address()),
		string(must(os.ReadFile("../../examples/crossplane/xrd.yaml")))+"\n---\n"+string(must(os.ReadFile("../../examples/crossplane/composition.yaml"))))
	reference := s.Address() + "/acme/websites:v1.0.0"
	s.publish(reference, configuration)
	succeeds(t, tarball.WriteToFile(s.path("websites.xpkg"), must(name.NewTag(reference)), configuration))
	succeeds(t, must(layout.Write(s.path("layout"), empty.Index)).AppendImage(configuration))

	blueprint, _, _ := strings.Cut(s.krop("import", "-f", "../../examples/crossplane"), "---\n")
	for _, source := range []string{"--package=" + reference, "--filename=" + s.path("websites.xpkg"), "--filename=" + s.path("layout")} {
		out, said, ok := s.try("import", source)
		if !ok || !strings.HasPrefix(out, blueprint) || strings.Contains(said, "complete the comment") {
			t.Fatalf("%s:\n%s\n%s", source, out, said)
		}
		contains(t, out, "\n  image: "+templating+":v0.10.0@"+digests["v0.10.0"])
		contains(t, out, "\n  image: "+patching+"@"+pinned)
		contains(t, said, "spec.dependsOn[2]", "provider-dns", "run it with Crossplane on the host", "networks v2.0.0: import that too")
		contains(t, s.krop("package", "build", "-o", t.TempDir(), "-f", s.write("imported.yaml", out), "-f", s.network()), "network 1.0.0")
	}

	contains(t, s.krop("import", "--package", templating+":latest"), "kind: Function", "name: go-templating", templating+":latest@"+digests["latest"])
	s.publish(s.Address()+"/acme/provider-dns:v1.0.0", xpkg("Provider", "provider-dns", "{}", ""))
	s.fails("krop installs no Providers", "import", "--package", s.Address()+"/acme/provider-dns")
	s.fails("use krop import", "package", "pull", s.Address()+"/acme/websites@"+must(configuration.Digest()).String())
	s.fails("expected an archive", "import", "-f", s.write("text.xpkg", "text"))

	s.Kill()
	out, said, _ := s.try("import", "-f", s.path("websites.xpkg"))
	contains(t, out, "#   image: "+templating+"@sha256:DIGEST")
	contains(t, said, "the function's digest is not known", "not available")
	if offline, said, _ := s.try("import", "-f", s.path("websites.xpkg"), "--offline"); offline != out || strings.Contains(said, "not available") {
		t.Errorf("--offline: %s", said)
	}
}
