package functionimage

import (
	"context"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionspec"
	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
)

// loginOf reads the login for the image from the provider's workspace. It is nil if the Function names no Secret.
func (r *Runner) loginOf(ctx context.Context, f *v1alpha1.Function) ([]byte, *functionclient.Problem) {
	from := settingsOf(f).PullSecretRef
	if from == nil {
		return nil, nil
	}
	unusable := func(why string, cause error) *functionclient.Problem {
		problem := problemf(v1alpha1.ReasonSecretUnavailable, "the pull Secret %s/%s can't be used: %s", from.Namespace, from.Name, why)
		problem.Cause = cause
		return problem
	}
	secret, err := ownkind.ReadSecret(ctx, r.Planes, logicalcluster.From(f), *from)
	switch {
	case plane.IsGone(err):
		return nil, unusable("it does not exist", nil)
	case apierrors.IsForbidden(err):
		return nil, unusable("grant krop's user in this workspace the right to get it", nil)
	case err != nil:
		return nil, unusable("it can't be read now", err)
	}
	login, err := artifact.PullSecretFor(functionspec.Image(f.Spec), secret.Data)
	if err != nil {
		return nil, unusable(err.Error(), nil)
	}
	return login, nil
}

func (s *site) pullSecret(login []byte) *corev1.Secret {
	secret := &corev1.Secret{ObjectMeta: s.metadata(), Type: corev1.SecretTypeDockerConfigJson, Data: map[string][]byte{corev1.DockerConfigJsonKey: login}}
	secret.Name = s.pullReference().Name
	return secret
}

// pullReference is never a name that a provider has chosen: the namespace may have the Secrets of others.
func (s *site) pullReference() corev1.LocalObjectReference {
	return corev1.LocalObjectReference{Name: s.locate(pullSecrets).Name}
}

// ensurePullSecret fails if somebody else has the name of the copy, also while there is no login to write.
func (s *site) ensurePullSecret(ctx context.Context, login []byte) error {
	if settingsOf(s.function).PullSecretRef == nil {
		return nil
	}
	live, err := s.read(ctx, pullSecrets)
	if err == nil && login != nil {
		_, err = s.write(ctx, pullSecrets, s.pullSecret(login), live)
	}
	return err
}

// dropPullSecret deletes the copy when the provider has taken the reference out. It comes before the Deployment forgets the copy.
func (s *site) dropPullSecret(ctx context.Context, live *appsv1.Deployment) error {
	if settingsOf(s.function).PullSecretRef != nil || !slices.Contains(live.Spec.Template.Spec.ImagePullSecrets, s.pullReference()) {
		return nil
	}
	return s.remove(ctx, pullSecrets)
}
