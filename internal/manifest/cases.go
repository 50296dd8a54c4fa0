package manifest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"
)

// CaseFolder is the name of a folder with cases of krop test. Load skips all of it: its earlier blueprints and stand-ins for
// definitions must not get into a package.
const CaseFolder = "tests"

// CaseStem returns the path of a case without .case.yaml, and whether the file is named like a case.
func CaseStem(path string) (string, bool) {
	stem, found := strings.CutSuffix(strings.TrimSuffix(path, filepath.Ext(path)), ".case")
	return stem, found && hasExtension(path)
}

func (f File) isCase() bool {
	_, isNamedSo := CaseStem(f.Name)
	return isNamedSo && f.hasNoKind()
}

func isCaseFolder(dir string) bool {
	if filepath.Base(dir) != CaseFolder {
		return false
	}
	paths, _, _ := List(dir) // whoever enters the folder gets the error
	return slices.ContainsFunc(paths, func(path string) bool {
		file, err := load(path, nil)
		return err == nil && file.isCase()
	})
}

// List returns the YAML and JSON files below a folder, with those of cases, or else the named file. The warnings are those of Load.
func List(name string) (paths, warnings []string, err error) {
	if info, err := os.Stat(name); err != nil || !info.IsDir() {
		return []string{name}, nil, err
	}
	s := &search{recursive: true, withCases: true, entered: sets.New[string]()}
	err = s.walk(name)
	return s.paths, s.warnings(), err
}

// ReadText reads one file as Load does.
func ReadText(path string) (File, error) { return load(path, strings.NewReader("")) }

// JSON converts a file with one document, which need not be a Kubernetes object. A repeated key is an error.
func (f File) JSON() ([]byte, error) {
	sections, err := sectionsOf(f.Name, f.Text)
	if err != nil {
		return nil, f.blameLineEnds(err)
	}
	var converted []byte
	for _, s := range sections {
		node, err := s.tree()
		switch {
		case err != nil:
			return nil, f.blameLineEnds(s.blameSpace(err))
		case node == nil:
			continue
		case converted != nil:
			return nil, fmt.Errorf("%s:%d: expected only one document in this file", f.Name, s.offset+node.Line)
		}
		if keys := (&Document{section: s, node: node}).RepeatedKeys(); len(keys) > 0 {
			return nil, fmt.Errorf("%s:%d: the key %q is repeated", f.Name, keys[0].Line, keys[0].Name)
		}
		if converted, err = yaml.YAMLToJSON([]byte(s.text)); err != nil {
			return nil, s.errorAt(located(err))
		}
	}
	if converted == nil {
		return nil, fmt.Errorf("%s is empty", f.Name)
	}
	return converted, nil
}
