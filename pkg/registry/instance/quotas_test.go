package instance_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/instance"
)

// slowQuotas is a workspace that has accepted all claims, and takes ten seconds to list its one quota.
type slowQuotas struct {
	plane.Plane
	lists atomic.Int32
}

func (s *slowQuotas) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return s, nil
}

func (s *slowQuotas) Unaccepted(v1alpha1.ExportKey, logicalcluster.Name, []v1alpha1.PermissionClaim) ([]v1alpha1.PermissionClaim, bool) {
	return nil, true
}

func (s *slowQuotas) List(context.Context, schema.GroupVersionResource, string, plane.ListOptions) ([]*unstructured.Unstructured, error) {
	s.lists.Add(1)
	time.Sleep(10 * time.Second)
	return []*unstructured.Unstructured{{Object: map[string]any{}}}, nil
}

func (s *slowQuotas) OnHost(v1alpha1.HostKey) plane.Planes { return s }

// pendingQuotas is a workspace in which kcp never applies the claim.
type pendingQuotas struct{ slowQuotas }

func (p *pendingQuotas) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return p, nil
}

func (*pendingQuotas) List(ctx context.Context, _ schema.GroupVersionResource, _ string, _ plane.ListOptions) ([]*unstructured.Unstructured, error) {
	if ctx.Err() == nil {
		kcp.NoteBindingWait(ctx)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (p *pendingQuotas) OnHost(v1alpha1.HostKey) plane.Planes { return p }

func TestAllCreatesLearnThatTheClaimOnQuotasIsPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		workspace := &pendingQuotas{}
		quotas := instance.NewPlaneQuotas(workspace, workspace)
		var creates sync.WaitGroup
		for range 3 {
			creates.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				ctx, hasWaited := kcp.TrackBindingWait(ctx)
				if _, err := quotas.In(ctx, export, consumer, "one"); err == nil || !hasWaited() {
					t.Errorf("got %v, and has waited: %t", err, hasWaited())
				}
			})
		}
		creates.Wait()
	})
}

func TestCreatesThatComeTogetherShareOneReadOfTheQuotas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		workspace := &slowQuotas{}
		quotas, began := instance.NewPlaneQuotas(workspace, workspace), time.Now()
		var creates sync.WaitGroup
		for range 50 {
			for _, namespace := range []string{"one", "other"} {
				creates.Go(func() {
					if found, err := quotas.In(t.Context(), export, consumer, namespace); err != nil || len(found) != 1 {
						t.Errorf("got %v, %v", found, err)
					}
				})
			}
		}
		creates.Wait()
		if lists, took := workspace.lists.Load(), time.Since(began); lists != 2 || took != 10*time.Second {
			t.Errorf("%d lists in %s, want one for each namespace, at the same time", lists, took)
		}
	})
}

// meetingReads shows the namespace only once the quotas have been asked for.
type meetingReads struct {
	anyNamespace
	asked chan struct{}
	once  sync.Once
}

func (m *meetingReads) In(context.Context, v1alpha1.ExportKey, logicalcluster.Name, string) ([]corev1.ResourceQuota, error) {
	m.once.Do(func() { close(m.asked) })
	return nil, nil
}

func (m *meetingReads) Check(ctx context.Context, _ v1alpha1.ExportKey, _ logicalcluster.Name, _ string) error {
	select {
	case <-m.asked:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestACreateReadsTheQuotasBesideTheNamespace(t *testing.T) {
	reads := &meetingReads{asked: make(chan struct{})}
	s := startWith(t, time.Minute, func(builder *instance.Builder) { builder.Namespaces, builder.Quotas = reads, reads })
	s.create(t, "one") // it fails the test if one read waits for the other
}
