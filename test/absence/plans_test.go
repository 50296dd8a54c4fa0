package absence

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// rackBlueprint has children that depend on an object that it reads, and a nested crate whose data does.
const rackBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: racks}
spec:
  schema:
    group: test.example.org
    apiVersion: v1alpha1
    kind: Rack
    spec: {extra: '[]string | default=[]'}
  resources:
  - id: list
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: list}}
  - id: boxes
    holdsData: true
    forEach: [{x: "${schema.spec.extra + list.data.names.split(',')}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "box-${x}"}}
  - id: tags
    forEach: [{x: "${list.data.names.split(',')}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "tag-${x}"}}
  - id: inner
    template:
      apiVersion: test.example.org/v1alpha1
      kind: Crate
      metadata: {name: inner}
      spec: {extra: "${schema.spec.extra + list.data.names.split(',')}"}
`

func newRacks(t *testing.T, name string) scene {
	t.Helper()
	s := newScene(t, name).bind()
	s.bindTo(s.provider, "crates")
	s.apply(s.provider, rackBlueprint)
	s.bindTo(s.consumer, "racks")
	s.list("a,b,c")
	return s
}

func (s scene) list(names string) {
	s.Helper()
	s.apply(s.consumer, "apiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: default, name: list}\ndata: {names: '"+names+"'}")
}

func (s scene) applyRack(annotations, spec string) {
	s.Helper()
	s.apply(s.consumer, strings.Replace(crate("rack", annotations, spec), "Crate", "Rack", 1))
}

func (s scene) awaitRack() {
	s.Helper()
	s.kubectl(s.consumer, "wait", "rack/rack", "--for=condition=Ready", "--timeout="+patience.String())
}

func TestLongOnlyAUsersChangeDeletesDataAlsoInNestedInstances(t *testing.T) {
	t.Parallel()
	s := newRacks(t, "reader")
	s.applyRack("", "extra: [p, q]")
	s.awaitRack()
	before := s.children()

	s.list("a")
	found := s.awaitOrphans("box-b ReferenceChanged HoldsData", "box-c ReferenceChanged HoldsData", "inner-b ReferenceChanged HoldsData", "inner-c ReferenceChanged HoldsData")
	before = before.without("tag-[bc]")
	s.awaitChildren(before)
	s.awaitRack()

	s.applyRack("", "extra: [p]")
	s.awaitChildren(before.without("*-q"))
	s.applyRack(v1alpha1.AnnotationPaused+`: "true"`, "")
	s.applyRack("", "")
	s.awaitChildren(before.without("*-[pq]"))

	s.kubectl(s.provider, "krop", "orphans", "delete", found["box-c"].Name)
	s.list("a,b")
	s.awaitOrphans("inner-c ReferenceChanged HoldsData")
	before["tag-b"] = s.children()["tag-b"]
	s.awaitChildren(before.without("*-[pq]", "box-c"))

	s.kubectl(s.consumer, "delete", "rack/rack", "--timeout="+patience.String())
	s.awaitChildren(uids{})
	s.awaitOrphans()
}

func TestLongARevisionOnlyDeletesDataThatAllowDataLossHasNamed(t *testing.T) {
	t.Parallel()
	s := newScene(t, "revised").bind()
	pinned := v1alpha1.AnnotationGraphRevision + `: "1"`
	s.applyCrate("named", pinned, "")
	s.applyCrate("grows", pinned, "data: false")

	// Admission sees no extras that this edit deletes, since there are none yet.
	edited, _, _ := strings.Cut(strings.Replace(crateBlueprint, "-disk", "-drive", 1), "  - id: extras")
	s.apply(s.provider, strings.Replace(edited, "{name: crates}", "{name: crates, annotations: {"+v1alpha1.AnnotationAllowDataLoss+": disk}}", 1))
	s.applyCrate("grows", pinned, "data: false, extra: [more]")
	before := s.children()

	latest := v1alpha1.AnnotationGraphRevision + ": " + v1alpha1.RevisionLatest
	s.applyCrate("named", latest, "")
	s.applyCrate("grows", latest, "data: false, extra: [more]")
	s.awaitOrphans("grows-more RevisionChanged HoldsData")
	before["named-drive"] = s.children()["named-drive"]
	s.awaitChildren(before.without("named-disk"))

	// The data policy also counts for an orphan whose resource is gone.
	s.apply(s.consumer, crate("grows", latest+", "+v1alpha1.AnnotationDataPolicy+": Retain", "data: false, extra: [more]"))
	s.kubectl(s.consumer, "delete", "crate/grows")
	if !strings.Contains(s.kubectl(testbed.Host, "get", "secrets", "-o=jsonpath={.items[*].metadata.uid}"), string(before["grows-more"])) {
		t.Error("the retained orphan is deleted")
	}
}

func TestLongAParentProtectsItsNestedInstanceAndGoesWhenThatAPIIsWithdrawn(t *testing.T) {
	t.Parallel()
	s := newRacks(t, "parent")
	s.applyRack("", "")
	s.awaitRack()
	before := s.children()
	s.applyRack(protected, "")
	s.kubectl(s.consumer, "delete", "apibinding/crates")
	s.awaitOrphans("inner BindingDeleted Protected")
	s.bind().awaitSynced("inner")
	s.awaitChildren(before)

	s.kubectl(s.provider, "annotate", "rgd/crates", v1alpha1.AnnotationForceDelete+"=true")
	s.kubectl(s.provider, "delete", "rgd/crates", "--timeout="+patience.String())
	s.kubectl(s.consumer, "annotate", "rack/rack", v1alpha1.AnnotationProtected+"-")
	s.kubectl(s.consumer, "delete", "rack/rack", "--timeout="+patience.String())
	s.awaitChildren(uids{})
}
