package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// crashRounds is bounded by how long a test may take: each has a restart of some seconds.
	crashRounds = 6
	// crashWriters keep several requests at different points of their way when krop is killed.
	crashWriters = 3
	// crashLatest is how long after the start of writing krop is killed at the latest: some ten writes.
	crashLatest = 1500 * time.Millisecond
)

// fate is what is known of an instance that a writer has written.
type fate struct {
	// acknowledged is the last text whose write was answered; "" if none was.
	acknowledged string
	// tried are texts that were sent afterwards, and may have been stored or not.
	tried []string
	// deleting is set once a deletion was sent, deleted once it was answered.
	deleting, deleted bool
}

// TestKillLosesNothingAndLeavesNothing kills krop at random moments while instances are written, and checks what
// must hold once it is back: what was acknowledged is there, what was deleted is gone, each instance has its
// children as its spec says, and no child belongs to no instance.
func TestKillLosesNothingAndLeavesNothing(t *testing.T) {
	alone(t)
	provider, consumer := theOffers(t), newConsumer(t, "crashes")
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	fates := map[string]*fate{}
	for round := range crashRounds {
		ctx, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		made := make([]map[string]*fate, crashWriters)
		for writer := range crashWriters {
			made[writer] = map[string]*fate{}
			writers.Go(func() { consumer.write(ctx, fmt.Sprintf("r%d-w%d", round, writer), made[writer]) })
		}
		time.Sleep(time.Duration(random.Int64N(int64(crashLatest))))
		bed.Krop.Kill()
		stop()
		writers.Wait()
		must(t, bed.Krop.Start(t.Context()))
		for _, of := range made {
			for name, fate := range of {
				fates[name] = fate
			}
		}
	}
	t.Logf("%d instances were written", len(fates))
	eventually(t, "every instance is as it must be", func() error { return consumer.keeps(fates) })
	eventually(t, "no child is without an instance", func() error { return noOrphans(consumer, provider, bundles) })
}

// write creates, changes and deletes instances until the context ends.
func (a actor) write(ctx context.Context, prefix string, fates map[string]*fate) {
	for i := 0; ctx.Err() == nil; i++ {
		name := fmt.Sprintf("%s-%d", prefix, i)
		f := &fate{}
		fates[name] = f
		a.attempt(f, "first", func() error {
			_, err := a.in(bundles).Create(ctx, bundle(name, map[string]any{"text": "first", "parts": []any{"a", "b"}}), metav1.CreateOptions{})
			return err
		})
		a.attempt(f, "second", func() error {
			_, err := a.in(bundles).Patch(ctx, name, mergePatch, []byte(`{"spec":{"text":"second","parts":["a"]}}`), metav1.PatchOptions{})
			return err
		})
		if i%2 == 0 && ctx.Err() == nil {
			f.deleting = true
			f.deleted = a.in(bundles).Delete(ctx, name, metav1.DeleteOptions{}) == nil
		}
	}
}

// attempt remembers what became of a write.
func (a actor) attempt(f *fate, text string, write func() error) {
	if write() == nil {
		f.acknowledged, f.tried = text, nil
		return
	}
	f.tried = append(f.tried, text)
}

// keeps says what is wrong with the instances, given what writers know of them.
func (a actor) keeps(fates map[string]*fate) error {
	list, err := a.in(bundles).List(a.t.Context(), metav1.ListOptions{})
	if err != nil {
		return err
	}
	found := map[string]*unstructured.Unstructured{}
	for i := range list.Items {
		found[list.Items[i].GetName()] = &list.Items[i]
	}
	for name, f := range fates {
		instance := found[name]
		switch {
		case f.deleted && instance != nil:
			return fmt.Errorf("%s was deleted and is there: %v", name, instance.Object["status"])
		case instance == nil && f.acknowledged != "" && !f.deleting:
			return fmt.Errorf("%s was acknowledged and is lost", name)
		case instance == nil:
			continue
		}
		if err := a.keepsOne(instance, f); err != nil {
			return err
		}
	}
	return nil
}

