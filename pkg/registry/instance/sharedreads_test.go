package instance_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/instance"
)

// slowNamespace takes ten seconds for each read. The first reads end with the failures.
type slowNamespace struct {
	plane.Plane
	failures []error
	reads    atomic.Int32
}

func (s *slowNamespace) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return s, nil
}

func (s *slowNamespace) Get(ctx context.Context, _ plane.Object) (*unstructured.Unstructured, error) {
	read := int(s.reads.Add(1))
	if err := concurrent.Sleep(ctx, 10*time.Second); err != nil {
		return nil, err
	}
	if read <= len(s.failures) {
		return nil, s.failures[read-1]
	}
	return &unstructured.Unstructured{}, nil
}

func (s *slowNamespace) OnHost(v1alpha1.HostKey) plane.Planes { return s }

func TestFiftyCreatesShareTheReadOfTheirNamespace(t *testing.T) {
	denied := apierrors.NewForbidden(schema.GroupResource{Resource: "namespaces"}, "team", errors.New("no claim"))
	succeeds := func(err error) bool { return err == nil }
	isRetried := func(err error) bool {
		_, is := apierrors.SuggestsClientDelay(err)
		return is
	}
	for name, test := range map[string]struct {
		failures      []error
		first, others time.Duration // the time that creates have
		forget        bool
		want          func(error) bool // of the others
		reads         int32
	}{
		"kcp is slow":              {nil, time.Hour, time.Hour, false, succeeds, 1},
		"the read times out":       {[]error{context.DeadlineExceeded}, time.Hour, time.Hour, false, isRetried, 1},
		"the others time out":      {nil, time.Hour, time.Second, false, isRetried, 1},
		"the first client leaves":  {nil, time.Second, time.Hour, false, succeeds, 2},
		"an outdated rejection":    {[]error{denied}, time.Hour, time.Hour, false, succeeds, 2},
		"a lasting rejection":      {[]error{denied, denied}, time.Hour, time.Hour, false, apierrors.IsForbidden, 2},
		"it has changed meanwhile": {[]error{nil, denied, denied}, time.Second, time.Hour, true, apierrors.IsForbidden, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			workspace := &slowNamespace{failures: test.failures}
			namespaces := instance.NewPlaneNamespaces(workspace)
			check := func(timeout time.Duration) error {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				return namespaces.Check(ctx, export, consumer, "team")
			}
			var creates sync.WaitGroup
			creates.Go(func() { _ = check(test.first) })
			synctest.Wait()
			if test.forget {
				namespaces.Forget(export, consumer, "team")
			}
			for range 49 {
				creates.Go(func() {
					if err := check(test.others); !test.want(err) {
						t.Errorf("%s: got %v", name, err)
					}
				})
			}
			creates.Wait()
			if reads := workspace.reads.Load(); reads != test.reads {
				t.Errorf("%s: %d reads, want %d", name, reads, test.reads)
			}
		})
	}
}
