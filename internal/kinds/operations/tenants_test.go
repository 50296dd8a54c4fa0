package operations

import (
	"fmt"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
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

func TestAnOperationNeedsItsRightsOnTheHostsOfItsBlueprint(t *testing.T) {
	s, host := prepareWithHost(t)
	identity, err := plane.IdentifyHost(s.ctx, discovery.NewDiscoveryClientForConfigOrDie(server.Admin).RESTClient(), "")
	s.must(err)
	// krop may only identify this Host. On the shared one, it may do all.
	const head = "{apiVersion: rbac.authorization.k8s.io/v1, metadata: {name: NS, namespace: kube-system}, "
	for resource, object := range map[string]string{
		"roles":        `kind: Role, rules: [{apiGroups: [""], resources: [namespaces], verbs: [get]}]}`,
		"rolebindings": "kind: RoleBinding, roleRef: {kind: Role, name: NS}, subjects: [{kind: User, name: NS}]}",
	} {
		_, err := s.client.Resource(rbacv1.SchemeGroupVersion.WithResource(resource)).Namespace("kube-system").Create(s.ctx, s.parse(head+object), metav1.CreateOptions{})
		s.must(err)
	}
	limited := rest.CopyConfig(server.Admin)
	limited.Impersonate.UserName = s.namespace
	s.await(identity, func() string { // it is empty until the role has taken effect
		seen, err := plane.IdentifyHost(s.ctx, discovery.NewDiscoveryClientForConfigOrDie(limited).RESTClient(), "")
		s.must(err)
		return seen
	})
	host.connection, err = s.config.Planes.ConnectHost(limited, v1alpha1.HostSpec{Identity: identity})
	s.must(err)
	s.Cleanup(host.connection.Close)
	s.program.Hosts = []string{"eu"}
	err = s.try(s.ctx, forAll+"writes: [{target: host, namespace: NS, "+ofConfigMaps+"}]")
	if !apierrors.IsForbidden(err) {
		t.Fatalf("got %v, want 403", err)
	}
	s.contains(err.Error(), engine.DescribeHost("eu"))
}
