package integration

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// edited is the blueprint of volumes with some texts replaced.
func editedVolumes(t *testing.T, replacements ...string) string {
	t.Helper()
	before := readTestdata(t, "volumes.yaml")
	after := strings.NewReplacer(replacements...).Replace(before)
	if after == before {
		t.Fatalf("the blueprint has none of %q", replacements)
	}
	return after
}

// tellsOfApplying runs kubectl apply, and returns all that it prints, and whether that failed.
func (a actor) tellsOfApplying(manifest string, flags ...string) (string, bool) {
	a.t.Helper()
	output, err := bed.Kubectl(a.user).RunWithInput(a.t.Context(), manifest, append([]string{"apply", "-f", "-"}, flags...)...)
	if failed := (*testbed.CommandError)(nil); err != nil && !errors.As(err, &failed) {
		a.t.Fatal(err)
	}
	return output.Stdout + output.Stderr, err != nil
}

// previews runs krop plan with a blueprint.
func (a actor) previews(manifest string) (string, v1alpha1.BlueprintChanges) {
	a.t.Helper()
	blueprint := &unstructured.Unstructured{}
	must(a.t, yaml.Unmarshal([]byte(manifest), blueprint))
	text, _ := a.plans(blueprint)
	a.t.Log("\n" + text)
	printed, code := a.plans(blueprint, "-o", "json")
	var plan struct{ Changes v1alpha1.BlueprintChanges }
	if err := json.Unmarshal([]byte(printed), &plan); err != nil || code != 1 {
		a.t.Fatalf("exit code %d, %v:\n%s", code, err, printed)
	}
	return text, plan.Changes
}

func wantTexts(t *testing.T, in string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(in, text) {
			t.Errorf("%q is missing in:\n%s", text, in)
		}
	}
}

func TestADryRunOfABlueprintSaysWhatItDoesToInstances(t *testing.T) {
	t.Parallel()
	provider, consumer := newVolumes(t, "previews")
	consumer.makesVolume("one", "")
	consumer.makesVolume("two", "")
	before := consumer.get(volumes, "one").GetResourceVersion()

	changed := editedVolumes(t, `{name: "${schema.metadata.name}-plain"}`, `{name: "${schema.metadata.name}-plain"}`+"\n      data: {secret: \"${schema.spec.text}\", known: constant}",
		"namespace: default, name: \"${schema.metadata.name}-far\"}\n      data: {text: \"${schema.spec.text}\"", "namespace: default, name: \"${schema.metadata.name}-far\"}\n      data: {text: \"new ${schema.spec.text}\"")
	said, failed := provider.tellsOfApplying(changed, "--dry-run=server")
	if failed {
		t.Fatal(said)
	}
	wantTexts(t, said, "this change affects 2 of 2 instances in 1 workspace", "objects on the consumer plane: 2 to change", "objects on the provider plane: 2 to change")

	text, changes := provider.previews(changed)
	wantTexts(t, text, "2 × configmap", "data.known: \"constant\"", "data.secret: (hidden)", `"hello" → "new hello"`)
	if changes.Affected != 2 || changes.Examined != 2 || len(changes.Examples) != 2 || len(changes.LostData) > 0 {
		t.Errorf("%+v", changes)
	}
	if now := consumer.get(volumes, "one").GetResourceVersion(); now != before {
		t.Error("a dry run has changed an instance")
	}
	if revision, _, _ := unstructured.NestedInt64(provider.blueprint("volumes").Object, "status", "revision"); revision != 1 {
		t.Errorf("the blueprint has revision %d after dry runs", revision)
	}
}

func TestAnEditThatDeletesDataHasToBeAcknowledged(t *testing.T) {
	t.Parallel()
	provider, consumer := newVolumes(t, "losses")
	consumer.makesVolume("kept", "")
	consumer.makesVolume("retained", "Retain") // which would go on with an empty one
	renamed := editedVolumes(t, "-near", "-renamed")
	for _, flags := range [][]string{{"--dry-run=server"}, nil} {
		said, failed := provider.tellsOfApplying(renamed, flags...)
		if !failed {
			t.Errorf("%v: the edit was accepted", flags)
		}
		wantTexts(t, said, "the change deletes the data of 2 instances, for example default/", "are released instead", `krop.opendefense.cloud/allow-data-loss`, `"near@`)
	}
	text, changes := provider.previews(renamed)
	wantTexts(t, text, "default/kept", "would lose data: near", "replace", "- release   near")
	if len(changes.LostData) != 1 || changes.LostData[0] != "near" {
		t.Errorf("lost: %v", changes.LostData)
	}
	must(t, consumer.has(configMaps, "kept-near", "hello", "data", "text"))

	allowed := strings.Replace(renamed, "name: volumes\n", "name: volumes\n  annotations: {krop.opendefense.cloud/allow-data-loss: near}\n", 1)
	if said, failed := provider.tellsOfApplying(allowed); failed {
		t.Fatal(said)
	}
	eventually(t, "the data is replaced", func() error {
		if err := consumer.has(configMaps, "kept-renamed", "hello", "data", "text"); err != nil {
			return err
		}
		if err := consumer.has(configMaps, "retained-renamed", "hello", "data", "text"); err != nil {
			return err
		}
		return consumer.missing(configMaps, "kept-near")
	})
	must(t, consumer.has(configMaps, "retained-near", "hello", "data", "text"))

	// The annotation only allows what it names.
	if said, failed := provider.tellsOfApplying(strings.Replace(allowed, "-far", "-farther", 1)); !failed {
		t.Error("an edit that deletes other data was accepted: " + said)
	}
}
