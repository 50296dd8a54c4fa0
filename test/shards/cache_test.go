package shards

import (
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// replicated is what kcp's cache server has of a provider's workspace. It serves no discovery.
var replicated = []schema.GroupVersionResource{
	{Group: "core.kcp.io", Version: "v1alpha1", Resource: "logicalclusters"},
	{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apiexports"},
	{Group: "apis.kcp.io", Version: "v1alpha1", Resource: "apiresourceschemas"},
	{Group: "apis.kcp.io", Version: "v1alpha1", Resource: "apiexportendpointslices"},
	{Group: "cache.kcp.io", Version: "v1alpha1", Resource: "cachedresourceendpointslices"},
	{Group: "rbac.authorization.k8s.io", Version: "v1", Resource: "clusterroles"},
	{Group: "rbac.authorization.k8s.io", Version: "v1", Resource: "clusterrolebindings"},
}

// forgetCopies deletes what the cache server has of a workspace under the name of a shard that it has left.
func (s scene) forgetCopies(user testbed.User, origin string) {
	s.Helper()
	pair, err := bed.PKI().Client(pki.Client, pki.Identity{Name: "cache-admin", Groups: []string{"system:masters"}})
	s.must(err)
	client, err := dynamic.NewForConfig(&rest.Config{
		Host:            fmt.Sprintf("https://%s/services/cache/shards/%s%s", bed.Shard(root).Address(), origin, logicalcluster.NewPath(s.cluster(user)).RequestPath()),
		TLSClientConfig: rest.TLSClientConfig{CAFile: bed.PKI().CAFile(pki.Serving), CertFile: pair.CertFile, KeyFile: pair.KeyFile},
	})
	s.must(err)
	for _, resource := range replicated {
		s.eventually(func() error {
			left, err := client.Resource(resource).List(s.Context(), metav1.ListOptions{})
			if err != nil || len(left.Items) == 0 {
				return err
			}
			for _, item := range left.Items {
				s.Logf("the cache server still has %s %s of the shard %s", resource.Resource, item.GetName(), origin)
				err = errors.Join(err, client.Resource(resource).Delete(s.Context(), item.GetName(), metav1.DeleteOptions{}))
			}
			return errors.Join(fmt.Errorf("%s were still there", resource.Resource), err)
		})
	}
}