// keepsOne says what is wrong with an instance that exists.
func (a actor) keepsOne(instance *unstructured.Unstructured, f *fate) error {
	name := instance.GetName()
	if instance.GetDeletionTimestamp() != nil {
		return fmt.Errorf("%s is still being deleted: %v", name, instance.Object["status"])
	}
	text, _, _ := unstructured.NestedString(instance.Object, "spec", "text")
	if text != f.acknowledged && !slices.Contains(f.tried, text) {
		return fmt.Errorf("%s has text %q, acknowledged was %q, tried %v", name, text, f.acknowledged, f.tried)
	}
	if err := a.has(configMaps, name, text, "data", "text"); err != nil {
		return err
	}
	if err := a.has(secrets, name+"-sealed", encoded(text), "data", "text"); err != nil {
		return err
	}
	if text == "second" {
		return a.missing(configMaps, name+"-b")
	}
	return a.has(configMaps, name+"-b", "b", "data", "part")
}

// noOrphans says which child, in the consumer's or the provider's workspace, has no instance of the kind. The consumer
// has instances of that kind only.
func noOrphans(consumer, provider actor, kind schema.GroupVersionResource) error {
	list, err := consumer.in(kind).List(consumer.t.Context(), metav1.ListOptions{})
	if err != nil {
		return err
	}
	known := map[string]bool{}
	for _, instance := range list.Items {
		known[string(instance.GetUID())] = true
	}
	of := metav1.ListOptions{LabelSelector: v1alpha1.LabelConsumerCluster + "=" + consumer.cluster()}
	for _, plane := range []actor{consumer, provider} {
		for _, resource := range []schema.GroupVersionResource{configMaps, secrets} {
			children, err := plane.in(resource).List(plane.t.Context(), of)
			if err != nil {
				return err
			}
			for _, child := range children.Items {
				if !known[child.GetLabels()[v1alpha1.LabelInstanceUID]] {
					return fmt.Errorf("%s %s of %s has no instance", resource.Resource, child.GetName(), plane.user)
				}
			}
		}
	}
	return nil
}

func TestRestartGoesOnWhereItWas(t *testing.T) {
	alone(t)
	provider, consumer := theOffers(t), newConsumer(t, "restarts")
	pending := consumer.create(bundle("pending", nil))
	far := provider.child(configMaps, pending, "far").GetName()

	factory := dynamicinformer.NewDynamicSharedInformerFactory(consumer.Interface, 0)
	informer := factory.ForResource(bundles).Informer()
	seen := &events{seen: map[string]int{}}
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: func(object any) { seen.count("added", object) }})
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	factory.Start(ctx.Done())
	eventually(t, "the informer has synced", func() error { return seen.saw("added", "pending") })

	must(t, bed.Krop.Stop())
	// what happens while krop is away is found when it is back
	provider.patch(configMaps, far, `{"data":{"token":"meanwhile"}}`)
	consumer.delete(configMaps, "pending-map")
	must(t, bed.Krop.Start(t.Context()))
	eventually(t, "what happened meanwhile has its effect", func() error {
		if err := consumer.has(configMaps, "pending-relay", "meanwhile", "data", "token"); err != nil {
			return err
		}
		_, err := consumer.in(configMaps).Get(t.Context(), "pending-map", metav1.GetOptions{})
		return err
	})
	consumer.create(bundle("later", nil))
	eventually(t, "an informer from before goes on", func() error { return seen.saw("added", "later") })
	if consumer.get(bundles, "pending").GetUID() != pending.GetUID() {
		t.Error("the instance is another one")
	}
}

