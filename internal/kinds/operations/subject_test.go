package operations

import (
	"context"
	"net/http"
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

func TestNothingIsWrittenForAnInstanceThatIsHeldOrphanedOrReplacedDuringTheCall(t *testing.T) {
	s := start(t)
	for _, name := range []string{"alpha/held", "beta/orphan", "gamma/replaced"} {
		s.instance(name, "", "")
	}
	released := make(chan struct{})
	s.answersBy(func(ctx context.Context, _ *fnv1.RunFunctionRequest) string {
		select {
		case <-released:
		case <-ctx.Done():
		}
		return returning(configMap("backup", ""))
	})
	s.create(forAll + writesConfigMaps + "parallelism: 3")
	s.awaitCalls(3)
	for name, status := range map[string]string{
		"alpha/held":  "composition: {hold: token}",
		"beta/orphan": "conditions: [{type: Synced, status: 'False', reason: " + v1alpha1.ReasonOrphaned + "}]",
	} {
		stored, err := s.instances.Get(s.ctx, s.instanceKey(name))
		s.must(err)
		next := stored.DeepCopy()
		next.Object["status"] = s.parse("{kind: Database, status: {" + status + "}}").Object["status"]
		_, err = s.instances.Record(s.ctx, stored, next)
		s.must(err)
	}
	s.must(s.instances.Delete(s.ctx, s.instanceKey("gamma/replaced")))
	s.instance("gamma/replaced", "", "")
	close(released)
	s.await("Succeeded held:Skipped orphan:Skipped replaced:Skipped", s.states)
	s.equal(s.contents(), "")
}

func TestARunOverwritesNoChildOfAnotherInstance(t *testing.T) {
	s := start(t)
	s.instance("alpha/one", "", "")
	s.put(configMaps, "{apiVersion: v1, kind: ConfigMap, data: {of: beta}, metadata: {name: taken, namespace: NS, labels: {"+
		v1alpha1.LabelInstanceUID+": another, "+v1alpha1.LabelConsumerCluster+": beta}}}")
	s.answers(returning(configMap("taken", "of: alpha")))
	s.create(onRequest + forAll + "writes: [{exactNames: true, " + ofConfigMaps + "}]")
	s.contains(s.runFor("one").Status.Message, "belongs to an instance")
	s.equal(s.contents(), "taken=map[of:beta]")
}

func TestAnOperationIsRejectedWhileItsAuthorsRightsCannotBeRead(t *testing.T) {
	s := prepare(t)
	s.failing(http.MethodPost, "subjectaccessreviews")
	if err := s.try(registry.WithAuthor(s.ctx, &user.DefaultInfo{Name: "ann"}), writesConfigMaps); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("got %v", err)
	}
}
