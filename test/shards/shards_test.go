package shards

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/test/testbed"
)

func restart(ctx context.Context, shard string) error {
	bed.Shard(shard).Kill()
	return bed.Shard(shard).Start(ctx)
}

func TestAShardThatHangsCostsNothing(t *testing.T) {
	shard := bed.Shard(beta)
	newScene(t).outage("hangs", shard.Pause, func(context.Context) error { shard.Resume(); return nil })
}

func TestAShardThatIsDownCostsNothing(t *testing.T) {
	shard := bed.Shard(beta)
	newScene(t).outage("down", shard.Kill, func(ctx context.Context) error { return shard.Start(ctx) })
}

// outage has the second shard fail until those on the root shard have done their work. So none of that can have waited for it.
func (s scene) outage(name string, begin func(), end func(context.Context) error) {
	leaves := consumer{testbed.User("leaves-while-" + name), root, providerOnRoot}
	s.must(leaves.join(s.Context()))
	leaving, all := s.order(leaves, name), map[consumer]project{}
	for _, c := range placements {
		all[c] = s.order(c, name)
	}
	s.step("meanwhile", func(s scene) {
		begin()
		s.finally(end)
		s.lives(rootOfRoot, name+"-at-once")
		s.awaitNamed(beta, check.ShardDown, shardUp)
		s.unbind(leaving)
		s.restartKrop()
		s.lives(rootOfRoot, name+"-restarted")
		s.must(mentions(s.kubectl(providerOnRoot, "krop", "consumers", "rgd/projects"), rootOfRoot.user.Workspace()))
		s.outlivesGrace(all[betaOfRoot].record, all[rootOfBeta].settings)
	})
	for _, p := range all {
		s.awaitReconciled(p)
	}
	s.awaitNoneNamed()
}

// outlivesGrace gives krop the time to delete objects, which it must not.
func (s scene) outlivesGrace(objects ...object) {
	s.Helper()
	time.Sleep(5 * grace)
	s.must(s.intact(objects...))
}

func TestAShardComesAndGoes(t *testing.T) {
	const gamma = "gamma"
	s, c := newScene(t), consumer{"on-gamma", gamma, providerOnRoot}
	s.must(bed.AddShard(s.Context(), gamma, testbed.Unrouted))
	shard := bed.Shard(gamma)
	retire := func(ctx context.Context) error {
		shard.Kill()
		_, err := bed.Kubectl(testbed.Admin).Run(ctx, "delete", "shard", gamma, "--ignore-not-found")
		return err
	}
	s.finally(retire)
	var p project
	s.step("it doesn't route, and has no consumer yet", func(s scene) {
		s.awaitNamed(gamma, check.NotRouted, shardRouted)
		s.lives(betaOfRoot, "unrouted")
	})
	s.step("its router is down", func(s scene) {
		shard.Router.Kill()
		s.awaitNamed(gamma, check.NotRouted, shardUp)
		s.eventually(func() error { return mentions(s.condition("ShardsServing"), "its router does not answer") })
	})
	s.step("it lacks the feature gate, and has no workspace of a user", func(s scene) {
		shard.Kill()
		s.must(shard.Route(s.Context(), testbed.Routed))
		s.must(shard.Start(s.Context(), testbed.WithFlags("--feature-gates=CacheAPIs=false")))
		s.eventually(func() error { return mentions(s.trials(), gamma) })
		s.eventually(func() error { return mentions(s.condition("ShardsServing"), gamma+" does not route to krop") })
		s.awaitNamed(gamma, check.NotRouted, shardRouted)
	})
	s.step("it routes", func(s scene) {
		s.must(restart(s.Context(), gamma))
		s.awaitNoneNamed()
		s.eventually(func() error {
			if left := s.trials(); left != "" {
				return fmt.Errorf("krop has left a workspace on %s", left)
			}
			return nil
		})
		s.must(c.join(s.Context()))
		p = s.order(c, "shop")
		s.awaitReconciled(p)
	})
	s.step("it is missing from the list", func(s scene) {
		s.must(retire(s.Context()))
		s.outlivesGrace(p.record)
		s.restartKrop()
		s.lives(betaOfRoot, "unlisted")
		s.outlivesGrace(p.record)
		s.awaitNamed(gamma, check.ShardDown, shardUp)
	})
	s.step("it starts with an empty etcd", func(s scene) {
		s.must(os.Rename(shard.DataDir, shard.DataDir+"-saved"))
		s.must(shard.Start(s.Context()))
		s.eventually(func() error { return mentions(s.condition("ShardsServing"), "may have lost its data") })
		s.awaitNamed(gamma, check.ShardDown, shardUp)
		s.lives(betaOfRoot, "empty")
		s.outlivesGrace(p.record)
	})
	s.step("it has its data again", func(s scene) {
		s.must(retire(s.Context()))
		s.must(errors.Join(os.RemoveAll(shard.DataDir), os.Rename(shard.DataDir+"-saved", shard.DataDir)))
		s.must(shard.Start(s.Context()))
		s.awaitReconciled(p)
	})
	s.step("it is drained and removed", func(s scene) {
		s.must(bed.Migrate(s.Context(), c.user, beta))
		s.awaitReconciled(p)
		s.must(retire(s.Context()))
		s.awaitSliceWithout(shard)
		s.awaitNoneNamed()
		s.awaitReconciled(p)
	})
}

// trials names the shards of the workspaces below krop's own.
func (s scene) trials() string {
	s.Helper()
	return s.inKropsWorkspace("get", "workspaces", "-o=jsonpath={.items[*].spec.location.selector.matchLabels.name}")
}

func (s scene) awaitSliceWithout(shard *testbed.Shard) {
	s.Helper()
	s.eventually(func() error {
		urls := s.kubectl(providerOnRoot, "get", "cachedresourceendpointslice", export, "-o", "jsonpath={.status.endpoints}")
		if mentions(urls, shard.VirtualWorkspaceURL()) == nil {
			return fmt.Errorf("%s is still in %s", shard.Name, urls)
		}
		return nil
	})
}
