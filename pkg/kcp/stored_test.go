package kcp_test

import (
	"errors"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestAnExportIsNotTakenOverWhileKcpStoresInstances(t *testing.T) {
	w := start(t)
	const consumer testbed.User = "stored"
	if err := errors.Join(w.bed.AddUser(t.Context(), consumer), w.bed.AllowBinding(t.Context(), testbed.Provider, consumer)); err != nil {
		t.Fatal(err)
	}
	program := w.program(t, "crates", "Crate")
	w.apply(t, testbed.Provider, `{apiVersion: apis.kcp.io/v1alpha1, kind: APIResourceSchema, metadata: {name: stored.crates.demo.example.org},
  spec: {group: demo.example.org, scope: Namespaced, names: {plural: crates, singular: crate, kind: Crate, listKind: CrateList},
    versions: [{name: v1alpha1, served: true, storage: true, schema: {type: object}}]}}`)
	w.apply(t, testbed.Provider, `{apiVersion: apis.kcp.io/v1alpha2, kind: APIExport,
  metadata: {name: crates.demo.example.org, labels: {`+v1alpha1.LabelBlueprint+`: crates}},
  spec: {resources: [{name: crates, group: demo.example.org, schema: stored.crates.demo.example.org, storage: {crd: {}}}]}}`)
	w.bind(t, consumer, program.Export.Name, nil)
	poll.Within(patience).Passes(t, "kcp stores an instance", func() error {
		_, err := w.bed.Kubectl(consumer).Apply(t.Context(), "{apiVersion: demo.example.org/v1alpha1, kind: Crate, metadata: {namespace: default, name: a}}")
		return err
	})

	publisher := w.publisher(t)
	eventually(t, "the rejection names krop migrate", func() (bool, string) {
		_, _, err := publisher.Publish(t.Context(), program, nil)
		if err == nil {
			t.Fatal("the export was taken over")
		}
		return apierrors.IsConflict(err) && strings.Contains(err.Error(), "krop migrate"), err.Error()
	})

	w.kubectl(t, consumer, "delete", "crate/a")
	poll.Within(patience).Passes(t, "an empty export can be taken over", func() error { return publisher.Check(t.Context(), program) })
}
