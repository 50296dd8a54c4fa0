package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"sigs.k8s.io/yaml"
)

const faultFiles = "hack/faults/*.yaml"

// fault is a small edit that breaks a promise. Paths begin at the root of the checkout.
type fault struct {
	Name string `json:"name"`
	// Breaks names the promise with its page, or the commit whose repair is undone.
	Breaks string `json:"breaks"`
	File   string `json:"file"`
	// Replace has to occur exactly once in the file.
	Replace string `json:"replace"`
	With    string `json:"with"`
	// Test is a top-level test in the folder Package. It has to run the file's code in its own process: bin/krop gets no fault.
	Package string `json:"package"`
	Test    string `json:"test"`
}

func load() (all []fault, _ error) {
	files, err := filepath.Glob(faultFiles)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var faults []fault
		if err := yaml.UnmarshalStrict(content, &faults); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, faults...)
	}
	return all, nil
}

// source is the file with the fault in it.
func (f fault) source() (string, error) {
	original, err := os.ReadFile(f.File)
	if err != nil {
		return "", err
	}
	if count := strings.Count(string(original), f.Replace); count != 1 {
		return "", fmt.Errorf("%s has %q %d times, want once: adapt the fault in %s", f.File, f.Replace, count, faultFiles)
	}
	return strings.Replace(string(original), f.Replace, f.With, 1), nil
}

// writeOverlay returns a file in dir for go's flag -overlay.
func (f fault) writeOverlay(dir string) (string, error) {
	source, err := f.source()
	if err != nil {
		return "", err
	}
	faulty, overlay := filepath.Join(dir, "faulty.go"), filepath.Join(dir, "overlay.json")
	content, err := json.Marshal(map[string]map[string]string{"Replace": {f.File: faulty}})
	if err != nil {
		return "", err
	}
	return overlay, errors.Join(os.WriteFile(faulty, []byte(source), 0o600), os.WriteFile(overlay, content, 0o600))
}
