package ownkind

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

var secrets = corev1.SchemeGroupVersion.WithResource("secrets")

// RightToRead is what the author of an object needs in order to name a Secret in it.
func RightToRead(from v1alpha1.SecretReference) plane.Right {
	return plane.Right{GroupResource: secrets.GroupResource(), Verbs: []string{"get"}, Namespace: from.Namespace, Name: from.Name}
}

// ReadSecret reads a Secret of a provider's workspace as krop's user. The error is the plane's.
func ReadSecret(ctx context.Context, planes plane.Planes, provider logicalcluster.Name, from v1alpha1.SecretReference) (*corev1.Secret, error) {
	workspace, err := planes.For(ctx, v1alpha1.TargetProvider, v1alpha1.ExportKey{Cluster: provider}, provider)
	if err != nil {
		return nil, err
	}
	secret, err := workspace.Get(ctx, plane.Object{GVR: secrets, Namespace: from.Namespace, Name: from.Name})
	if err != nil {
		return nil, err
	}
	return v1alpha1.Decode[corev1.Secret](secret)
}
