package integration

import (
	"fmt"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestCommandLineTakesAChildOrABlueprint(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "puzzled")
	provider.publish("riddles", "Riddle", configMapOn(v1alpha1.TargetProvider),
		map[string]any{"id": "input", "externalRef": map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "given"}}},
		map[string]any{"id": "plain", "template": map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "question"}}},
		map[string]any{"id": "result", "template": map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "answer"}, "data": map[string]any{"size": "${string(int(input.data.size))}"},
		}})
	must(t, bindOfferings(t.Context(), consumer.user, "riddles"))
	made := consumer.makes(authored("riddles"), instance("Riddle", "hard", map[string]any{}))
	consumer.kubectl("create", "configmap", "given", "--from-literal=size=text")
	eventually(t, "krop why names the object that has the bad value", func() error {
		return consumer.isTold("riddle/hard", `ConfigMap of resource "result"`, "data.size of ConfigMap default/given", "kubectl edit configmap/given -n default")
	})

	must(t, consumer.isTold("cm/question", `configmap/question is the resource "plain" of riddle/hard.`, "riddle/hard is not ready"))
	if seen := consumer.sees("cm/question").Instance; seen.Name != "hard" {
		t.Errorf("the tree of a child is that of %+v", seen)
	}
	far := provider.child(configMaps, made, "provider")
	wantTexts(t, provider.kubectl("krop", "tree", "cm/"+far.GetName()), "of riddle/hard in workspace root:puzzled", "ERROR")

	_, err := bed.Kubectl(consumer.user).Run(t.Context(), "krop", "why", "cm/given")
	wantTexts(t, fmt.Sprint(err), "configmap/given is no instance")
	consumer.kubectl("annotate", "cm/given", v1alpha1.AnnotationInstance+"="+far.GetAnnotations()[v1alpha1.AnnotationInstance])
	_, err = bed.Kubectl(consumer.user).Run(t.Context(), "krop", "why", "cm/given")
	wantTexts(t, fmt.Sprint(err), "default/hard", "does not list it")

	wantTexts(t, provider.kubectl("krop", "tree", "rgd/riddles"), "rgd/riddles", "configmap/given (only read)", "└─ result")
	wantTexts(t, provider.kubectl("krop", "tree", "rgd/riddles", "-o", "mermaid"), `-->|"data.size"|`)
	wantTexts(t, provider.kubectl("krop", "consumers", "rgd/riddles"), "root:puzzled", consumer.cluster(), "ERROR")
	wantTexts(t, provider.kubectl("krop", "consumers", "rgd/riddles", "-o", "json"), `"path": "root:puzzled"`, `"workspace": "`+consumer.cluster())
	provider.kubectl("label", "rgd", "riddles", "counted=now") // otherwise krop counts now and then
	eventually(t, "krop why names the failed instance", func() error { return provider.isTold("rgd/riddles", "default/hard", "krop consumers rgd/riddles") })
	wantTexts(t, provider.kubectl("get", "rgd/riddles", "-o", "jsonpath={.status.notReady}"), `"count":1`, `"name":"hard"`, consumer.cluster(), "result")
	wantTexts(t, provider.kubectl("krop", "consumers", "rgd/riddles", "--not-ready"), "root:puzzled", "default/hard", `resource "result"`)
	wantTexts(t, provider.kubectl("krop", "consumers", "rgd/riddles", "--not-ready", "-o", "json"), `"name": "hard"`)
}
