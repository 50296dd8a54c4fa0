package main

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The kind that every provider offers. All of them call it, its group and their blueprint alike.
const (
	group     = "chaos.example.org"
	kind      = "Gadget"
	resource  = "gadgets"
	blueprint = "gadgets"
	export    = resource + "." + group
)

// The versions of its API. The later one calls the note a remark.
const (
	firstVersion = "v1alpha1"
	laterVersion = "v1beta1"
)

// Annotations by which checks recognise what was written last.
const (
	// textAnnotation of a child is its instance's spec.text.
	textAnnotation = group + "/text"
	// keyAnnotation of a child is its instance's namespace and name.
	keyAnnotation = group + "/key"
	// editAnnotation of an instance's first child is the number of the edit that its revision is from.
	editAnnotation = group + "/edit"
	// theirsAnnotation of a child is left to others once the child exists.
	theirsAnnotation = group + "/theirs"
	// settingAnnotation of all children but the first is what their consumer's settings say.
	settingAnnotation = group + "/setting"
)

// node is a resource of a blueprint.
type node struct {
	id string
	childKind
	target string
	suffix string // of the object's name
	naming        // on other planes than the consumer's
}

// naming is how a child is named on a plane that consumers share.
type naming string

const (
	hashed   naming = ""
	prefixed naming = "prefix"
	exact    naming = "exact"
)

// childKind is a kind of children.
type childKind struct{ kind, resource string }

// childKinds are those that manifests/provider and manifests/host let krop compose.
var childKinds = []childKind{{"ConfigMap", "configmaps"}, dataKind, {"ServiceAccount", "serviceaccounts"}}

// dataKind holds data, which consumers may keep.
var dataKind = childKind{"Secret", "secrets"}

var (
	targets  = []string{"consumer", "provider", "host"}
	suffixes = []string{"a", "b", "c", "d"}
	namings  = []naming{hashed, prefixed, exact}
)

// design is one state of a blueprint.
type design struct {
	edit  int
	nodes []node
	// later says that the API has moved to its later version.
	later bool
	flaw
	pace
	// lossy allows the edit to delete data.
	lossy bool
}

// flaw is what makes a design that krop accepts a bad one for instances.
type flaw string

const (
	// rejectable designs have a child that its API server rejects.
	rejectable flaw = "rejectable"
	// unready designs have children that never become ready.
	unready flaw = "unready"
)

// pace is how instances get a design.
type pace string

const (
	stepwise pace = ""
	manual   pace = "manual" // as their users choose
	halted   pace = "halted"
)

// flaws and paces are those of edits, as often as they are listed.
var (
	flaws = append(slices.Repeat([]flaw{""}, 6), rejectable, unready)
	paces = append(slices.Repeat([]pace{stepwise}, 6), manual, halted)
)

// firstDesign has a resource on each plane.
func firstDesign() design {
	return design{nodes: []node{
		{"first", childKinds[0], "consumer", "a", hashed},
		{"second", dataKind, "provider", "a", hashed},
		{"third", childKinds[0], "host", "a", exact},
	}}
}

// numbered gives the design of a round's start a number that those of other rounds don't have.
func (d design) numbered(seed uint64) design {
	const perRound = 1000
	d.edit = int(seed) * perRound
	return d
}

// extras are the ids of resources that come and go.
var extras = []string{"fourth", "fifth", "sixth"}

// editsPerMove is how many edits there are for one that moves the API to its later version.
const editsPerMove = 12

// edited is the next design: a resource is added or dropped, or the kind, target or name of one changes.
func (d design) edited(random *rand.Rand) design {
	for {
		next := design{edit: d.edit + 1, nodes: slices.Clone(d.nodes), flaw: pick(random, flaws), pace: pick(random, paces)}
		next.later = d.later || random.IntN(editsPerMove) == 0
		next.change(random)
		if next.valid() && !slices.Equal(next.nodes, d.nodes) {
			return next
		}
	}
}

// corrected is the next design if instances have to get what this one says.
func (d design) corrected() design {
	d.edit, d.flaw, d.pace = d.edit+1, "", stepwise
	return d
}

func (d *design) change(random *rand.Rand) {
	at := random.IntN(len(d.nodes))
	switch changed := &d.nodes[at]; random.IntN(6) {
	case 0:
		d.nodes = append(d.nodes, node{pick(random, extras), pick(random, childKinds), pick(random, targets), pick(random, suffixes), pick(random, namings)})
	case 1:
		d.nodes = slices.Delete(d.nodes, at, at+1)
	case 2:
		changed.childKind = pick(random, childKinds)
	case 3:
		changed.target = pick(random, targets)
	case 4:
		changed.suffix = pick(random, suffixes)
	case 5:
		changed.naming = pick(random, namings)
	}
}

// valid says whether krop has to accept the design: ids and children are different ones. The first resource stays, since
// the others depend on it.
func (d design) valid() bool {
	ids, children := map[string]bool{}, map[string]bool{}
	for _, n := range d.nodes {
		ids[n.id], children[n.kind+n.target+n.suffix] = true, true
	}
	return ids["first"] && len(ids) == len(d.nodes) && len(children) == len(d.nodes)
}

