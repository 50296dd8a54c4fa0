package instance_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/instance"
)

// busyQuotas is a workspace with one quota, whose first lists fail.
type busyQuotas struct {
	plane.Plane
	seen            []string // the accepted claims, as the watch knows them
	failure         error
	failures, lists int
}

func (b *busyQuotas) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return b, nil
}

func (b *busyQuotas) Unaccepted(_ v1alpha1.ExportKey, _ logicalcluster.Name, claims []v1alpha1.PermissionClaim) ([]v1alpha1.PermissionClaim, bool) {
	return slices.DeleteFunc(slices.Clone(claims), func(claim v1alpha1.PermissionClaim) bool { return slices.Contains(b.seen, claim.Resource) }), true
}

func (b *busyQuotas) List(context.Context, schema.GroupVersionResource, string, plane.ListOptions) ([]*unstructured.Unstructured, error) {
	if b.lists++; b.lists <= b.failures {
		return nil, b.failure
	}
	return []*unstructured.Unstructured{{}}, nil
}

func (b *busyQuotas) count(t *testing.T) (count int, err error) {
	synctest.Test(t, func(t *testing.T) {
		found, failure := instance.NewPlaneQuotas(b, b).In(t.Context(), export, consumer, "one")
		count, err = len(found), failure
	})
	return count, err
}

func (b *busyQuotas) OnHost(v1alpha1.HostKey) plane.Planes { return b }

var errQuotasDenied = plane.Denial{Verb: "list", Resource: v1alpha1.QuotaClaim.GroupResource()}

func TestABusyKcpNeitherFailsNorSkipsAQuota(t *testing.T) {
	both := []string{"namespaces", "resourcequotas"}
	for name, workspace := range map[string]busyQuotas{
		"timeout":                  {seen: both, failure: fmt.Errorf("%w: %w", plane.ErrNotReachable, context.DeadlineExceeded)},
		"internal error":           {seen: both, failure: apierrors.NewInternalError(errors.New("busy"))},
		"not served yet":           {seen: both, failure: apierrors.NewNotFound(schema.GroupResource{}, "")},
		"the authorizer is behind": {seen: both, failure: errQuotasDenied},
		"the watch is behind too":  {failure: plane.Denial{Verb: "list", Resource: schema.GroupResource{Group: "apis.kcp.io", Resource: "apibindings"}}},
	} {
		workspace.failures = 2
		if count, err := workspace.count(t); count != 1 || err != nil {
			t.Errorf("%s: got %d quotas, %v", name, count, err)
		}
		workspace.failures = math.MaxInt
		_, err := workspace.count(t)
		if _, retries := apierrors.SuggestsClientDelay(err); !retries {
			t.Errorf("%s, for long: got %v, want Retry-After", name, err)
		}
	}
}

func TestOnlyAnUnacceptedClaimMeansNoQuotas(t *testing.T) {
	for name, test := range map[string]struct {
		workspace     busyQuotas
		quotas, lists int
	}{
		"not accepted":                 {busyQuotas{seen: []string{"namespaces"}}, 0, 0},
		"unseen binding, not accepted": {busyQuotas{failure: errQuotasDenied, failures: 1}, 0, 1},
		"unseen binding, accepted":     {busyQuotas{}, 1, 1},
	} {
		if count, err := test.workspace.count(t); count != test.quotas || test.workspace.lists != test.lists || err != nil {
			t.Errorf("%s: got %d quotas in %d lists, %v", name, count, test.workspace.lists, err)
		}
	}
}
