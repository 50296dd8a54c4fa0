package main

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	gomodule "golang.org/x/mod/module"
)

const playgroundIntro = `The programs in bin/ contain the following software. "go version -m PROGRAM" lists the Go modules of a program, and
"go mod download MODULE@VERSION" gets the source code of each.

bin/operators.crds, apart from sql.example.com.yaml, is from github.com/cert-manager/cert-manager and github.com/cloudnative-pg/cloudnative-pg.
bin/kwok-stages.yaml is from sigs.k8s.io/kwok.
For bin/kcp, one function was added to github.com/kcp-dev/virtual-workspace-framework: hack/kcp/shim in krop's repository.
`

const (
	ownModule = "go.opendefense.cloud/krop"
	// dataModules requires the modules of which the archive has files, but no code.
	dataModules = "hack/operators/cloudnative-pg.mod"
)

// notices go by what the programs say of themselves, since the servers may have been compiled long ago. That names modules, and no
// packages, so all notices of each module are taken.
func (p playground) notices(ctx context.Context, programs []entry) ([]byte, error) {
	modules, err := modulesOf(programs)
	if err != nil {
		return nil, err
	}
	files, err := p.krop.noticesBesideModules(ctx)
	if err != nil {
		return nil, err
	}
	cache, err := p.krop.runGo(ctx, "env", "GOMODCACHE")
	if err != nil {
		return nil, err
	}
	for _, each := range modules {
		root, err := p.sourceOf(ctx, each, cache)
		if err != nil {
			return nil, err
		}
		found, err := noticesBelow(root)
		if err != nil {
			return nil, err
		}
		for _, name := range found {
			files[each.String()+"/"+name] = filepath.Join(root, name)
		}
	}
	return joinNotices(playgroundIntro, files)
}

// modulesOf returns other projects' modules in the programs, and those of dataModules.
func modulesOf(programs []entry) ([]gomodule.Version, error) {
	modules, err := requiredBy(dataModules)
	if err != nil {
		return nil, err
	}
	for _, program := range programs {
		info, err := buildinfo.ReadFile(program.file)
		if err != nil {
			return nil, err
		}
		for _, each := range append(info.Deps, &info.Main) {
			if each.Replace != nil && !modfile.IsDirectoryPath(each.Replace.Path) { // a folder is a changed copy of the module
				each = each.Replace
			}
			if !strings.HasPrefix(each.Path+"/", ownModule+"/") {
				modules[gomodule.Version{Path: each.Path, Version: each.Version}] = true
			}
		}
	}
	return slices.Collect(maps.Keys(modules)), nil
}

func requiredBy(name string) (map[gomodule.Version]bool, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	file, err := modfile.Parse(name, content, nil)
	if err != nil {
		return nil, err
	}
	modules := map[gomodule.Version]bool{}
	for _, required := range file.Require {
		modules[required.Mod] = true
	}
	return modules, nil
}

// sourceOf needs the network only for a module that is no longer in Go's cache.
func (p playground) sourceOf(ctx context.Context, of gomodule.Version, cache string) (string, error) {
	path, err := gomodule.EscapePath(of.Path)
	if err != nil {
		return "", err
	}
	version, err := gomodule.EscapeVersion(of.Version)
	if err != nil {
		return "", err
	}
	root := filepath.Join(cache, path+"@"+version)
	if _, err := os.Stat(root); err == nil {
		return root, nil
	}
	if _, err := p.krop.runGo(ctx, "-C", os.TempDir(), "mod", "download", of.String()); err != nil { // outside, so that no go.sum changes
		return "", fmt.Errorf("downloading %s for its licence: %w", of, err)
	}
	return root, nil
}

// noticesBelow returns paths within a module. It fails for one without a licence of its own.
func noticesBelow(root string) (names []string, err error) {
	if _, err := noticesOf(root, root); err != nil {
		return nil, err
	}
	err = fs.WalkDir(os.DirFS(root), ".", func(name string, found fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case found.IsDir() && found.Name() == "testdata":
			return fs.SkipDir
		case isNotice(found):
			names = append(names, name)
		}
		return nil
	})
	return names, err
}
