package cli_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const siblingsOfAStore = `apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: stores}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Store, spec: {port: string}, status: {value: "${%s}"}}
  resources:
  - {id: last, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${%s}"}}}
  - id: first
    readyWhen: ["${%s}"]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: first}
      data: {port: "${schema.spec.port}", a: a, b: b, c: c, d: d, e: e, f: f, g: g, h: h, i: i, j: j}
  - {id: web, template: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}}
  - {id: copied, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: copied}, data: {port: "${first.data.port}"}}}
  - {id: guessed, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: guessed}, data: {ip: "${web.spec.?clusterIP.orValue('?')}"}}}
---
{apiVersion: example.org/v1, kind: Store, metadata: {name: shop}, spec: {port: HTTP}}
`

func TestValidateReportsWhatRenderRejectsAndFailsOnlyOnKnownValues(t *testing.T) {
	tenReads := "first.data." + strings.Join(strings.Split("abcdefghij", ""), " + first.data.")
	for title, each := range map[string]struct {
		name, status, ready string
		fails, warns        bool
	}{
		"a sibling's value that fits":  {name: "first.data.a"},
		"a value that is awaited":      {name: "string(int(web.spec.clusterIP))"},
		"a sibling's value":            {name: "string(int(first.data.port))", fails: true},
		"a value through two siblings": {name: "string(int(copied.data.port))", fails: true},
		"an invalid name":              {name: "first.data.port", fails: true},
		"the status":                   {status: "int(first.data.port)", fails: true},
		"a readyWhen":                  {ready: "int(first.data.port) > 0", fails: true},
		"a fallback":                   {name: "web.spec.?clusterIP.orValue('?')", warns: true},
		"a test for a field":           {name: "has(web.spec.clusterIP) ? 'a' : '?'", warns: true},
		"a sibling's fallback":         {name: "guessed.data.ip", warns: true},
		"a fallback after many reads":  {name: tenReads + " + guessed.data.ip", warns: true},
		"a fallback in the status":     {status: "int(web.metadata.?resourceVersion.orValue(''))", warns: true},
		"a fallback in a readyWhen":    {ready: "int(first.metadata.?resourceVersion.orValue('')) > 0", warns: true},
		"a stand-in":                   {name: "first.metadata.uid.startsWith('00000000') ? '?' : 'a'", warns: true},
	} {
		t.Run(title, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "all.yaml")
			text := fmt.Appendf(nil, siblingsOfAStore, cmp.Or(each.status, "first.data.a"), cmp.Or(each.name, "schema.metadata.name"), cmp.Or(each.ready, "first.data.a == 'a'"))
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			said := run("validate", "-f", file)
			fails, warns := strings.Contains(said, "Error: "), strings.Contains(said, "known without a server")
			if !strings.Contains(said, "stores is valid") || fails != each.fails || warns != each.warns {
				t.Errorf("validate: want failure %t and warning %t:\n%s", each.fails, each.warns, said)
			}
			if said := run("render", "-f", file); strings.Contains(said, "Error: ") != (fails || warns) {
				t.Errorf("render disagrees:\n%s", said)
			}
		})
	}
}
