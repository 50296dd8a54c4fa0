package main

import (
	"archive/zip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/version"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestPlatformsCanBeNarrowed(t *testing.T) {
	for chosen, want := range map[options]string{
		{}:              "[linux/amd64 linux/arm64]",
		{release: true}: "[darwin/amd64 darwin/arm64 linux/amd64 linux/arm64 windows/amd64]",
		{platforms: "linux/amd64 darwin/arm64,linux/amd64"}: "[darwin/arm64 linux/amd64]",
	} {
		if got, err := chosen.chosenPlatforms(); err != nil || fmt.Sprint(got) != want {
			t.Errorf("%+v: got %v, %v, want %s", chosen, got, err, want)
		}
	}
	if _, err := (options{platforms: "linux"}).chosenPlatforms(); err == nil {
		t.Error("a platform without an architecture is accepted")
	}
}

// Any file stands for the program here, since compiling for Windows takes minutes.
func TestTheKrewManifestFitsTheArchiveForWindows(t *testing.T) {
	t.Chdir("../..")
	r := release{options: options{output: t.TempDir(), url: "https://example.org/v1.2.3/"}, Info: version.Info{Version: "v1.2.3", Commit: "abc"}, scratch: t.TempDir()}
	must(t, r.write(t.Context(), []binary{{platform: v1.Platform{OS: "windows", Architecture: "amd64"}, file: "go.mod", info: &debug.BuildInfo{}}}))
	t.Chdir(r.output)
	const name = "krop_v1.2.3_windows_amd64.zip"
	if files, _ := filepath.Glob("*"); !slices.Equal(files, []string{"checksums.txt", "krop-1.2.3.tgz", "krop-agent-1.2.3.tgz", "krop.yaml", name}) {
		t.Fatalf("the release has %v", files)
	}
	manifest, err := os.ReadFile("krop.yaml")
	must(t, err)
	var plugin krewPlugin
	must(t, yaml.Unmarshal(manifest, &plugin))
	content, err := os.ReadFile(name)
	must(t, err)
	listed := plugin.Spec.Platforms[0]
	if listed.URI != r.url+name || listed.SHA256 != fmt.Sprintf("%x", sha256.Sum256(content)) || listed.Bin != "krop.exe" || len(listed.Files) == 0 {
		t.Errorf("the manifest is:\n%s", manifest)
	}
	archive, err := zip.OpenReader(name)
	must(t, err)
	for _, file := range listed.Files {
		_, err := fs.ReadFile(archive, file.From)
		must(t, err)
	}
	checkChartVersions(t, func(name string) ([]byte, error) { return fs.ReadFile(archive, archiveFolder+"/"+name) })
	must(t, archive.Close())
}

func TestAPackageWithoutALicenceIsRejected(t *testing.T) {
	root := t.TempDir()
	must(t, os.WriteFile(filepath.Join(root, "license.go"), nil, 0o600))
	if files, err := noticesOf(root, root); err == nil {
		t.Errorf("found %v", files)
	}
}
