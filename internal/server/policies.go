package server

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// Where etcd has the time since which this installation applies the admission rules of providers.
const (
	admissionFolder = "admission"
	admissionSince  = "since"
)

// enforcingSince has whole seconds, like the creationTimestamp that it is compared with.
func enforcingSince(ctx context.Context, values *etcd.Values) (time.Time, error) {
	text, version, err := values.Get(ctx, admissionSince)
	if err == nil && version == 0 {
		text = []byte(time.Now().UTC().Format(time.RFC3339))
		err = values.Put(ctx, admissionSince, text)
	}
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, string(text))
}

// providerConfig reaches a workspace that has bound krop's own export, which claims nothing.
func (k *krop) providerConfig(ctx context.Context, _ v1alpha1.ExportKey, cluster logicalcluster.Name) (*rest.Config, error) {
	return k.kcp.planes.Config(ctx, v1alpha1.TargetProvider, v1alpha1.ExportKey{Cluster: cluster}, "")
}
