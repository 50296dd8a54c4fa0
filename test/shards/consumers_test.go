package shards

import (
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestEveryPlacementIsServed(t *testing.T) {
	newScene(t).each(placements, func(s scene, c consumer) {
		s.must(mentions(s.kubectl(c.user, "get", "logicalcluster", "cluster", "-o", "yaml"), "core.kcp.io/shard: "+c.shard))
		if err := s.create(c, "invalid", "huge"); !apierrors.IsInvalid(err) {
			s.Errorf("an invalid project: %v", err)
		}
		s.lives(c, "shop")
	})
}

func TestADeletedChildComesBackWithAnEvent(t *testing.T) {
	newScene(t).each(crossing, func(s scene, c consumer) {
		p := s.order(c, "repaired")
		s.must(s.remove(p.account))
		s.find(c.user, accounts, p.account.GetName())
		s.eventually(func() error {
			return mentions(s.kubectl(c.user, "get", "events", "--field-selector=involvedObject.name=repaired"), "Recreated")
		})
	})
}

func TestAUsageProtects(t *testing.T) {
	newScene(t).each(crossing, func(s scene, c consumer) {
		p := s.order(c, "used")
		s.kubectl(c.user, "krop", "bind", "root:krop:"+kcp.UsageExport)
		s.kubectl(c.user, "apply", "-f", "testdata/usage.yaml")
		s.eventually(func() error { return mentions(fmt.Sprint(s.remove(p.instance, dryRun...)), "it is audited") })
		s.kubectl(c.user, "delete", "-f", "testdata/usage.yaml")
		s.eventually(func() error { return s.remove(p.instance) })
		s.awaitDeleted(p)
	})
}

func TestAConsumersQuotaHolds(t *testing.T) {
	newScene(t).each(crossing, func(s scene, c consumer) {
		s.kubectl(c.user, "create", "quota", "none", "--hard=count/"+export+"=0")
		defer s.awaitServed(c)
		defer s.kubectl(c.user, "delete", "quota", "none")
		s.eventually(func() error { return mentions(fmt.Sprint(s.create(c, "more", "small", dryRun...)), "exceeded quota") })
	})
}

func TestAProvidersPolicyHolds(t *testing.T) {
	newScene(t).each(crossing, func(s scene, c consumer) {
		s.kubectl(c.provider, "apply", "-f", "testdata/policy.yaml")
		defer s.kubectl(c.provider, "delete", "-f", "testdata/policy.yaml")
		s.eventually(func() error {
			return mentions(fmt.Sprint(s.create(c, "default", "small", dryRun...)), "not named after its namespace")
		})
		s.order(c, "allowed")
	})
}

func TestInstancesNestAcrossShards(t *testing.T) {
	s := newScene(t)
	outer := consumer{"teams", beta, providerOnRoot}
	s.must(outer.join(s.Context()))
	s.must(bed.PrepareProvider(s.Context(), outer.user))
	s.kubectl(outer.user, "apply", "-f", "testdata/teams.yaml")
	s.kubectl(outer.user, "wait", "rgd/teams", "--for=condition=Ready", "--timeout="+patience.String())
	s.each([]consumer{rootOfRoot, betaOfRoot}, func(s scene, c consumer) {
		s.must(bed.AllowBinding(s.Context(), outer.user, c.user))
		s.must(consumer{c.user, c.shard, outer.user}.bind(s.Context(), "teams.teams.example.org"))
		_, err := bed.Kubectl(c.user).Apply(s.Context(), "apiVersion: teams.example.org/v1\nkind: Team\nmetadata: {name: nested}\nspec: {lead: anna}")
		s.must(err)
		inner := s.project(c, "nested")
		s.eventually(func() error {
			return mentions(s.kubectl(c.user, "get", "team", "nested", "-o", "jsonpath={.status.registry}"), inner.record.GetName())
		})
		s.kubectl(c.user, "patch", "project", "nested", "--type=merge", "-p", `{"spec":{"owner":"bert"}}`)
		s.kubectl(c.user, "wait", "project/nested", "--for=jsonpath={.spec.owner}=anna", "--timeout="+patience.String())
		s.kubectl(c.user, "delete", "team", "nested", "--timeout="+patience.String())
		s.awaitDeleted(inner)
	})
}

func TestADeletedBindingCleansUp(t *testing.T) {
	newScene(t).each([]consumer{{"leaves-beta", beta, providerOnRoot}, {"leaves-root", root, providerOnBeta}}, func(s scene, c consumer) {
		s.must(c.join(s.Context()))
		s.unbind(s.order(c, "shop"))
	})
}

// unbind deletes the binding of a project's consumer, and waits until the children are gone.
func (s scene) unbind(p project) {
	s.Helper()
	name := s.kubectl(p.user, "get", "apibindings", "-o", `jsonpath={.items[?(@.spec.reference.export.name=="`+export+`")].metadata.name}`)
	s.kubectl(p.user, "delete", "apibinding", name, "--wait=false")
	s.awaitDeleted(p)
}

func TestASecondReplicaServesAllShardsAndTakesOver(t *testing.T) {
	s := newScene(t)
	s.startSecondReplica()
	var all []project
	for i, replica := range []*testbed.Server{bed.Krop, bed.SecondKrop} {
		bed.Proxies.Krop.Lead(replica.Address())
		for _, c := range placements {
			s.awaitServed(c)
			all = append(all, s.order(c, fmt.Sprint("replica-", i)))
			s.awaitReconciled(all[len(all)-1])
		}
	}
	bed.Krop.Kill()
	for _, p := range all {
		s.awaitReconciled(p)
	}
}
