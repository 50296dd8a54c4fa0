package kinds_test

import (
	"context"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/budget"
)

// Greeting is a whole kind. A real one has its type in pkg/apis, and its bound in pkg/budget.
type Greeting struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		To string `json:"to"`
	} `json:"spec"`
	Status struct {
		ProviderLostAt *metav1.Time       `json:"providerLostAt,omitempty"`
		Conditions     []metav1.Condition `json:"conditions,omitempty"`
	} `json:"status"`
}

var maxGreetings = &budget.Bound{Name: "max-greetings", Of: "the number of Greetings in the workspace", Default: 2}

type admission struct{}

func (admission) Admit(_ context.Context, w *kinds.Write[Greeting]) error {
	if w.Object.Spec.To == "nobody" {
		return apierrors.NewBadRequest("spec.to: name somebody")
	}
	return nil
}

func (admission) AdmitDeletion(context.Context, *kinds.Deletion[Greeting]) error { return nil }

type greeter struct {
	*kinds.Runtime
	greetings *kinds.Objects[Greeting]
	loop      *kinds.Loop
}

func (r greeter) Reconcile(ctx context.Context) (time.Duration, error) {
	g, err := r.greetings.Get(ctx, r.loop.Key)
	if err != nil || !r.Owns(r.loop.Key.Cluster) {
		return 0, err
	}
	provider := r.loop.Provider(ctx, g.Status.ProviderLostAt)
	switch g.Status.ProviderLostAt = provider.LostAt; {
	case g.DeletionTimestamp != nil:
		return 0, r.greetings.Release(ctx, g, provider)
	case provider.IsGone():
		return 0, r.greetings.DeleteWithProvider(ctx, g, provider)
	}
	kinds.SetState(&g.Status.Conditions, g.Generation, kinds.Ready, "Greeted", "hello, "+g.Spec.To)
	return 0, r.greetings.Report(ctx, g)
}

func (greeter) Close() {}

func TestANewKindIsAnAdmissionAndAReconciler(t *testing.T) {
	s := newServer(t)
	greetings := kinds.NewObjects[Greeting](s.runtime, s.store)
	s.storage = kinds.NewREST(greetings, maxGreetings, func() kinds.Admission[Greeting] { return admission{} })
	controller := kinds.NewController(s.runtime, kinds.Options{Kind: "Greeting", Timeout: time.Minute}, func(loop *kinds.Loop) greeter {
		return greeter{s.runtime, greetings, loop}
	})
	s.Go(func() { _ = controller.Run(t.Context(), greetings.Records.ListerWatcher()) })

	s.rejects(s.create("nobody"), apierrors.IsBadRequest)
	s.must(s.create("world"))
	s.await("world", "hello, world")
}
