package shards

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/test/testbed"
)

// A shard that has lost its copy of the provider's roles answers as it does here.
func TestAConsumerIsNotBlamedIfAShardDeniesTheWholeExport(t *testing.T) {
	const provider testbed.User = "denied-provider"
	const denies = `shard "beta" denies krop all access`
	s, c := newScene(t), consumer{"denied-on-beta", beta, provider}
	s.must(offer(s.Context(), provider, root, c))
	p := s.order(c, "shop")
	shardsServing := func() string {
		return s.kubectl(provider, "get", "rgd", "projects", "-o", `jsonpath={.status.conditions[?(@.type=="ShardsServing")].message}`)
	}
	s.revokeContent(provider)
	s.step("the consumer is told", func(s scene) {
		s.eventually(func() error {
			err := s.create(c, "tried", "small", dryRun...)
			if err != nil && strings.Contains(err.Error(), engine.AcceptClaim) {
				s.Fatal(err)
			}
			if !apierrors.IsServiceUnavailable(err) {
				return fmt.Errorf("want 503: %w", err)
			}
			return mentions(err.Error(), denies)
		})
	})
	s.step("the provider is told", func(s scene) {
		s.restartKrop() // kcp authorizes a watch only when it begins
		s.eventually(func() error { return mentions(shardsServing(), denies, "krop prepare") })
		s.outlivesGrace(p.children()...)
	})
	s.step("the advice helps", func(s scene) {
		s.kubectl(provider, "krop", "prepare")
		s.awaitServed(c)
		s.awaitReconciled(p)
		s.eventually(func() error {
			if left := shardsServing(); left != "" {
				return fmt.Errorf("a shard is still named: %s", left)
			}
			return nil
		})
	})
}

// revokeContent takes away krop's right to use a provider's exports.
func (s scene) revokeContent(provider testbed.User) {
	s.Helper()
	roles := s.client(provider).Resource(rbacv1.SchemeGroupVersion.WithResource("clusterroles"))
	role, err := roles.Get(s.Context(), "krop-publisher", metav1.GetOptions{})
	s.must(err)
	role.Object["rules"] = slices.DeleteFunc(role.Object["rules"].([]any), func(rule any) bool {
		resources, _, _ := unstructured.NestedStringSlice(rule.(map[string]any), "resources")
		return slices.Contains(resources, "apiexports/content")
	})
	_, err = roles.Update(s.Context(), role, metav1.UpdateOptions{})
	s.must(err)
}
