package kro

import (
	"strings"
	"testing"
)

const sharedNamespace = `
  - {id: login, template: {apiVersion: v1, kind: Secret, metadata: {namespace: ns, name: "${schema.metadata.name}"}}}
  - id: server
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {namespace: ns, name: "${schema.metadata.name}"}
      spec:
        selector: {matchLabels: {tier: web, app: "LABEL"}}
        template:
          metadata: {labels: {tier: web, app: "LABEL"}}
          spec:
            containers:
            - name: ${schema.metadata.name}
              envFrom: [SOURCE]
  - {id: service, template: {apiVersion: v1, kind: Service, metadata: {namespace: ns, name: web}, spec: {selector: {app: "LABEL"}}}}
#MORE`

func TestMistakesInASharedNamespaceGetWarningsThatNameTheRepair(t *testing.T) {
	const plain, repeated = "${schema.metadata.name}", `{secretRef: { name: "${schema.metadata.name}"}}`
	type warning struct{ field, repair string }
	workload := warning{"[1].template.spec.selector", "${server.metadata.name}"}
	service := warning{"[2].template.spec.selector", "${server.metadata.name}"}
	reference := warning{"secretRef.name", "${login.metadata.name}"}
	chosen := []warning{{"Ref.name", "any such object"}}
	var most []warning
	for range maxNameWarnings {
		most = append(most, reference)
	}
	for name, test := range map[string]struct {
		edits []string
		want  []warning
	}{
		"repaired":                  {},
		"the instance's name":       {[]string{"LABEL", plain}, []warning{workload, service}},
		"a constant":                {[]string{"LABEL", "web"}, []warning{workload, service}},
		"only the common label":     {[]string{`{app: "LABEL"}`, "{tier: web}"}, []warning{service}},
		"the provider's Pods":       {edits: []string{`{app: "LABEL"}`, "{app: proxy}"}},
		"no selector":               {edits: []string{`selector: {app: "LABEL"}`, "type: ExternalName"}},
		"the instance's UID":        {edits: []string{"LABEL", "${schema.metadata.uid}"}},
		"a namespace per instance":  {edits: []string{"LABEL", plain, "namespace: ns", `namespace: "${schema.metadata.uid}"`}},
		"an exact name":             {edits: []string{"LABEL", plain, "SOURCE", repeated, "id: login,", "id: login, naming: {exact: true},"}},
		"isolated":                  {edits: []string{"LABEL", plain, "SOURCE", repeated, "namespace: ns,", "", "#MORE", "  hosts: {namespaces: Isolated}"}},
		"a repeated name":           {[]string{"SOURCE", repeated}, []warning{reference}},
		"many repeated names":       {[]string{"SOURCE", strings.Repeat(repeated+",", maxNameWarnings+1)}, most},
		"the name of another kind":  {[]string{"SOURCE", strings.Replace(repeated, "secretRef", "configMapRef", 1)}, chosen},
		"a name on another plane":   {[]string{"SOURCE", repeated, "id: login,", "id: login, target: provider,"}, chosen},
		"a name in other namespace": {[]string{"SOURCE", repeated, "Secret, metadata: {namespace: ns", "Secret, metadata: {namespace: other"}, chosen},
		"a name beside a kind": {
			[]string{"#MORE", `  - {id: note, template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: ns, name: note}, data: {kind: Service, name: web}}}`},
			[]warning{{"data.name", "${service.metadata.name}"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			edits := strings.NewReplacer(append(test.edits, "LABEL", "${server.metadata.name}", "SOURCE", `{secretRef: { name: "${login.metadata.name}"}}`)...)
			got := programOfResources(t, edits.Replace(sharedNamespace)).Warnings
			if len(got) != len(test.want) {
				t.Fatalf("got %v, want %v", got, test.want)
			}
			for i, want := range test.want {
				if !strings.HasSuffix(got[i].Field, want.field) || !strings.Contains(got[i].Message, want.repair) || !strings.Contains(got[i].Message, "Isolated") {
					t.Errorf("got %v, want %v", got[i], want)
				}
			}
		})
	}
}
