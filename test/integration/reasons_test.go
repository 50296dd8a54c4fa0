package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAnInstanceWaitsForANameThatIsTakenTwoLevelsBelow(t *testing.T) {
	t.Parallel()
	consumer := newGrower(t, "crowded")
	eventually(t, "kcp has applied the claims of all three bindings", func() error {
		_, err := consumer.in(trees.resource).Create(t.Context(), nestedInstance(trees, "ash", "hello"), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	})
	consumer.kubectl("create", "configmap", mapOf("elm"))
	tree := nestedInstance(trees, "elm", "hello")
	_, err := consumer.in(trees.resource).Create(t.Context(), tree, metav1.CreateOptions{})
	wantTexts(t, fmt.Sprint(err), v1alpha1.AnnotationWaitForOthers)

	tree.SetAnnotations(map[string]string{v1alpha1.AnnotationWaitForOthers: "true"})
	created, err := consumer.in(trees.resource).Create(t.Context(), tree, metav1.CreateOptions{})
	must(t, err)
	if branch := row(created, "branch"); branch["state"] != string(v1alpha1.StatePending) || branch["reason"] != v1alpha1.ReasonNestedBlocked {
		t.Errorf("the branch is %v", branch)
	}
	consumer.kubectl("delete", "configmap", mapOf("elm"))
	eventually(t, "the leaf has its child", func() error { return consumer.has(configMaps, mapOf("elm"), "hello", "data", "text") })
	eventually(t, "the branch says what its status lacks", func() error {
		return consumer.has(branches.resource, branchOf("elm"), "leaf.status.token", "status", "composition", "statusWaitingFor")
	})
}

func TestThePlanOfABlueprintOfKroNamesTheImport(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "kro.yaml")
	must(t, os.WriteFile(file, []byte("apiVersion: kro.run/v1alpha1\nkind: ResourceGraphDefinition\nmetadata: {name: apps}\n"), 0o600))
	_, err := bed.Kubectl(theOffers(t).user).Run(t.Context(), "krop", "plan", "-f", file)
	wantTexts(t, fmt.Sprint(err), "krop import")
}
