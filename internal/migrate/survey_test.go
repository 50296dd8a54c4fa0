package migrate

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

func TestAControllerThatWasJustRunningBlocks(t *testing.T) {
	for resource, sign := range map[schema.GroupVersionResource]string{
		configMaps: "{apiVersion: v1, kind: ConfigMap, metadata: {name: record, labels: {" + labelLiveness + `: "true"}}, data: {lastReconciled: %q}}`,
		leases:     "{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: " + oldLease + "}, spec: {renewTime: %q}}",
	} {
		t.Run(resource.Resource, func(t *testing.T) {
			s := newScene(t)
			for age, want := range map[time.Duration]bool{0: true, quietPeriod: false} {
				s.add(resource, sign, time.Now().Add(-age).Format(metav1.RFC3339Micro))
				s.survey()
				if blocks := strings.Contains(fmt.Sprint(s.m.blockers), "krop-controller was running"); blocks != want {
					t.Errorf("after %s: %v", age, s.m.blockers)
				}
			}
		})
	}
}

func TestAFinalizerThatComesBackStopsTheMigration(t *testing.T) {
	s := newScene(t)
	s.survey()
	s.proxy.Fail(func(_ http.ResponseWriter, request *http.Request) bool {
		if request.Method == http.MethodGet {
			s.patch(blueprints, "crates", "metadata: {finalizers: [%s]}", oldFinalizer)
		}
		return false
	})
	if err := s.m.releaseBlueprints(s.ctx); !isFinal(err) {
		t.Errorf("got %v", err)
	}
}

func TestThePlanNamesWhatWouldNotStayAsItIs(t *testing.T) {
	s := newScene(t)
	if s.survey(); len(s.m.changes) > 0 {
		t.Fatal(s.m.changes)
	}
	for _, name := range []string{"childless", "sharing", "nested", "invalid", "watched", "deleted"} {
		s.addCrate(name)
	}
	s.addChild("extra", s.get(crates, "a"))
	s.erase(configMaps, "childless-data")
	s.patch(configMaps, "sharing-data", "metadata: {labels: {%s: another}}", v1alpha1.LabelConsumerCluster)
	s.patch(crates, "nested", "metadata: {labels: {%s: parent}}", v1alpha1.LabelInstanceUID)
	s.patch(crates, "invalid", "spec: {text: 1}")
	s.patch(crates, "watched", "metadata: {finalizers: [example.org/other]}")
	s.must(s.of(crates).Delete(s.ctx, "deleted", metav1.DeleteOptions{}))
	s.add(configMaps, `{apiVersion: v1, kind: ConfigMap, metadata: {name: record, labels: {%s: "true", %s: %s, %s: lost}}}`,
		labelLiveness, v1alpha1.LabelBlueprint, crateExport, v1alpha1.LabelInstanceUID)
	s.survey()
	s.says(s.m.changes, "no longer needs configmaps default/extra", "new child configmaps default/childless-data", "example.org/other",
		"is being deleted", "liveness record record")
	s.says(s.m.blockers, "needs configmaps default/sharing-data", "child of another instance", "Correct Crate invalid")
}

func TestAValueThatDependsOnTheUIDIsAChange(t *testing.T) {
	s := newScene(t)
	s.add(blueprints, "%s", strings.Replace(crateBlueprint, "kind: ConfigMap,", `kind: ConfigMap, data: {password: "${schema.metadata.uid}"},`, 1))
	s.survey()
	s.says(s.m.changes, "reads metadata.uid")
}

func TestWhatCouldKeepAnInstanceFromComingBackBlocks(t *testing.T) {
	s := newScene(t)
	const head = "{apiVersion: admissionregistration.k8s.io/v1, metadata: {name: crates}, "
	s.add(policies, head+`kind: ValidatingAdmissionPolicy, spec: {validations: [{expression: "true"}],
	  matchConstraints: {resourceRules: [{apiGroups: [example.org], apiVersions: ["*"], operations: [CREATE], resources: [crates]}]}}}`)
	s.add(policyBindings, head+"kind: ValidatingAdmissionPolicyBinding, spec: {policyName: crates, validationActions: [Deny]}}")
	s.patch(kcp.Bound(), "crates", "status: {boundResources: [{group: example.org, resource: crates}]}")
	s.survey()
	s.says(s.m.blockers, "validatingadmissionpolicybinding/crates", "has to accept the claim on configmaps")

	s.patch(blueprints, "crates", "spec: {schema: {kind: Box}}")
	s.must(s.m.survey(s.ctx))
	s.says(s.m.blockers, "instead of "+crateExport)
	s.add(blueprints, "%s", strings.Replace(crateBlueprint, "name: crates", "name: twin", 1))
	s.must(s.m.survey(s.ctx))
	s.says(s.m.blockers, "Several blueprints publish")
}

func TestABindingThatHasOtherKindsTooIsNotDeleted(t *testing.T) {
	s := newScene(t)
	s.hideOldKind()
	s.patch(kcp.Bound(), "crates", "status: {boundResources: [{group: %s, resource: %s, storageVersions: [v1alpha1]}, {resource: others}]}",
		blueprints.Group, blueprints.Resource)
	s.must(s.m.findBlueprints(s.ctx))
	s.says(s.m.blockers, "also binds other kinds")
}

func TestAnOlderFileKeepsItsInstancesAndNamesWhatItLacks(t *testing.T) {
	s := newScene(t)
	s.addCrate("b")
	a, _ := s.survey()
	for _, i := range a.Instances {
		s.must(s.m.handOver(s.ctx, a, i))
		s.erase(crates, i.Object.GetName())
	}
	a.Instances = a.Instances[:1]
	s.hideOldKind()
	_, kept := s.survey()
	s.says(kept.Children, "a-data")
	s.says(s.m.changes, "is behind", "no longer stores Crate a", "b-data (consumer) was handed over")

	a.Begun = true
	s.erase(configMaps, "a-data")
	s.survey()
	s.says(s.m.changes, "All children of Crate a")
}

func TestAFileThatDoesNotFitTheWorkspaceKeepsItsInstances(t *testing.T) {
	s := newScene(t)
	a, _ := s.survey()
	s.erase(crates, "a")
	a.Begun = true
	s.says(s.m.survey(s.ctx), "ahead of the workspace")
	s.m.saved.Definition.SetUID("earlier")
	s.says(s.m.survey(s.ctx), "was created again")
	s.says(s.m.saved.APIs[0].Instances, "Crate a")
}

func TestConsumersOnAShardThatCannotBeSeenBlock(t *testing.T) {
	s := newScene(t)
	s.add(endpoints, "{apiVersion: apis.kcp.io/v1alpha1, kind: APIExportEndpointSlice, metadata: {name: %s}, status: {endpoints: [{url: a}, {url: b}]}}", crateExport)
	s.survey()
	s.says(s.m.blockers, "consumers on other shards")
}
