package operations

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// These kinds decide which claims krop bind does not limit to the blueprint's own objects.
func TestAnOperationWidensOnlyTheClaimsOfItsOwnBlueprint(t *testing.T) {
	s := prepare(t)
	s.create(forAll + "writes: [{target: consumer, " + ofConfigMaps + "}, {apiVersion: v1, kind: Secret}]")
	for program, want := range map[*engine.Program][]schema.GroupKind{
		s.program: {{Kind: "ConfigMap"}},
		{Blueprint: "caches", Export: v1alpha1.ExportKey{Cluster: provider}}:   nil,
		{Blueprint: "databases", Export: v1alpha1.ExportKey{Cluster: "other"}}: nil,
	} {
		got, err := s.controller.ConsumerKinds(s.ctx, program)
		s.must(err)
		s.equal(got, want)
	}
}

func TestARunDoesNotWaitForAnotherJobOfTheSameName(t *testing.T) {
	s := prepare(t)
	stop := s.replica()
	s.answers(returning(job))
	s.create("writes: [{target: host, apiVersion: batch/v1, kind: Job, namespace: NS, wait: true}]")
	s.awaitJobs(1)
	stop()
	name := s.objects(jobs)[0].GetName()
	s.must(s.client.Resource(jobs).Namespace(s.namespace).Delete(s.ctx, name, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}))
	s.put(jobs, strings.Replace(job, "spec:", "metadata: {namespace: NS, name: "+name+"}, spec:", 1))
	s.completeJobs()
	s.replica()
	s.await("true", func() string { return fmt.Sprint(s.runs()[0].Status.State.IsFinished()) })
	s.equal(s.states(), "Failed")
	s.contains(s.messages(), "was deleted before krop saw it complete")
}
