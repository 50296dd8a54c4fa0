package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// These are the values of Kubernetes' own controllers.
const (
	leaseDuration = api.LeaseDuration
	renewDeadline = 10 * time.Second
	renewPeriod   = 2 * time.Second
)

// runAsLeader runs the controller once this replica leads. It gives up the Lease only after the controller has ended. However it ends,
// the objects are told if nobody else leads.
func (a *agent) runAsLeader(ctx context.Context, c *controller) error {
	defer c.reportStop(context.WithoutCancel(ctx))
	terms := make(chan context.Context, 1)
	elector, err := a.newElector(terms)
	if err != nil {
		return err
	}
	electing, resign := context.WithCancel(context.WithoutCancel(ctx))
	var election sync.WaitGroup
	election.Go(func() { elector.Run(electing) })
	defer election.Wait()
	defer resign()
	select {
	case <-ctx.Done():
		return nil
	case term := <-terms:
		leading, stop := context.WithCancel(term)
		defer stop()
		defer context.AfterFunc(ctx, stop)()
		isLeader.Set(1)
		defer isLeader.Set(0)
		c.run(leading)
		if term.Err() != nil {
			return errors.New("this replica has lost its Lease")
		}
		return nil
	}
}

func (a *agent) newElector(terms chan<- context.Context) (*leaderelection.LeaderElector, error) {
	config := rest.CopyConfig(a.Cluster)
	config.Timeout = renewDeadline / 2 // so that one request that hangs doesn't end the term
	leases, err := coordinationclient.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Name: api.Name, LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: renewPeriod, ReleaseOnCancel: true,
		Lock: &resourcelock.LeaseLock{
			LeaseMeta: metav1.ObjectMeta{Namespace: a.Namespace, Name: api.Name}, Client: leases,
			LockConfig: resourcelock.ResourceLockConfig{Identity: a.Replica},
		},
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(term context.Context) { terms <- term }, OnStoppedLeading: func() {}},
	})
	if err == nil {
		a.election.SetLeaderElection(elector)
	}
	return elector, err
}
