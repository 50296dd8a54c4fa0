package main

import (
	"fmt"
	"strings"
)

// word is 4 to 15 letters from the seed.
func (w *widths) word() string {
	letters := []byte{'w'} // YAML takes some words for other values
	for range 3 + w.random.IntN(12) {
		letters = append(letters, byte('a'+w.random.IntN(26)))
	}
	return string(letters)
}

// lines joins what a function makes of each number.
func lines(count int, line func(i int) string) string {
	var all strings.Builder
	for i := range count {
		all.WriteString(line(i) + "\n")
	}
	return all.String()
}

// blueprintWith has the name of its kind's resource. more are further lines of its spec.
func blueprintWith(kind, resources string, more ...string) string {
	return fmt.Sprintf(`---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %ss}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: %s
    spec: {text: string | default="a", first: string | default="a", count: integer | default=0}
  %s
  resources:
%s`, strings.ToLower(kind), kind, strings.Join(more, "\n  "), resources)
}

func instanceOf(kind, name, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: bench.example.org/v1, kind: %s, metadata: {name: %s, namespace: %s}, spec: {%s}}", kind, name, namespace, spec)
}

func configMapResource(id, text string) string {
	return fmt.Sprintf(`  - {id: %[1]s, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-%[1]s"}, data: {text: %[2]q}}}`, id, text)
}

func (w *widths) deployments(count int) string {
	return lines(count, func(i int) string {
		variables := lines(1+w.random.IntN(5), func(int) string { return fmt.Sprintf("{name: %s, value: %s},", w.word(), w.word()) })
		return fmt.Sprintf(`  - {id: s%[1]d, target: host, template: {apiVersion: apps/v1, kind: Deployment, metadata: {name: "${schema.metadata.name}-%[1]d"}, spec: {`+
			`selector: {matchLabels: {app: s%[1]d}}, template: {metadata: {labels: {app: s%[1]d}}, spec: {containers: [{name: main, image: "${schema.spec.text}", env: [%[2]s]}]}}}}}`,
			i, strings.ReplaceAll(variables, "\n", " "))
	})
}

// independent are ConfigMaps that read the instance.
func (w *widths) independent(count int) string {
	return lines(count, func(i int) string { return configMapResource(fmt.Sprint("c", i), "${schema.spec.text}") })
}

// chain are ConfigMaps that each read the one before.
func (w *widths) chain(count int) string {
	return w.independent(1) + lines(count-1, func(i int) string { return configMapResource(fmt.Sprint("c", i+1), fmt.Sprintf("${c%d.data.text}", i)) })
}

// collection is a ConfigMap for spec.first, and spec.count others for spec.text.
var collection = configMapResource("head", "${schema.spec.first}") + `
  - id: part
    forEach: [{i: "${lists.range(schema.spec.count)}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-${string(i)}"}, data: {text: "${schema.spec.text}"}}
`

// team is a ConfigMap and a ServiceAccount.
func team(edition string) string {
	return configMapResource("settings", "${schema.spec.text}-"+edition) + `
  - {id: account, template: {apiVersion: v1, kind: ServiceAccount, metadata: {name: "${schema.metadata.name}"}}}
`
}

func (w *widths) teams(count int) string {
	return lines(count, func(i int) string { return instanceOf("Team", stockName(i), "text: "+w.word()) })
}

// crd has so many fields, ten in each object.
func (w *widths) crd(fields int) string {
	objects := lines(fields/10, func(i int) string {
		own := lines(10, func(j int) string {
			return fmt.Sprintf("f%d%s: {type: string, description: %s},", j, w.word(), w.word())
		})
		return fmt.Sprintf(" o%d: {type: object, properties: {%s}},", i, strings.ReplaceAll(own, "\n", " "))
	})
	return `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: engines.example.org}, spec: {group: example.org, scope: Namespaced,
 names: {kind: Engine, plural: engines}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {
` + objects + " }}}}}}]}}\n"
}