// find is the resource of an id, or nil.
func (d design) find(id string) *node {
	at := slices.IndexFunc(d.nodes, func(n node) bool { return n.id == id })
	if at < 0 {
		return nil
	}
	return &d.nodes[at]
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// What a consumer may have: instances, and children on each plane. Many designs have two of those on one plane.
const (
	mostInstances = 6
	mostChildren  = 8
)

// allows says whether a consumer may have one more instance, beside this many.
func (d design) allows(instances int) bool {
	on := map[string]int{}
	for _, n := range d.nodes {
		on[n.target]++
	}
	return instances < mostInstances && (instances+1)*slices.Max(slices.Collect(maps.Values(on))) <= mostChildren
}

// object is the blueprint as a provider applies it.
func (d design) object() map[string]any {
	resources := []any{map[string]any{
		"id": settings, "externalRef": map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": settings, "namespace": "default"},
		},
	}}
	for _, n := range d.nodes {
		resources = append(resources, d.resourceOfBlueprint(n))
	}
	metadata := map[string]any{"name": blueprint}
	if d.lossy {
		ids := append([]string{"first", "second", "third"}, extras...)
		metadata["annotations"] = map[string]any{v1alpha1.AnnotationAllowDataLossOnce: strings.Join(ids, ",")}
	}
	return map[string]any{
		"apiVersion": "krop.opendefense.cloud/v1alpha1", "kind": "ResourceGraphDefinition", "metadata": metadata,
		"spec": map[string]any{
			"schema": d.schema(), "resources": resources,
			"limits": map[string]any{"instances": mostInstances, "children": map[string]any{
				"consumer": mostChildren, "provider": mostChildren, "host": mostChildren,
			}},
			"dataPolicy": map[string]any{"allowed": []string{"Orphan", "Retain"}},
			"rollout":    d.rollout(),
		},
	}
}

// unset is what a field has that nobody has written.
const unset = "unset"

func (d design) schema() map[string]any {
	const text = "string | default=" + unset
	first := map[string]any{"apiVersion": firstVersion, "spec": map[string]any{"text": text, noteField(firstVersion): text}}
	schema := first
	if d.later {
		first["conversion"] = map[string]any{
			"toCurrent":   map[string]any{noteField(laterVersion): "${schema.spec." + noteField(firstVersion) + "}"},
			"fromCurrent": map[string]any{noteField(firstVersion): "${schema.spec." + noteField(laterVersion) + "}"},
		}
		schema = map[string]any{
			"apiVersion": laterVersion, "spec": map[string]any{"text": text, noteField(laterVersion): text}, "previousVersions": []any{first},
		}
	}
	schema["group"], schema["kind"] = group, kind
	return schema
}

// noteField is what a version of the API calls the note.
func noteField(version string) string {
	if version == laterVersion {
		return "remark"
	}
	return "note"
}

// stepTimeout is longer than any fault, and short enough for a rollout to stop within a round.
const stepTimeout = "20s"

func (d design) rollout() map[string]any {
	settings := map[string]any{"stepTimeout": stepTimeout}
	switch d.pace {
	case manual:
		settings["strategy"] = string(v1alpha1.RolloutManual)
	case halted:
		settings["paused"] = true
	}
	return settings
}

// resourceOfBlueprint depends on the first resource, unless it is that.
func (d design) resourceOfBlueprint(n node) map[string]any {
	name, annotations, labels := "${schema.metadata.name}-"+n.suffix, map[string]any{
		textAnnotation: "${schema.spec.text}", theirsAnnotation: "${schema.spec.text}",
		keyAnnotation: "${schema.metadata.namespace}/${schema.metadata.name}",
	}, map[string]any{}
	of := map[string]any{
		"id": n.id, "target": n.target, "holdsData": n.childKind == dataKind,
		"externalFields": []string{fmt.Sprintf("metadata.annotations[%q]", theirsAnnotation)},
	}
	metadata := map[string]any{"annotations": annotations, "labels": labels}
	if n.target != "consumer" {
		metadata["namespace"] = "default"
		switch n.naming {
		case prefixed:
			of["naming"] = map[string]any{"prefix": "chaos-", "maxLength": 40}
		case exact: // what nobody else has, and may be there already
			of["naming"], of["conflictPolicy"] = map[string]any{"exact": true}, string(v1alpha1.ConflictAdopt)
			name = "${schema.metadata.annotations['" + v1alpha1.AnnotationConsumerCluster + "']}-${schema.metadata.namespace}-" + name
		}
	}
	switch {
	case n.id != "first":
		labels["first"] = "${first.metadata.name}"
		annotations[settingAnnotation] = "${" + settings + ".data.text}"
		if d.flaw == unready {
			of["readyWhen"] = []string{"${" + n.id + ".metadata.name == 'nobody'}"}
		}
	case d.flaw == rejectable:
		labels["first"] = "${schema.metadata.name + '!'}"
		fallthrough
	default:
		annotations[editAnnotation] = fmt.Sprint(d.edit)
	}
	metadata["name"] = name
	of["template"] = map[string]any{"apiVersion": "v1", "kind": n.kind, "metadata": metadata}
	return of
}

// matches says what is wrong unless a blueprint has the resources of the design, and no others.
func (d design) matches(spec map[string]any) error {
	own, _ := d.object()["spec"].(map[string]any)
	if want, has := idsOf(own), idsOf(spec); !slices.Equal(want, has) {
		return fmt.Errorf("it has the resources %v, and edit %d has %v", has, d.edit, want)
	}
	return nil
}

// idsOf are those of a blueprint's resources.
func idsOf(spec map[string]any) (ids []any) {
	resources, _ := spec["resources"].([]any)
	for _, each := range resources {
		ids = append(ids, each.(map[string]any)["id"])
	}
	return ids
}

// editOf is the number of the edit that a blueprint's resources are from.
func editOf(spec map[string]any) (int, error) {
	resources, _, _ := unstructured.NestedSlice(spec, "resources")
	for _, each := range resources {
		if value, found, _ := unstructured.NestedString(each.(map[string]any), "template", "metadata", "annotations", editAnnotation); found {
			return strconv.Atoi(value)
		}
	}
	return 0, errors.New("no edit has made this blueprint")
}
