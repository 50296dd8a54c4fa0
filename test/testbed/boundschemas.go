package testbed

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed/pki"
)

// ResumeBoundSchemas is the repair in docs/admin/outages.md, for a shard that has just started. kcp establishes a bound schema five
// seconds after its CRD was updated, and forgets that if it stops meanwhile.
func (b *Bed) ResumeBoundSchemas(ctx context.Context, shard *Server) (resumed int, _ error) {
	pair, err := b.pki.Client(pki.Client, pki.Identity{Name: shardName, Groups: []string{mastersGroup}})
	if err != nil {
		return 0, err
	}
	client, err := dynamic.NewForConfig(&rest.Config{
		Host:            "https://" + shard.Address() + "/clusters/system:bound-crds",
		TLSClientConfig: rest.TLSClientConfig{ServerName: "localhost", CAFile: b.pki.CAFile(pki.Serving), CertFile: pair.CertFile, KeyFile: pair.KeyFile},
		Timeout:         10 * time.Second,
	})
	if err != nil {
		return 0, err
	}
	crds := client.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
	all, err := crds.List(ctx, metav1.ListOptions{})
	if err != nil {
		return 0, err
	}
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"retried":"%d"}}}`, time.Now().Unix())
	for _, crd := range all.Items {
		if ConditionIs(&crd, "Established", "True") == nil {
			continue
		}
		if _, err := crds.Patch(ctx, crd.GetName(), types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			return resumed, err
		}
		resumed++
	}
	return resumed, nil
}
