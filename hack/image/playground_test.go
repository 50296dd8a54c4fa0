package main

import (
	"debug/buildinfo"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// The programs are those that make test-e2e has built. krop stands for the launcher.
func TestThePlaygroundHasItsFilesAndTheLicencesOfEachProgram(t *testing.T) {
	t.Chdir("../..")
	krop := binary{file: "bin/krop"}
	entries, err := playground{krop, krop, "bin"}.entries(t.Context(), "v1.2.3")
	must(t, err)
	files := map[string]entry{}
	for _, file := range entries {
		files[file.name] = file
	}
	for _, name := range []string{
		"LICENSE", "README.md", "docs/tutorials/playground.md", "schemas/blueprint.json", "examples/postgres/host.yaml", "charts/krop-agent/Chart.yaml",
		"bin/kwok-stages.yaml", "bin/operators.crds/postgresql.cnpg.io_clusters.yaml", "bin/operators.crds/cert-manager.io_certificates.yaml",
		"bin/operators.crds/sql.example.com.yaml",
	} {
		if len(files[name].content) == 0 {
			t.Errorf("the archive lacks %s", name)
		}
	}
	if !slices.ContainsFunc(entries, func(e entry) bool { return path.Dir(e.name) == "manifests/provider" }) || files["bin/kubectl-krop"].link != "krop" {
		t.Error("the archive lacks manifests/provider, or the plugin of kubectl")
	}
	checkChartVersions(t, func(name string) ([]byte, error) { return files[name].content, nil })
	wanted := []string{
		"Go's standard library", "The page of krop ui", "github.com/cloudnative-pg/cloudnative-pg@", "github.com/kcp-dev/kcp@", "sigs.k8s.io/kwok@",
		"github.com/crossplane-contrib/function-go-templating@", "github.com/crossplane-contrib/function-patch-and-transform@",
	}
	for _, name := range append([]string{"krop", playgroundName}, playgroundPrograms...) {
		wanted = append(wanted, librariesOf(t, files["bin/"+name])...)
	}
	titles := slices.DeleteFunc(strings.Split(string(files[noticesName].content), "\n"), func(line string) bool { return !strings.HasPrefix(line, "======== ") })
	all := strings.Join(titles, "\n")
	for _, title := range wanted {
		if !strings.Contains(all, " "+title) {
			t.Errorf("the notices lack %s", title)
		}
	}
}

func librariesOf(t *testing.T, program entry) (titles []string) {
	t.Helper()
	info, err := buildinfo.ReadFile(program.file)
	must(t, err)
	for _, library := range info.Deps {
		if library.Replace != nil && library.Replace.Sum != "" {
			library = library.Replace
		}
		titles = append(titles, library.Path+"@"+library.Version+"/")
	}
	return titles
}

func TestAModuleNeedsItsOwnLicenceAndBringsThoseOfCopiedCode(t *testing.T) {
	root := t.TempDir()
	must(t, os.CopyFS(root, fstest.MapFS{"copied/NOTICE": {}, "copied/license.go": {}, "testdata/LICENSE": {}}))
	if found, err := noticesBelow(root); err == nil {
		t.Errorf("a module without a licence is accepted, with %v", found)
	}
	must(t, os.WriteFile(filepath.Join(root, "LICENSE"), nil, 0o600))
	if found, err := noticesBelow(root); err != nil || !slices.Equal(found, []string{"LICENSE", "copied/NOTICE"}) {
		t.Errorf("found %v: %v", found, err)
	}
}

func TestATarHasProgramsAndLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("cached", []byte("#!/bin/sh\necho runs"), 0o600))
	must(t, os.Symlink("cached", "linked"))
	r := release{options: options{output: "."}}
	packed, err := r.pack("a", "b", gzippedTar, inFolder("bin", []entry{{name: "a", mode: 0o755, file: "linked"}, {name: "b", mode: fs.ModePerm, link: "a"}}))
	must(t, err)
	if said := (terminal{t: t}).run("tar -xf " + packed.name + " && bin/b"); said != "runs\n" {
		t.Error(said)
	}
}
