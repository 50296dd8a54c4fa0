package cli_test

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

// besideQueues changes to a folder with crd.yaml. Edits are pairs of a text and its replacement.
func besideQueues(t *testing.T, edits ...string) string {
	t.Helper()
	crd, err := os.ReadFile("../../test/offerings/testdata/queues.yaml")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	saveFile(t, "crd.yaml", strings.NewReplacer(edits...).Replace(string(crd)))
	return string(crd)
}

const publishedQueue = "apiVersion: syncagent.kcp.io/v1alpha1\nkind: PublishedResource\nmetadata: {name: a}\nspec:\n  resource: {apiGroup: mq.example.org, kind: Queue}\n"

func TestAnImportedCRDPassesItsCase(t *testing.T) {
	for name, c := range map[string]struct {
		edits                 []string
		flags, said, rendered string
	}{
		"all fields":  {said: "all that the operator can do", rendered: "size: 1"},
		"some fields": {flags: "--fields size,disk --set image=1.10 --set disk.class=off", said: `the column "Image"`, rendered: `image: "1.10"`},
		"no fields":   {flags: `--fields= --status= --set image=a${b"}`, rendered: `image: a${b"}`},
		"an example":  {flags: "--fields image --example queue.yaml --api a.example.org/v2/Line", said: "cannot set them: size", rendered: "image: mine"},
		"Secrets":     {flags: "--secret {spec.secretName} --secret {metadata.name}-a", said: "consumers set spec.secretName", rendered: "kind: Queue"},
		"the consumer's Secrets": {
			flags: "--consumer-secret {spec.disk.class} --consumer-secret configmap/{metadata.name}-ca --consumer-secret {spec.image} --example queue.yaml",
			said:  "host-role.yaml", rendered: "main: waits for ownImage",
		},
		"labels":               {flags: "--label a.io/cluster --label tier=off --annotation note=${a} --example queue.yaml", rendered: "labels:\n    a.io/cluster: events\n    tier: \"off\"\n  name"},
		"a kind in lower case": {edits: []string{"kind: Queue", "kind: queue"}, said: "published as Queue", rendered: "kind: queue"},
		"projected":            {flags: "-f global.yaml", rendered: "namespace: krop-"},
		"cluster-scoped":       {edits: []string{"Namespaced", "Cluster"}, said: "no namespace isolates", rendered: "name: example-"},
		"no spec and no status": {
			edits: []string{"  spec:", "  data:", "  status:", "  more:"}, flags: "--fields data.size --set data.image=a", rendered: "\ndata:\n  image: a",
		},
		"no declared fields": {
			edits: []string{"\n        properties:", "\n        x-kubernetes-preserve-unknown-fields: true\n        example:"}, flags: "-f queue.yaml --status url,conditions", rendered: "size: 3",
		},
	} {
		t.Run(name, func(t *testing.T) {
			besideQueues(t, c.edits...)
			saveFile(t, "queue.yaml", "apiVersion: mq.example.org/v1\nkind: Queue\nmetadata: {name: a, labels: {a.io/cluster: events, other: b}}\nspec: {image: mine, size: 3}")
			saveFile(t, "global.yaml", publishedQueue+"  projection: {scope: Cluster}")
			wantPrinted(t, "import -f crd.yaml --output-dir out "+c.flags, c.said)
			wantPrinted(t, "test out", "1 case passed")
			wantPrinted(t, "render -f out/blueprint.yaml -f out/instance.yaml --schemas crd.yaml", c.rendered)
		})
	}
}

