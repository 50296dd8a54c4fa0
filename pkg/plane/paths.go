package plane

import (
	"context"
	"errors"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kcp-dev/sdk/apis/core"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// PathOf returns the path of a provider's workspace. It is empty if the workspace has none that krop can confirm.
func (s *Set) PathOf(ctx context.Context, provider logicalcluster.Name) (logicalcluster.Path, error) {
	own, err := s.logicalClusterAt(ctx, provider.Path())
	if own == nil {
		return logicalcluster.Path{}, err
	}
	path, isValid := logicalcluster.NewValidatedPath(own.GetAnnotations()[core.LogicalClusterPathAnnotationKey])
	if !isValid {
		return logicalcluster.Path{}, nil
	}
	// The annotation is in the provider's own workspace, so only the way back proves it.
	found, err := s.logicalClusterAt(ctx, path)
	if found == nil || logicalcluster.From(found) != provider {
		return logicalcluster.Path{}, err
	}
	return path, nil
}

// logicalClusterAt returns nil without an error if krop may not enter the workspace, or if there is none.
func (s *Set) logicalClusterAt(ctx context.Context, path logicalcluster.Path) (*unstructured.Unstructured, error) {
	workspace, err := newServer(inWorkspace(s.kcp, logicalcluster.Name(path.String())), s.limits)
	if err != nil {
		return nil, err
	}
	found, err := workspace.Get(ctx, Object{GVR: corev1alpha1.SchemeGroupVersion.WithResource("logicalclusters"), Name: corev1alpha1.LogicalClusterName})
	switch {
	case err == nil, apierrors.IsForbidden(err), apierrors.IsNotFound(err):
		return found, nil
	default: // as a Status, it would pass for an answer of the host
		return nil, errors.Join(ErrNotReachable, errors.New("reading the path of the provider's workspace: "+err.Error()))
	}
}
