package integration

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const bundlesWithoutKrop = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: bundles.test.example.org}
spec:
  group: test.example.org
  names: {kind: Bundle, plural: bundles}
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`

// behindWebhook returns a client once the workspace's bundles are served, and pass the webhook.
func (a actor) behindWebhook() rest.Interface {
	client := a.unthrottled()
	eventually(a.t, "the webhook is called", func() error {
		if err := dryCreateOnce(a.t.Context(), client, "veto"); !apierrors.IsForbidden(err) {
			return fmt.Errorf("got %v, want its veto", err)
		}
		return dryCreateOnce(a.t.Context(), client, "quick")
	})
	return client
}

// readsRejectedInBurst sends 220 slow writes at once from each sender. Until all are answered, bystander reads at a fixed rate. So the
// result says for how long the shard was full. Once krop has begun to reject the burst, it must not be.
func readsRejectedInBurst(t *testing.T, of string, senders []rest.Interface, bystander rest.Interface) int32 {
	var unanswered, accepted, rejected atomic.Int32
	var kropRejects atomic.Bool
	var requests sync.WaitGroup
	for range 220 {
		for _, sender := range senders {
			unanswered.Add(1)
			requests.Go(func() {
				defer unanswered.Add(-1)
				if err := dryCreateOnce(t.Context(), sender, "slow"); err == nil {
					accepted.Add(1)
				} else if strings.HasPrefix(err.Error(), "over budget") {
					kropRejects.Store(true)
				}
			})
		}
	}
	reads := 0
	for ; unanswered.Load() > 0; time.Sleep(100 * time.Millisecond) {
		reads++
		mustPass := kropRejects.Load()
		requests.Go(func() {
			err := bystander.Get().AbsPath("/api/v1/namespaces/default").MaxRetries(0).Do(t.Context()).Error()
			if apierrors.IsTooManyRequests(err) {
				rejected.Add(1)
				if mustPass {
					t.Errorf("%s: a read got 429 after krop had begun to reject the burst", of)
				}
			} else if err != nil {
				t.Logf("%s: a read has failed otherwise: %v", of, err)
			}
		})
	}
	requests.Wait()
	t.Logf("%s: %d writes were accepted, and %d of %d reads got 429", of, accepted.Load(), rejected.Load(), reads)
	if accepted.Load() == 0 {
		t.Errorf("%s: no write has succeeded", of)
	}
	return rejected.Load()
}

func TestLongABurstFillsTheShardNoLongerThanWithCustomResources(t *testing.T) {
	alone(t)
	provider, webhook := newProvider(t, "bursting"), withSlowWebhook(t)
	must(t, bed.Apply(t.Context(), provider.user, webhook))
	provider.awaitAdmissionReason("bundles", v1alpha1.ReasonEnforced)
	var composed, plain []rest.Interface
	for i := range 3 {
		owner := newUser(t, fmt.Sprint("burst-plain", i))
		must(t, bed.Apply(t.Context(), owner.user, bundlesWithoutKrop))
		must(t, bed.Apply(t.Context(), owner.user, webhook))
		plain = append(plain, owner.behindWebhook())
		composed = append(composed, newConsumerOf(t, fmt.Sprint("burst-composed", i), provider.user).behindWebhook())
	}
	bystander := newUser(t, "beside-burst").unthrottled()
	// Turns differ widely: in about half of them one seat stays free, which is enough for the bystander. So it takes many to compare.
	var withKrop, without int32
	for range 12 {
		withKrop += readsRejectedInBurst(t, "krop", composed, bystander)
		without += readsRejectedInBurst(t, "custom resources", plain, bystander)
	}
	if withKrop > without {
		t.Errorf("%d reads got 429 beside krop, and only %d beside custom resources", withKrop, without)
	}
}
