package manifest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/resource"
)

// nearMiss matches names such as a.YAML, and a.yaml.txt as Notepad writes it.
var nearMiss = regexp.MustCompile(`(?i)\.(ya?ml|json)(\.txt|\s+)?$`)

// search replaces folders by their files.
type search struct {
	recursive bool
	withCases bool
	named     sets.Set[string]
	paths     []string
	// entered has the real paths of folders.
	entered sets.Set[string]
	// links lead to folders. They come last, so that a file has its own path if it can.
	links   []string
	skipped []skipped
}

type skipped struct{ path, why string }

func find(names []string, recursive bool) (*search, error) {
	s := &search{recursive: recursive, named: sets.New(names...), entered: sets.New[string]()}
	for _, name := range names {
		if info, err := os.Stat(name); name == "-" || err != nil || !info.IsDir() {
			s.add(name)
		} else if err := s.walk(name); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *search) add(path string) {
	if !slices.Contains(s.paths, path) {
		s.paths = append(s.paths, path)
	}
}

func (s *search) skip(path, why string) { s.skipped = append(s.skipped, skipped{path, why}) }

// walk follows the links that stay in the folder, as those of a mounted ConfigMap do. Others could put any folder into a package.
func (s *search) walk(root string) error {
	err := s.enter(root)
	for ; err == nil && len(s.links) > 0; s.links = s.links[1:] {
		link := s.links[0]
		if within, unrelated := filepath.Rel(realPath(root), realPath(link)); unrelated == nil && filepath.IsLocal(within) {
			err = s.enter(link)
		} else {
			s.skip(link, "it links to a folder outside of "+strconv.Quote(root)+". To read it, name it too")
		}
	}
	return err
}

func (s *search) enter(dir string) error {
	if isLayout(dir) {
		s.skip(dir, "it is an OCI layout")
		return nil
	}
	resolved := realPath(dir)
	if s.entered.Has(resolved) {
		return nil
	}
	s.entered.Insert(resolved)
	entries, err := os.ReadDir(dir)
	for i := 0; err == nil && i < len(entries); i++ {
		err = s.visit(filepath.Join(dir, entries[i].Name()), entries[i])
	}
	return err
}

func (s *search) visit(path string, entry fs.DirEntry) error {
	switch target, err := os.Stat(path); {
	case err != nil && hasExtension(path) && !isHidden(path):
		s.add(path) // reading it says what is wrong
	case err != nil:
		s.skip(path, "it leads to nothing that can be read")
	case !target.IsDir():
		s.visitFile(path, target)
	case isHidden(path), !s.withCases && isCaseFolder(path):
	case !s.recursive:
		s.skip(path, "it is a folder. To read it, add --recursive")
	case entry.IsDir():
		return s.enter(path)
	default:
		s.links = append(s.links, path)
	}
	return nil
}

func (s *search) visitFile(path string, file fs.FileInfo) {
	switch {
	case hasExtension(path) && file.Mode().IsRegular():
		s.add(path)
	case hasExtension(path):
		s.skip(path, "it is no regular file. To read it, name it too")
	case nearMiss.MatchString(path), filepath.Ext(path) == ".xpkg":
		s.skip(path, "its name does not end in .yaml, .yml or .json")
	}
}

// warnings are about what is not read by another way either.
func (s *search) warnings() (warnings []string) {
	covered := s.entered.Clone()
	for name := range s.named {
		if !isLayout(name) {
			covered.Insert(realPath(name))
		}
	}
	for _, each := range s.skipped {
		if !covered.Has(realPath(each.path)) {
			warnings = append(warnings, each.path+" is left out: "+each.why)
		}
	}
	return warnings
}

// repeated names the files that are read twice, as kubectl would read them.
func (s *search) repeated() (warnings []string) {
	first := map[string]string{}
	for _, path := range s.paths {
		if resolved := realPath(path); first[resolved] == "" {
			first[resolved] = path
		} else {
			warnings = append(warnings, path+" is the same file as "+first[resolved]+", so its objects are there twice")
		}
	}
	return warnings
}

// realPath is absolute and has no links, as far as the path can be followed.
func realPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

func hasExtension(path string) bool {
	return slices.Contains(resource.FileExtensions, filepath.Ext(path))
}

func isHidden(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }

// isLayout finds what krop package build has written among its own sources. Its index.json is no object.
func isLayout(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "oci-layout"))
	return err == nil
}

// isOfAnotherTool finds settings such as .gitlab-ci.yml and those of Kustomize. In other files, a missing kind is a mistake.
func (f File) isOfAnotherTool() bool {
	return (isHidden(f.Name) || strings.HasPrefix(filepath.Base(f.Name), "kustomiz")) && f.hasNoKind()
}

func (f File) hasNoKind() bool {
	if !strings.Contains(f.Text, "kind") { // it need not be YAML, as the ._ files of macOS
		return true
	}
	sections, err := sectionsOf(f.Name, f.Text)
	return err == nil && !slices.ContainsFunc(sections, func(s *section) bool {
		node, err := s.tree()
		if node != nil {
			node, _ = lookUp(node, "kind")
		}
		return err != nil || node != nil
	})
}