func TestImportConvertsAPublishedResourceAndNamesTheRest(t *testing.T) {
	besideQueues(t)
	saveFile(t, "published.yaml", publishedQueue+`  projection: {group: a.example.org, kind: Box, versions: {v1: v2}}
  naming: {name: a}
  newer: true
  mutation:
    spec: [{delete: {path: spec.disk.class}}, {cel: {path: spec.size, expression: "1"}}, {delete: {path: "spec.l.#.a"}}]
    status: [{regex: {path: status.url}}]
  related:
  - {origin: service, resource: configmaps, cleanup: true, object: {template: {template: "{{ .Object.metadata.name }}-ca"}}}
  - {origin: service, kind: Secret, object: {reference: {path: spec.secretName}}}
  - {origin: kcp, kind: Secret, object: {reference: {path: spec.image}}}
  - {origin: service, kind: Secret, object: {reference: {path: spec.image}}, mutation: {spec: [{delete: {path: data.root}}]}}
  - {origin: kcp, kind: Secret, object: {reference: {path: spec.disk.class}}}
`)
	const command = "import -f crd.yaml -f published.yaml"
	wantPrinted(t, command, "apiVersion: v2", "name: boxs.a.example.org", "spec: [disk, image, secretName]", "status: [conditions]", "except: [spec.disk.class]",
		"${main.metadata.name}-ca", "${main.spec.secretName}", `Keeps ${messages}: \e[1m all # of them`,
		"published.yaml:7: warning: spec.naming: not", "spec.newer: not", "spec[1].cel: not", "spec[2].delete: not", "status[0].regex: not",
		"related[1].cleanup: not", "image: ${ownImageCopy.?metadata.name}", "related[3].mutation: not", "related[4]: not converted: consumers cannot set spec.disk.class",
		"optional: true", "krop migrate --from api-syncagent", "--label and --annotation")
	if said := run(strings.Fields(command)...); strings.Contains(said, "main.spec.image") || strings.Contains(said, "Error:") {
		t.Error(said)
	}
}

func TestImportLeavesOutAListOfWhichAPartWasHidden(t *testing.T) {
	besideQueues(t)
	saveFile(t, "published.yaml", publishedQueue+"  mutation: {status: [{delete: {path: status.conditions.0.message}}]}")
	wantPrinted(t, "import -f crd.yaml -f published.yaml --secret {metadata.name}",
		"status: [url]", "all of status.conditions is left out", "consumers set metadata.name")
}

func TestAnImportedStateKeepsItsNameIfItIsAString(t *testing.T) {
	for declared, name := range map[string]string{"string": "state", "integer": "operatorState"} {
		t.Run(declared, func(t *testing.T) {
			besideQueues(t, "state: {type: string", "state: {type: "+declared)
			wantPrinted(t, "import -f crd.yaml", " "+name+": ${main.?status.?state}", "jsonPath: .status."+name)
		})
	}
}

func TestImportOfACRDRejectsBadInput(t *testing.T) {
	crd := besideQueues(t)
	saveFile(t, "other.yaml", strings.NewReplacer("Queue", "Topic", "queues", "topics").Replace(crd))
	saveFile(t, "published.yaml", strings.Replace(publishedQueue, "Queue", "Topic, versions: [v9]", 1))
	run("init", "app")
	for flags, want := range map[string]string{
		"--fields size":                    "Queue requires image",
		"--fields sise":                    `--fields "sise": spec has no field`,
		"--status uri":                     `--status "uri": status has no field`,
		"--set size":                       "--set: expected PATH=VALUE",
		"--set sise=1":                     "no such field",
		"--set size=":                      "the value is missing",
		"--set size=many":                  "expected integer",
		"--set size=1 --fields size":       "lets consumers set it",
		"--secret login":                   "differs for each object",
		"--secret {spec.size}":             "no string spec.size",
		"--consumer-secret {spec.image}-a": "one field of the spec alone",
		"--consumer-secret {spec.secretName} --fields image":                      "consumers cannot set spec.secretName",
		"--consumer-secret {spec.disks[0].name}":                                  "in a list",
		"--secret pod/{metadata.name}":                                            "only secret/ and configmap/",
		"--consumer-secret {spec.image} --consumer-secret configmap/{spec.image}": "both a Secret and a ConfigMap",
		"--label a=b/c":                       "expected KEY or KEY=VALUE",
		"--annotation a --annotation a=b":     "given twice",
		"--label krop.opendefense.cloud/node": "is reserved",
		"--api Line":                          "GROUP/VERSION/KIND",
		"--crd Topic":                         "expected one of queues.mq.example.org",
		"--target consumer":                   "go to the host",
		"--isolate":                           "for Compositions",
		"--example other.yaml":                "no object has the kind",
		"--output-dir app":                    "already exists",
		"-f other.yaml":                       "by --crd",
		"-f published.yaml":                   "no file defines the kind",
		"-f published.yaml -f other.yaml":     "no version v9",
		"-f app/blueprint.yaml --fields id":   "--fields is for a CustomResourceDefinition",
	} {
		wantPrinted(t, "import -f crd.yaml "+flags, "Error:", want)
	}
}

