package shards

import (
	"context"
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestAConsumerThatMovesKeepsItsInstances(t *testing.T) {
	s, c := newScene(t), consumer{"moves", beta, providerOnRoot}
	s.must(c.join(s.Context()))
	p := s.order(c, "shop")
	arrived := func(s scene, shard string) {
		s.awaitReconciled(p)
		s.eventually(func() error { return s.listedOnlyOn(shard, p) })
		s.lives(c, "new-on-"+shard)
	}
	s.step("while krop runs", func(s scene) {
		seen := s.follow(c.provider)
		s.eventually(func() error { return seen(beta, p) })
		s.must(bed.Migrate(s.Context(), c.user, root))
		arrived(s, root)
		s.eventually(func() error { return seen(root, p) })
	})
	s.step("back, while krop is stopped", func(s scene) {
		bed.Krop.Kill()
		s.must(bed.Migrate(s.Context(), c.user, beta))
		s.must(restart(s.Context(), beta)) // see Migrate
		s.restartKrop()
		arrived(s, beta)
	})
	s.step("and unbinds", func(s scene) { s.unbind(p) })
}

func TestAProviderThatMovesKeepsItsBlueprints(t *testing.T) {
	const provider testbed.User = "moving-provider"
	s, onRoot, onBeta := newScene(t), consumer{"left-on-root", root, provider}, consumer{"joined-on-beta", beta, provider}
	s.must(offer(s.Context(), provider, root, onRoot, onBeta))
	all := []project{s.order(onRoot, "shop"), s.order(onBeta, "shop")}
	s.must(bed.Migrate(s.Context(), provider, beta))
	// Until its restart, the origin can't check rights in the workspace (see Migrate).
	s.must(restart(s.Context(), root))
	// The cache server now has the export and the roles from both shards, and the informers of kcp v0.32 keep only the copy that they saw
	// last. So the origin deletes its own only if the destination doesn't write at that moment. All shards take that deletion for one of
	// both copies, until they restart: none may be left for later.
	s.forgetCopies(provider, root)
	for _, shard := range []string{root, beta} {
		s.must(restart(s.Context(), shard))
	}
	for _, p := range all {
		s.awaitServed(p.consumer)
		s.awaitReconciled(p)
		s.lives(p.consumer, "later")
	}
}

// follow lists and watches each shard, as a provider's controller does. The result says what is wrong unless only one has a project.
func (s scene) follow(provider testbed.User) func(shard string, p project) error {
	stores := map[string]cache.Store{}
	for _, shard := range []string{root, beta} {
		client := s.wildcard(provider, shard)
		stores[shard] = cache.NewStore(func(o any) (string, error) { return string(o.(metav1.Object).GetUID()), nil })
		list := func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			return client.List(ctx, options)
		}
		source := &cache.ListWatch{ListWithContextFunc: list, WatchFuncWithContext: client.Watch}
		// A streamed list would merge objects of the same name: client-go knows no workspaces.
		go cache.NewReflector(informer.ListFirst(source), &unstructured.Unstructured{}, stores[shard], 0).RunWithContext(s.Context())
	}
	return func(want string, p project) error {
		for shard, store := range stores {
			if has := slices.Contains(store.ListKeys(), string(p.instance.GetUID())); has != (shard == want) {
				return fmt.Errorf("the workspace is on %s, and the watch of %s has its project: %t", want, shard, has)
			}
		}
		return nil
	}
}
