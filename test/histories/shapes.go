package histories

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// shape is a blueprint with data. An object has planted data if it has the annotation "planted", whose value is its role and "old" or "new".
type shape struct {
	name string
	// fixed are the resources of all editions. data is the one that the provider renames and removes.
	fixed, data string
	// nested are the resources of the blueprint of Vaults, if the shape has one.
	nested string
	// forbidsPolicies says that Vaults can't have the data policies of their parents.
	forbidsPolicies bool
	pipeline        string
	// expands says that the size of the data follows the status of the application.
	expands bool
	// risksStaleReads says that a stale child could cost the data. With other shapes, histories that have a lag are one event shorter.
	risksStaleReads bool
	// isOutside says that an operator keeps the data under an outside name.
	isOutside bool
	// hasLastStep says that a resource with beforeDeletion reads the data.
	hasLastStep bool
}

var roles = map[string]judge.Role{
	"optional": {Revised: true, Optional: true},
	"always":   {Revised: true},
	"presumed": {Revised: true, Optional: true, Presumed: true},
	"content":  {Revised: true, Optional: true, Indirect: true},
	"nested":   {Revised: true, Optional: true},
	"inner":    {Revised: true, Optional: true, Presumed: true},
	"saved":    {Revised: true, Optional: true, Saved: true},
	"served":   {Revised: true, Saved: true, Served: true},
	"housed":   {Saved: true},
	"login":    {},
}

var inParentsNamespace = strings.NewReplacer("namespace: default", "namespace: '${schema.spec.name}'", "target: host", "target: host\n    shared: true")

var shapes = []shape{
	{name: "declared", fixed: profile + application, data: child("v1", "ConfigMap", "optional-NAME") + ifWanted + "\n    holdsData: true"},
	{name: "detected", fixed: profile + application, risksStaleReads: true, data: child(operatorAPI, "Cluster", "optional-NAME") + ifWanted},
	{name: "presumed", fixed: profile + application, data: database},
	{name: "generated", fixed: profile + application + login, data: database},
	{name: "collection", fixed: profile + application, data: claim("${role}-NAME") + `
    forEach: [{role: '${WANTED ? ["always", "optional"] : ["always"]}'}]`},
	{name: "container", fixed: profile + application + space + ifWanted,
		data: strings.Replace(claim("content-NAME"), "namespace: default", "namespace: ${space.metadata.name}", 1)},
	{name: "nested", fixed: profile, data: vault, nested: application + claim("nested-${schema.spec.name}") + `
    includeWhen: ['${!schema.spec.dropped}']`},
	{name: "nested-presumed", forbidsPolicies: true, fixed: profile, data: vault, nested: application + child(operatorAPI, "Database", "inner-${schema.spec.name}") + `
    includeWhen: ['${!schema.spec.dropped}']`},
	{name: "function", fixed: profile, data: produced, pipeline: `
  pipeline: {steps: [{name: NAME-EXTRA, function: volumes}]}`},
	{name: "derived", fixed: profile + application, expands: true, risksStaleReads: true,
		data: strings.Replace(claim("optional-NAME"), "SIZE", "SIZE + int(app.status.expansion)", 1) + ifWanted},
	{name: "last-job", fixed: profile + application, hasLastStep: true, data: claim("saved-NAME") + ifWanted + lastJob},
	{name: "last-backup", fixed: profile + application, hasLastStep: true, data: claim("saved-NAME") + ifWanted + lastBackup},
	{name: "last-inputs", fixed: profile + application, hasLastStep: true, data: servedData},
	{name: "last-nested", fixed: profile + house, hasLastStep: true, nested: application + inParentsNamespace.Replace(claim("housed-old")+lastJob)},
	{name: "day-two", fixed: profile + application + reader, data: child("apps/v1", "StatefulSet", "optional-NAME") + withVolume + ifWanted},
}

const (
	operatorAPI = "operator.example.com/v1"

	header = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
spec:
  schema:
    group: example.org
    apiVersion: v1
    kind: KIND
    spec: {dropped: boolean, version: integer, size: integer, name: string, writer: string, ADDED}
  dataPolicy: {allowed: [Retain, Orphan]}
  resources:`

	ifWanted = `
    includeWhen: ['${WANTED}']`

	profile = `
  - id: profile
    target: provider
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: profile}}`

	application = `
  - id: app
    target: host
    holdsData: false
    readyWhen: ['${app.status.version == app.spec.version}']
    template:
      apiVersion: operator.example.com/v1
      kind: Application
      metadata: {namespace: default, name: app}
      spec: {version: '${string(schema.spec.version)}'}`

	login = `
  - id: login
    target: host
    generate: {password: {renewOn: '${string(SIZE)}'}}
    template:
      apiVersion: v1
      kind: Secret
      metadata: {namespace: default, name: login, annotations: {planted: login-old, size: '${string(SIZE)}'}}`

	space = `
  - id: space
    target: host
    template: {apiVersion: v1, kind: Namespace, metadata: {name: space}}`

	vault = `
  - id: data
    template:
      apiVersion: example.org/v1
      kind: Vault
      metadata: {name: NAME}
      spec: {name: NAME, dropped: '${!(WANTED)}', version: '${schema.spec.version}', size: '${SIZE}'}`

	// house is a namespace and an instance whose data is in it.
	house = space + `
  - id: vault
    template:
      apiVersion: example.org/v1
      kind: Vault
      metadata: {name: old}
      spec: {name: '${space.metadata.name}', version: '${schema.spec.version}', size: '${SIZE}'}`

	produced = `
  - id: data
    target: host
    produced: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: default}`
)

var database = child(operatorAPI, "Database", "presumed-NAME") + ifWanted

func claim(name string) string { return child("v1", "PersistentVolumeClaim", name) }

// child is a resource with planted data that waits for the application.
func child(apiVersion, kind, name string) string {
	return `
  - id: data
    target: host
    template:
      apiVersion: ` + apiVersion + `
      kind: ` + kind + `
      metadata:
        namespace: default
        name: ` + name + `
        annotations: {planted: '` + name + `', size: '${string(SIZE)}', app: '${app.metadata.name}'}`
}

func (s shape) blueprint(edition judge.Edition) *unstructured.Unstructured {
	if edition.Removed {
		return blueprintOf(stores, "Store", s.fixed, edition)
	}
	return blueprintOf(stores, "Store", s.fixed+s.data+s.pipeline, edition)
}

func blueprintOf(resource, kind, resources string, edition judge.Edition) *unstructured.Unstructured {
	name, extra := "old", "1"
	if edition.Renamed {
		name = "new"
	}
	if edition.Enlarged {
		extra = "3"
	}
	added, tuned := "", "none"
	if edition.Extended {
		added, tuned = "tuning: string", `${schema.spec.?tuning.orValue("none")}`
	}
	source := strings.NewReplacer(
		"KIND", kind, "NAME", name, "EXTRA", extra, "SIZE", "schema.spec.size + "+extra, "ADDED", added, "TUNING", tuned,
		"WANTED", `!schema.spec.dropped && profile.data.listed == "true"`,
	).Replace(header + resources)
	object := &unstructured.Unstructured{}
	must(yaml.Unmarshal([]byte(source), object))
	object.SetName(resource)
	return object
}
