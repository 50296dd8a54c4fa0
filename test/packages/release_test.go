package packages

import (
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
)

const checkoutFolder = "../.."

// commandIn is a command that runs in a folder.
func commandIn(t *testing.T, dir, program string, args ...string) *exec.Cmd {
	command := exec.CommandContext(t.Context(), program, args...)
	command.Dir = dir
	return command
}

// outputOf runs a command that has to succeed.
func outputOf(t *testing.T, command *exec.Cmd) string {
	t.Helper()
	command.Stderr = t.Output()
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, output)
	}
	return strings.TrimSpace(string(output))
}

// cloneCheckout clones the repository, with the changes that are not committed. Its files have another path and other times.
func cloneCheckout(t *testing.T) string {
	t.Helper()
	clone := t.TempDir()
	outputOf(t, commandIn(t, checkoutFolder, "git", "clone", "--quiet", "--no-checkout", ".", clone))
	outputOf(t, commandIn(t, clone, "git", "reset", "--quiet"))
	names := outputOf(t, commandIn(t, checkoutFolder, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"))
	for name := range strings.SplitSeq(names, "\x00") {
		from, to := filepath.Join(checkoutFolder, name), filepath.Join(clone, name)
		if info, err := os.Stat(from); err == nil && !info.IsDir() {
			must(t, os.MkdirAll(filepath.Dir(to), 0o755))
			must(t, os.WriteFile(to, contentOf(t, from), info.Mode()))
		}
	}
	return clone
}

// release is the folder that make release fills.
type release string

// buildRelease does what make release does, for this machine only.
func buildRelease(t *testing.T, tool, clone string) release {
	t.Helper()
	output := t.TempDir()
	outputOf(t, commandIn(t, clone, tool, "--release", "--output="+output, "--platforms=linux/"+runtime.GOARCH))
	return release(output)
}

func (r release) file(t *testing.T, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(string(r), pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s matches %v: %v", pattern, found, err)
	}
	return found[0]
}

func (r release) untar(t *testing.T, pattern string) string {
	t.Helper()
	folder := t.TempDir()
	outputOf(t, commandIn(t, folder, "tar", "-xf", r.file(t, pattern)))
	return folder
}

// TestLongRelease uses each file of a release. Compiling krop without cgo takes minutes when nothing is cached.
func TestLongRelease(t *testing.T) {
	t.Parallel()
	tool, first, second := filepath.Join(t.TempDir(), "release"), cloneCheckout(t), cloneCheckout(t)
	outputOf(t, commandIn(t, checkoutFolder, "go", "build", "-ldflags=-s -w", "-o", tool, "./hack/image"))
	built := buildRelease(t, tool, first)
	must(t, os.RemoveAll(first))
	krop := filepath.Join(built.untar(t, "krop_v*_linux_"+runtime.GOARCH+".tar.gz"), "krop", "krop")
	image := built.untar(t, "krop_v*_image.tar")
	for name, test := range map[string]func(*testing.T){
		"checksums":    built.testChecksums,
		"notices":      func(t *testing.T) { testNotices(t, filepath.Dir(krop)) },
		"image":        func(t *testing.T) { testImage(t, image) },
		"chart":        func(t *testing.T) { testPackagedChart(t, built.file(t, "krop-[0-9]*.tgz"), chartFolder, image) },
		"agent chart":  func(t *testing.T) { testPackagedChart(t, built.file(t, "krop-agent-*.tgz"), agentChartFolder, image) },
		"installation": func(t *testing.T) { testInstallation(t, krop) },
		"go install":   func(t *testing.T) { testGoInstall(t, second, krop) },
		"second build": func(t *testing.T) {
			if want, got := built.checksums(t), buildRelease(t, tool, second).checksums(t); got != want {
				t.Errorf("two clones build different files:\n%s\n%s", want, got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

func (r release) checksums(t *testing.T) string {
	return string(contentOf(t, r.file(t, "checksums.txt")))
}

func (r release) testChecksums(t *testing.T) {
	want := ""
	for _, pattern := range []string{"krop_v*.tar.gz", "*_image.tar", "krop-[0-9]*.tgz", "krop-agent-*.tgz", "krop.yaml", "krop-playground_v*.tar.gz"} {
		file := r.file(t, pattern)
		want += fmt.Sprintf("%x  %s\n", sha256.Sum256(contentOf(t, file)), filepath.Base(file))
	}
	if got := r.checksums(t); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func testNotices(t *testing.T, folder string) {
	info, err := buildinfo.ReadFile(filepath.Join(folder, "krop"))
	must(t, err)
	parts := []string{"The Go Authors", "preact", "/NOTICE\n"}
	for _, module := range info.Deps {
		parts = append(parts, module.Path+"@"+module.Version+"/")
	}
	notices := string(contentOf(t, filepath.Join(folder, "THIRD_PARTY_NOTICES")))
	for _, part := range parts {
		if !strings.Contains(notices, part) {
			t.Errorf("the notices lack %q", part)
		}
	}
}

func testPackagedChart(t *testing.T, file, folder, image string) {
	packaged, err := loader.Load(file)
	must(t, err)
	source, err := loader.Load(folder)
	must(t, err)
	if len(packaged.Raw) != len(source.Raw) {
		t.Errorf("the package has %d files, and the chart %d", len(packaged.Raw), len(source.Raw))
	}
	if _, tag := readLayout(t, image); packaged.AppVersion() != tag || "v"+packaged.Metadata.Version != tag {
		t.Errorf("chart %s runs the image %s, want %s", packaged.Metadata.Version, packaged.AppVersion(), tag)
	}
}

// testGoInstall shows that the binary needs no step of make. It uses the flags of the release, so nothing is compiled again.
func testGoInstall(t *testing.T, clone, released string) {
	bin, stamp := t.TempDir(), outputOf(t, commandIn(t, clone, "hack/stamp.sh"))
	command := commandIn(t, clone, "go", "install", "-trimpath", "-buildvcs=false",
		"-ldflags=-s -w -X go.opendefense.cloud/krop/pkg/version.stamp="+stamp, "./cmd/krop")
	command.Env = append(command.Environ(), "GOBIN="+bin, "CGO_ENABLED=0", "GOFLAGS=-mod=readonly", "GOAMD64=v1", "GOARM64=v8.0")
	outputOf(t, command)
	if !bytes.Equal(contentOf(t, filepath.Join(bin, "krop")), contentOf(t, released)) {
		t.Error("go install builds another binary than the release: does a module of go.work need a newer version of a dependency than go.mod?")
	}
}
