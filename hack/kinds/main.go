// Command kinds collects the kinds of Kubernetes for internal/manifest/builtin: their names and schemas, without descriptions. It reads the
// OpenAPI documents that the module k8s.io/kubernetes has.
package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// document is what is read of an OpenAPI document.
type document struct {
	Components struct {
		Schemas map[string]any `json:"schemas"`
	} `json:"components"`
	Paths map[string]struct {
		Post *operation `json:"post"`
	} `json:"paths"`
}

type operation struct {
	Kind struct {
		Group   string `json:"group"`
		Version string `json:"version"`
		Kind    string `json:"kind"`
	} `json:"x-kubernetes-group-version-kind"`
}

// kind is one entry of the result.
type kind struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Resource   string `json:"resource"`
	Namespaced bool   `json:"namespaced,omitempty"`
	// Schema is the name of its schema.
	Schema string `json:"schema"`
}

// collection is the result.
type collection struct {
	Kinds   map[string]kind `json:"kinds"`
	Schemas map[string]any  `json:"schemas"`
}

// creating matches the paths to which objects of a stable version are sent: no subresources.
var creating = regexp.MustCompile(`^/apis?/(?:[^/]+/)?v[0-9]+/(namespaces/\{namespace\}/)?([a-z]+)$`)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: kinds OPENAPI_FOLDER OUTPUT")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(folder, output string) error {
	names, err := filepath.Glob(filepath.Join(folder, "*_openapi.json"))
	if err != nil || len(names) == 0 {
		return fmt.Errorf("no OpenAPI documents in %s: %w", folder, err)
	}
	found := collection{Kinds: map[string]kind{}, Schemas: map[string]any{}}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		var content document
		if err := json.Unmarshal(data, &content); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		found.add(&content)
	}
	return found.write(output)
}

func (c *collection) add(content *document) {
	for path, operations := range content.Paths {
		match := creating.FindStringSubmatch(path)
		if match == nil || operations.Post == nil {
			continue
		}
		gvk := operations.Post.Kind
		apiVersion := strings.TrimPrefix(gvk.Group+"/"+gvk.Version, "/")
		for name, schema := range content.Components.Schemas {
			if !describes(schema, gvk.Group, gvk.Version, gvk.Kind) {
				continue
			}
			c.Kinds[apiVersion+"/"+gvk.Kind] = kind{apiVersion, gvk.Kind, match[2], match[1] != "", name}
			c.keep(name, content.Components.Schemas)
		}
	}
}

func describes(schema any, group, version, kind string) bool {
	kinds, _ := schema.(map[string]any)["x-kubernetes-group-version-kind"].([]any)
	for _, one := range kinds {
		fields := one.(map[string]any)
		if len(kinds) == 1 && fields["group"] == group && fields["version"] == version && fields["kind"] == kind {
			return true
		}
	}
	return false
}

// keep takes a schema with all that it refers to.
func (c *collection) keep(name string, schemas map[string]any) {
	if _, known := c.Schemas[name]; known {
		return
	}
	c.Schemas[name] = nil
	c.Schemas[name] = c.stripped(schemas[name], schemas)
}

// stripped is a schema without descriptions.
func (c *collection) stripped(value any, schemas map[string]any) any {
	switch v := value.(type) {
	case map[string]any:
		out := map[string]any{}
		for key, below := range v {
			if text, is := below.(string); key == "description" && is {
				continue
			} else if key == "$ref" && is {
				c.keep(strings.TrimPrefix(text, "#/components/schemas/"), schemas)
			}
			out[key] = c.stripped(below, schemas)
		}
		return out
	case []any:
		for i := range v {
			v[i] = c.stripped(v[i], schemas)
		}
	}
	return value
}

func (c *collection) write(output string) error {
	var packed bytes.Buffer
	writer, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return err
	}
	if err := json.NewEncoder(writer).Encode(c); err != nil { // maps are sorted
		return err
	}
	if err := writer.Close(); err != nil {
		return err
	}
	return os.WriteFile(output, packed.Bytes(), 0o644)
}
