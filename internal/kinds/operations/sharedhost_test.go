package operations

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

const notOpen = "of the shared host is not open to the provider"

func (s *setup) closeNamespaces() {
	s.config.SharedHost = sharedhost.NewGate(s.config.Planes)
	s.controller.SharedHost = s.config.SharedHost
}

func TestANewOperationIsRejectedForAClosedNamespace(t *testing.T) {
	s := prepare(t)
	s.closeNamespaces()
	const entry = "target: host, namespace: NS, " + ofConfigMaps + "}"
	for _, spec := range []string{"reads: [{id: all, " + entry + "]", "writes: [{" + entry + "]", "watch: {" + entry} {
		err := s.try(s.ctx, spec)
		if !apierrors.IsForbidden(err) {
			t.Fatalf("%s: got %v, want 403", spec, err)
		}
		s.contains(err.Error(), notOpen, "kubectl annotate")
	}
}

func TestARunDoesNotFollowItsConsumerIntoAClosedNamespace(t *testing.T) {
	for name, use := range map[string]string{"reads": "reads: [{id: all, ", "writes": "writes: [{"} {
		t.Run(name, func(t *testing.T) {
			s := prepare(t)
			s.program.Isolates = false
			s.closeNamespaces()
			s.replica()
			s.instance("alpha/shop", "", "")
			s.answers(returning("{apiVersion: v1, kind: ConfigMap}"))
			s.create(forAll + "backoffLimit: 0, " + use + "target: host, " + ofConfigMaps + "}]")
			s.await("Failed", func() string { return string(s.runFor("shop").Status.State) })
			s.contains(s.messages(), notOpen)
			s.equal(len(s.objects(configMaps)), 0)
		})
	}
}

func TestAnOperationOfAnEarlierReleaseKeepsItsNamespaceAndGetsNoOther(t *testing.T) {
	s := prepare(t)
	s.answers(returning("{apiVersion: v1, kind: ConfigMap}"))
	s.create("writes: [{target: host, namespace: NS, " + ofConfigMaps + "}]")
	earlier := s.operation()
	earlier.Status.HostExemptions = nil
	s.must(s.controller.operations.Report(s.ctx, earlier))
	s.closeNamespaces()
	s.set(int64(2), "spec", "parallelism")
	s.equal(s.operation().Status.HostExemptions, &v1alpha1.HostExemptions{Namespaces: []string{s.namespace}})
	s.replica()
	s.await("Succeeded", s.states)
	err := s.update(func(op *unstructured.Unstructured) {
		op.Object["spec"].(map[string]any)["writes"].([]any)[0].(map[string]any)["namespace"] = "kube-system"
	})
	if !apierrors.IsForbidden(err) {
		t.Errorf("got %v, want 403", err)
	}
}
