package agent

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/klog/v2"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// watchNamespace opens the sources in the namespace of a Binding. The namespace's own administrators can take the agent's rights there
// away, so a missing right stops only its instances, until it is back. Any other failure is that of the session.
func (s *session) watchNamespace(namespace string, sources []source) error {
	wait, err := openTogether(s.ctx, sources)
	if err != nil && !apierrors.IsForbidden(err) {
		return err
	}
	s.noteRights(namespace, err)
	s.running.Go(func() {
		defer s.cancel()
		err := wait()
		for apierrors.IsForbidden(err) {
			s.noteRights(namespace, err)
			if concurrent.Sleep(s.ctx, recheckInterval) != nil {
				return
			}
			if wait, err = openTogether(s.ctx, sources); err == nil {
				s.noteRights(namespace, nil)
				err = wait()
			}
		}
		if s.ctx.Err() == nil {
			klog.FromContext(s.ctx).V(1).Info("a watch has ended", "err", err)
		}
	})
	return nil
}

// noteRights gives each instance of the namespace a pass if they have changed. That also makes up for the events that were missed.
func (s *session) noteRights(namespace string, denial error) {
	var problem api.Problem
	if denial != nil {
		problem = api.Problem{Reason: api.ReasonForbidden, Message: fmt.Sprintf(
			"the agent lacks its rights in this namespace, which the output of krop connect --namespaces=%s grants: %v", namespace, denial)}
	}
	if s.denied.set(s.ctx, namespace, problem) {
		s.queue.addNeighbours(&metav1.ObjectMeta{Namespace: namespace})
	}
}

// openTogether opens sources that all end with the first failure. wait returns that failure, also if it is the returned one.
func openTogether(ctx context.Context, sources []source) (wait func() error, _ error) {
	group, ctx := errgroup.WithContext(ctx)
	for _, from := range sources {
		follow, err := from.open(ctx)
		if err != nil {
			group.Go(func() error { return err })
			return group.Wait, group.Wait()
		}
		group.Go(follow)
	}
	group.Go(func() error { return awaitDenial(ctx, sources[0]) })
	return group.Wait, nil
}

// awaitDenial asks now and then, since an open watch outlasts its right. A list of one name costs the server as much as a get.
func awaitDenial(ctx context.Context, from source) error {
	from.listed, from.fields = nil, fields.OneTermEqualSelector(metav1.ObjectNameField, api.Name).String()
	for concurrent.Sleep(ctx, checkInterval) == nil {
		if _, err := from.list(ctx); apierrors.IsForbidden(err) {
			return err
		}
	}
	return ctx.Err()
}
