package integration

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var offeredConsent = regexp.MustCompile(`"(\w+@[^"]+)"`)

// consentIn is the value that an error or a plan offers.
func consentIn(t *testing.T, text string) string {
	t.Helper()
	found := offeredConsent.FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("no consent is offered:\n%s", text)
	}
	return found[1]
}

func TestAMissingLineDeletesNestedDataOnlyWithAConsentThatCountsOnce(t *testing.T) {
	t.Parallel()
	provider, consumer := newMarket(t, "consents")
	provider.kubectl("krop", "prepare", "--offer-to", allUsers)
	const fields = `spec: {disk: "boolean | default=false"}`
	provider.sells("Cellar", fields, `{id: disk, holdsData: true, includeWhen: ["${schema.spec.disk}"],
  template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-disk"}}}`)
	houses := provider.sells("House", fields, `{id: cellar,
  template: {apiVersion: market.example.org/v1, kind: Cellar, metadata: {name: "${schema.metadata.name}"}, spec: {disk: "${schema.spec.disk}"}}}`)
	consumer.soonRunsKrop(true, "", "bind", houses, "--yes")
	house := func(spec map[string]any, consent string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "market.example.org/v1", "kind": "House", "spec": spec, "metadata": map[string]any{
			"name": "home", "annotations": map[string]any{v1alpha1.AnnotationAllowDataLoss: consent},
		}}}
	}
	applies := func(object *unstructured.Unstructured) (string, bool) {
		return consumer.tellsOfApplying(manifestOf(t, object), "--server-side", "--field-manager=gitops")
	}
	addsDisk := func(consent string) {
		eventually(t, "the disk is added", func() error {
			if said, isRejected := applies(house(map[string]any{"disk": true}, consent)); isRejected {
				return fmt.Errorf("rejected: %s", said)
			}
			return nil
		})
		consumer.kubectl("wait", "--for=create", "configmap/home-disk")
	}
	addsDisk("")
	said, _ := consumer.tellsOfApplying("apiVersion: market.example.org/v1\nkind: Cellar\nmetadata: {name: home, annotations: {"+v1alpha1.AnnotationProtected+": 'true'}}",
		"--server-side", "--dry-run=server")
	if !strings.Contains(said, "does not keep data whose namespace") || !strings.Contains(said, "home-disk") {
		t.Errorf("a new protection is not told what it can't keep: %s", said)
	}

	plan, _ := consumer.plans(house(map[string]any{}, ""))
	said, isRejected := applies(house(map[string]any{}, ""))
	tied := consentIn(t, said)
	if !isRejected || !strings.Contains(said, `loses the data of its resource "disk"`) || consentIn(t, plan) != tied {
		t.Fatalf("the write says %s\nand the plan %s", said, plan)
	}
	consumer.get(configMaps, "home-disk")
	if said, isRejected = applies(house(map[string]any{}, tied)); isRejected {
		t.Fatal(said)
	}
	consumer.kubectl("wait", "--for=delete", "configmap/home-disk")

	addsDisk(tied)
	if said, _ = applies(house(map[string]any{}, tied)); consentIn(t, said) == tied {
		t.Errorf("the consent fits the next disk too: %s", said)
	}
}