// TestARestartTouchesNobody has two providers with a blueprint of one name, and consumers whose instances are called alike:
// only the workspace tells them apart. Each must have what it had once krop is back.
func TestARestartTouchesNobody(t *testing.T) {
	alone(t)
	first, second := theOffers(t), newProvider(t, "alike")
	tenants := map[testbed.User][]actor{
		first.user:  {newConsumer(t, "alike-a"), newConsumer(t, "alike-b")},
		second.user: {newConsumerOf(t, "alike-c", second.user)},
	}
	before := map[string]types.UID{}
	for provider, consumers := range tenants {
		for _, consumer := range consumers {
			consumer.create(bundle("orders", map[string]any{"text": string(consumer.user)}))
			must(t, consumer.childUIDs(as(t, provider), before))
		}
	}
	orphans := map[testbed.User]string{}
	for provider, consumers := range tenants {
		orphans[provider] = "orphan-of-" + string(consumers[0].user)
	}
	must(t, bed.Krop.Stop())
	for provider, consumers := range tenants {
		as(t, provider).addOrphan(orphans[provider], consumers[0].cluster())
	}
	must(t, bed.Krop.Start(t.Context()))

	for provider, consumers := range tenants {
		eventually(t, "kcp reaches krop again", func() error {
			_, err := as(t, provider).Resource(blueprints).Get(t.Context(), "bundles", metav1.GetOptions{})
			return err
		})
		must(t, conditionIs(as(t, provider).blueprint("bundles"), "Ready", "True"))
		for _, consumer := range consumers {
			must(t, consumer.has(bundles, "orders", string(consumer.user), "status", "text"))
		}
	}
	for provider, orphan := range orphans { // its record shows that krop has looked for orphans
		as(t, provider).deletesOrphan(".spec.child.name", orphan)
		must(t, as(t, provider).missing(configMaps, orphan))
	}
	after := map[string]types.UID{}
	for provider, consumers := range tenants {
		for _, consumer := range consumers {
			must(t, consumer.childUIDs(as(t, provider), after))
		}
	}
	for child, uid := range before {
		if after[child] != uid {
			t.Errorf("%s had the UID %s, and has %q", child, uid, after[child])
		}
	}
}

// childUIDs adds the UIDs of the consumer's children to a map, those in its own workspace and those at the provider.
func (a actor) childUIDs(provider actor, uids map[string]types.UID) error {
	instance := a.get(bundles, "orders")
	of := metav1.ListOptions{LabelSelector: v1alpha1.LabelInstanceUID + "=" + string(instance.GetUID())}
	for _, plane := range []actor{a, provider} {
		for _, resource := range []schema.GroupVersionResource{configMaps, secrets} {
			children, err := plane.in(resource).List(a.t.Context(), of)
			if err != nil {
				return err
			}
			for _, child := range children.Items {
				uids[fmt.Sprintf("%s %s of %s at %s", resource.Resource, child.GetName(), a.user, plane.user)] = child.GetUID()
			}
		}
	}
	return nil
}

// addOrphan makes a child that looks like one of the consumer's, but belongs to an instance that never was.
func (a actor) addOrphan(name, consumer string) {
	a.t.Helper()
	never := "11111111-1111-1111-1111-111111111111"
	orphan := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "ConfigMap"}}
	orphan.SetName(name)
	orphan.SetLabels(map[string]string{
		v1alpha1.LabelInstanceUID: never, v1alpha1.LabelConsumerCluster: consumer, v1alpha1.LabelProviderCluster: a.cluster(),
		v1alpha1.LabelBlueprint: "bundles", v1alpha1.LabelNode: "far",
	})
	_, err := a.in(configMaps).Create(a.t.Context(), orphan, metav1.CreateOptions{FieldManager: v1alpha1.FieldManagerPrefix + never})
	must(a.t, err)
}

// deletesOrphan waits until the provider has an Orphan whose field has the value, and deletes it.
func (a actor) deletesOrphan(field, value string) {
	a.t.Helper()
	var name string
	eventually(a.t, "the orphan is recorded", func() error {
		if name = a.kubectl("get", "orphans", fmt.Sprintf("-o=jsonpath={.items[?(@%s==%q)].metadata.name}", field, value)); name == "" {
			return errors.New("it is not listed")
		}
		return nil
	})
	a.kubectl("delete", "orphan", name, "--timeout=60s")
}
