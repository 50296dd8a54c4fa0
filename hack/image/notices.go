package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	noticesName  = "THIRD_PARTY_NOTICES"
	noticesIntro = "krop contains the following software. `go mod download MODULE@VERSION` gets the source code of each Go module.\n"
	// packageFormat is for go list: the module, its folder and the package's folder.
	packageFormat = "{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}\t{{.Dir}}\t{{$.Dir}}{{end}}{{end}}"
)

var noticeFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)\b`)

func isNotice(file os.DirEntry) bool {
	return !file.IsDir() && noticeFile.MatchString(file.Name()) && filepath.Ext(file.Name()) != ".go"
}

// collectNotices fails for a package without a licence, which must not be passed on.
func (b binary) collectNotices(ctx context.Context) ([]byte, error) {
	files, err := b.noticesBesideModules(ctx)
	if err != nil {
		return nil, err
	}
	packages, err := b.runGo(ctx, "list", "-buildvcs=false", "-deps", "-f", packageFormat, "./cmd/krop")
	if err != nil {
		return nil, err
	}
	for line := range strings.SplitSeq(packages, "\n") {
		module, folders, _ := strings.Cut(line, "\t")
		root, dir, _ := strings.Cut(folders, "\t")
		found, err := noticesOf(root, dir)
		if err != nil {
			return nil, err
		}
		for _, file := range found {
			files[module+filepath.ToSlash(strings.TrimPrefix(file, root))] = file
		}
	}
	return joinNotices(noticesIntro, files)
}

// joinNotices takes files by their titles.
func joinNotices(intro string, files map[string]string) ([]byte, error) {
	text := []byte(intro)
	for _, title := range slices.Sorted(maps.Keys(files)) {
		content, err := os.ReadFile(files[title])
		if err != nil {
			return nil, err
		}
		text = fmt.Appendf(text, "\n======== %s\n\n%s", title, content)
	}
	return text, nil
}

// noticesBesideModules reads Go's licence from golang.org/x/sys, which has the same one. Linux distributions remove it from GOROOT.
func (b binary) noticesBesideModules(ctx context.Context) (map[string]string, error) {
	dir, err := b.runGo(ctx, "list", "-m", "-f", "{{.Dir}}", "golang.org/x/sys")
	return map[string]string{"Go's standard library": filepath.Join(dir, "LICENSE"), "The page of krop ui": "internal/ui/dist/LICENSES.md"}, err
}

// noticesOf looks from a package's folder up to the root of its module, since copied code has licences of its own.
func noticesOf(root, dir string) (files []string, err error) {
	for at := dir; strings.HasPrefix(at, root); at = filepath.Dir(at) {
		entries, err := os.ReadDir(at)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			if isNotice(entry) {
				files = append(files, filepath.Join(at, entry.Name()))
			}
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("the package in %s has no licence", dir)
	}
	return files, nil
}
