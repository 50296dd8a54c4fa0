package crossplane_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const lockDefinition = `{spec: {group: a.io, names: {kind: Lock, plural: locks}, scope: Cluster, versions: [{name: v1, served: true,
  schema: {openAPIV3Schema: {type: object, required: [spec], properties: {spec: {type: object, properties: {
    size: {type: integer}, note: {type: string, nullable: true}, values: {type: object, x-kubernetes-preserve-unknown-fields: true},
    keys: {type: array, items: {type: object, properties: {id: {type: string}}}}}}}}}}]}}`

func withLocks(t *testing.T) crossplane.Options {
	t.Helper()
	known, err := builtin.New()
	if err == nil {
		err = known.Add(parse[*apiextensionsv1.CustomResourceDefinition](t, lockDefinition))
	}
	if err != nil {
		t.Fatal(err)
	}
	return crossplane.Options{Kinds: known}
}

func TestResourcesModeLosesWhatTheAPIServerPruned(t *testing.T) {
	text, notes, err := readApp(t, "", `patchSets: [{name: all, patches: [{fromFieldPath: spec.region}, {fromFieldPath: spec.size}]}], resources: [
  {name: base, base: {apiVersion: a.io/v1, kind: Lock, metadata: {labels: null, label: a},
    spec: {region: a, size: null, note: null, values: {a: null}, keys: [{id: a, ib: b}]}}},
  {name: set, base: {apiVersion: a.io/v1, kind: Lock}, patches: [{type: PatchSet, patchSetName: all},
    {type: ToCompositeFieldPath, fromFieldPath: status.id}, {fromFieldPath: spec.zone, policy: {fromFieldPath: Required}}]},
  {name: unknown, base: {apiVersion: a.io/v1, kind: Other, metadata: null, spec: {a: null}}, patches: [{type: PatchSet, patchSetName: all}]}]`,
	).Blueprint(withLocks(t))
	if err != nil {
		t.Fatal(err)
	}
	want := parse[[]any](t, `[
  {name: base, base: {apiVersion: a.io/v1, kind: Lock, metadata: {}, spec: {note: null, values: {a: null}, keys: [{id: a}]}}},
  {name: set, base: {apiVersion: a.io/v1, kind: Lock, spec: {}}, patches: [{type: FromCompositeFieldPath, fromFieldPath: spec.size},
    {type: ToCompositeFieldPath, fromFieldPath: status.id},
    {type: FromCompositeFieldPath, fromFieldPath: spec.zone, toFieldPath: status.pruned, policy: {fromFieldPath: Required}}]},
  {name: unknown, base: {apiVersion: a.io/v1, kind: Other, spec: {a: null}}, patches: [{type: PatchSet, patchSetName: all}]}]`)
	input := parse[*v1alpha1.ResourceGraphDefinition](t, text).Spec.Pipeline.Steps[0].Input
	if diff := cmp.Diff(want, parse[map[string]any](t, string(input.Raw))["resources"]); diff != "" {
		t.Error(diff)
	}
	if len(notes) != 1 || notes[0].Fatal || !strings.Contains(notes[0].Message, ": Lock (metadata.label, spec.keys.0.ib, spec.region, spec.zone).") {
		t.Errorf("want one warning with each field once, got %v", notes)
	}
}

func TestACopiedObjectIsPrunedFieldByField(t *testing.T) {
	apis, _ := crossplane.Read(parse[[]*unstructured.Unstructured](t, `[
{apiVersion: apiextensions.crossplane.io/v1, kind: CompositeResourceDefinition, spec: {group: example.org, names: {kind: XApp, plural: xapps},
  versions: [{name: v1, schema: {openAPIV3Schema: {properties: {spec: {type: object, properties: {
    lock: {type: object, properties: {id: {type: string}, region: {type: string}}}}}}}}}]}},
{apiVersion: apiextensions.crossplane.io/v1, kind: Composition, metadata: {name: one}, spec: {compositeTypeRef: {apiVersion: example.org/v1, kind: XApp},
  resources: [{name: a, base: {apiVersion: a.io/v1, kind: Lock, spec: {}}, patches: [
    {fromFieldPath: spec.lock, toFieldPath: "spec.keys[0]", policy: {fromFieldPath: Required}}, {fromFieldPath: spec.lock, toFieldPath: spec.values}]}]}}]`), nil)
	text, notes, err := apis[0].Blueprint(withLocks(t))
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0].Message, "Lock (spec.keys.0.region)") {
		t.Fatal(notes, err)
	}
	want := parse[[]any](t, `[{name: a, base: {apiVersion: a.io/v1, kind: Lock, spec: {}}, patches: [
  {type: FromCompositeFieldPath, fromFieldPath: spec.lock, toFieldPath: "spec.keys[0]", policy: {fromFieldPath: Required}, transforms: [
    {type: string, string: {type: Convert, convert: ToJson}}, {type: match, match: {patterns: [{type: regexp, regexp: ".*", result: {}}]}}]},
  {type: FromCompositeFieldPath, fromFieldPath: spec.lock.id, toFieldPath: "spec.keys[0].id"},
  {type: FromCompositeFieldPath, fromFieldPath: spec.lock, toFieldPath: spec.values}]}]`)
	input := parse[*v1alpha1.ResourceGraphDefinition](t, text).Spec.Pipeline.Steps[0].Input
	if diff := cmp.Diff(want, parse[map[string]any](t, string(input.Raw))["resources"]); diff != "" {
		t.Error(diff)
	}
}
