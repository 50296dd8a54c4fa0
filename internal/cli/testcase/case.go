// Package testcase reads the cases of krop test, compares them with what was rendered, and reports the results.
package testcase

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	strictjson "sigs.k8s.io/json"

	"go.opendefense.cloud/krop/internal/manifest"
)

// Fields are a part of an object of any kind.
type Fields = map[string]any

// Case is the content of a file NAME.case.yaml. Its paths are written relative to that file, and Read resolves them.
type Case struct {
	Blueprint        string   `json:"blueprint"`
	EarlierBlueprint string   `json:"earlierBlueprint"`
	Schemas          []string `json:"schemas"`
	// Instance is a path or an object.
	Instance json.RawMessage `json:"instance"`
	// Statuses and Objects are merged over a resource's objects. A key is ID for all of them, or ID[INDEX] or ID[KEY] for one.
	Statuses map[string]Fields `json:"statuses"`
	Objects  map[string]Fields `json:"objects"`
	// Files have whole objects that exist.
	Files []string `json:"files"`
	// Expect is nil if the case has none.
	Expect *Outcome `json:"expect"`

	path string
}

const knownKeys = "a case has blueprint, earlierBlueprint, schemas, instance, statuses, objects, files and expect; " +
	"expect has children, waiting, status, conditions and error"

// Find returns the files of the cases below some folders. It includes misnamed ones, which Read rejects, so that none is skipped unseen.
func Find(names []string) (paths, warnings []string, _ error) {
	for _, name := range names {
		found, said, err := manifest.List(filepath.Clean(name))
		if warnings = append(warnings, said...); err != nil {
			return nil, warnings, err
		}
		found = slices.DeleteFunc(found, func(path string) bool { return !looksLikeCase(path) })
		if len(found) == 0 {
			return nil, warnings, fmt.Errorf("%s has no cases: expected files such as %s/NAME.case.yaml", name, manifest.CaseFolder)
		}
		paths = append(paths, found...)
	}
	slices.Sort(paths)
	return slices.Compact(paths), warnings, nil
}

var requiredKeys = regexp.MustCompile(`(?m)^(blueprint|instance):`)

func looksLikeCase(path string) bool {
	if strings.HasPrefix(filepath.Base(path), ".") { // such as the ._ files of macOS
		return false
	}
	if _, isNamedSo := manifest.CaseStem(path); isNamedSo {
		return true
	}
	file, err := manifest.ReadText(path)
	return err == nil && len(requiredKeys.FindAllString(file.Text, 2)) == 2
}

// Read rejects unknown keys, and an expect that would always hold.
func Read(path string) (*Case, error) {
	if _, isNamedSo := manifest.CaseStem(path); !isNamedSo {
		return nil, errors.New("the name of a case must end in .case.yaml")
	}
	file, err := manifest.ReadText(path)
	if err != nil {
		return nil, err
	}
	content, err := file.JSON()
	if err != nil {
		return nil, err
	}
	c := &Case{path: path}
	if unknown, err := strictjson.UnmarshalStrict(content, c); err != nil || len(unknown) > 0 {
		return nil, errors.Join(err, errors.Join(unknown...), errors.New(knownKeys))
	}
	if err := errors.Join(checkValues(content, ""), c.validate()); err != nil {
		return nil, err
	}
	c.Blueprint, c.EarlierBlueprint = c.resolve(c.Blueprint), c.resolve(c.EarlierBlueprint)
	if c.Blueprint == c.EarlierBlueprint {
		return nil, errors.New("earlierBlueprint is the blueprint itself: name a copy of the published one")
	}
	for _, paths := range [][]string{c.Schemas, c.Files} {
		for i := range paths {
			paths[i] = c.resolve(paths[i])
		}
	}
	return c, nil
}

// checkValues rejects a key without a value, which would turn a check off.
func checkValues(content json.RawMessage, prefix string) error {
	var values map[string]json.RawMessage
	if err := json.Unmarshal(content, &values); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if value := string(values[key]); value == "null" || strings.Trim(value, `" `) == "" {
			return fmt.Errorf("%s%s has no value", prefix, key)
		}
	}
	if expect, has := values["expect"]; has {
		return checkValues(expect, "expect.")
	}
	return nil
}

func (c *Case) validate() error {
	switch {
	case c.Blueprint == "":
		return errors.New("blueprint is required: a path such as ../blueprint.yaml")
	case c.Instance == nil:
		return errors.New("instance is required: a path, or the object itself")
	case c.Expect == nil:
		return nil
	case c.Expect.Error == "" && !c.Expect.hasResult():
		return errors.New("expect is empty: give it children, waiting, status, conditions or error")
	case c.Expect.Error != "" && (c.Expect.hasResult() || c.EarlierBlueprint != ""):
		return errors.New("a case with expect.error can have no other expectation, and no earlierBlueprint")
	default:
		return nil
	}
}

func (c *Case) resolve(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(c.path), path)
}

// ReadInstance returns the instance as it is written.
func (c *Case) ReadInstance() (_ *manifest.Document, err error) {
	file, path := manifest.File{Name: c.path, Text: string(c.Instance)}, ""
	if json.Unmarshal(c.Instance, &path) == nil {
		if file, err = manifest.ReadText(c.resolve(path)); err != nil {
			return nil, err
		}
	}
	documents, err := file.Documents()
	if err != nil {
		return nil, err
	}
	if len(documents) != 1 {
		return nil, fmt.Errorf("%s has %d objects, expected one", file.Name, len(documents))
	}
	return documents[0], nil
}