func TestImportDerivesReadyWhenOnlyFromWhatTheColumnsShow(t *testing.T) {
	const column = "jsonPath: .status.state"
	for name, c := range map[string]struct {
		edits []string
		want  string
	}{
		"a condition":     {[]string{column, `jsonPath: '.status.conditions[?(@.type=="Ready")].status'`}, `c.type == "Ready" && c.status == "True"`},
		"another one":     {[]string{column, `jsonPath: '.status.conditions[?(@.type=="Stalled")].status'`}, ""},
		"without a state": {[]string{column, `jsonPath: '.status.conditions[?(@.type=="Ready")].status'`, ", status: {type: string}", ""}, ""},
		"listed values":   {[]string{"state: {type: string", "state: {type: string, enum: [Running, Completed, Failed]"}, `main.status.state in ["Completed"]`},
		"any text":        {nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			besideQueues(t, c.edits...)
			said := run("import", "-f", "crd.yaml")
			if strings.Contains(said, "readyWhen:\n") != (c.want != "") || !strings.Contains(said, c.want) || strings.Contains(said, "Error:") {
				t.Error(said)
			}
		})
	}
}

func TestImportReadsACRDAsItsMakersSaveIt(t *testing.T) {
	crd := besideQueues(t)
	if err := os.Mkdir("config", 0o700); err != nil {
		t.Fatal(err)
	}
	asSchema := strings.NewReplacer("apiextensions.k8s.io/v1", "apis.kcp.io/v1alpha1", "CustomResourceDefinition", "APIResourceSchema", "      openAPIV3Schema:\n", "")
	for name, text := range map[string]string{
		"config/crd.yaml": crd, "config/bundle.yaml": crd, "config/kustomizeconfig.yaml": "nameReference: [{kind: Service}]",
		"config/patch.yaml": "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: queues.mq.example.org}",
		"newer.yaml":        strings.Replace(crd, "maximum: 9", "maximum: 10", 1),
		"chart.yaml":        "{{- if .Values.crds }}\n" + crd + "{{- end }}",
		"schema.yaml":       asSchema.Replace(crd),
		"empty.yaml":        "",
		"bind.yaml":         "apiVersion: kube-bind.io/v1alpha2\nkind: APIServiceExportTemplate\nmetadata: {name: a}",
		"huge.yaml":         strings.Replace(crd, "Keeps", strings.Repeat("a", 3<<20), 1),
	} {
		saveFile(t, name, text)
	}
	for files, want := range map[string]string{
		"config": "resource: main", "schema.yaml": "spec: [disk, image, secretName, size]", "crd.yaml,newer.yaml": "in 2 different ways", "chart.yaml": "helm template",
		"crd.yaml,empty.yaml": "Error: empty.yaml is not used", "crd.yaml,bind.yaml": "from-kube-bind.md", "huge.yaml": "exceeds the limit of 3,145,728 bytes", "config/patch.yaml": "kustomize build",
	} {
		wantPrinted(t, "import -f "+files, want)
	}
}

func TestTheReferenceToACopyHasItsNamespace(t *testing.T) {
	besideQueues(t, "secretName: {type: string", "keyRef: {type: object, properties: {name: {type: string}, namespace: {type: string}}}\n              secretName: {type: string")
	for i, flags := range []string{"", "--fields image,keyRef.name --set keyRef.namespace=shared"} {
		folder := "out" + strconv.Itoa(i)
		wantPrinted(t, "import -f crd.yaml --consumer-secret {spec.keyRef.name} "+flags, "namespace: ${ownKeyRefCopy.?metadata.namespace}")
		wantPrinted(t, "import -f crd.yaml --consumer-secret {spec.keyRef.name} --output-dir "+folder+" "+flags, "host-role.yaml")
		wantPrinted(t, "test "+folder, "1 case passed")
	}
}

func TestAGroupOfKubernetesKeepsItsApproval(t *testing.T) {
	besideQueues(t, "mq.example.org", "mq.k8s.io", "\nmetadata: {", "\nmetadata: {annotations: {api-approved.kubernetes.io: unapproved}, ")
	if said := run("import", "-f", "crd.yaml"); !strings.Contains(said, "api-approved.kubernetes.io: unapproved") || strings.Contains(said, "Error:") {
		t.Error(said)
	}
}
