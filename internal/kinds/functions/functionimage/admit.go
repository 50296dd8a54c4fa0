package functionimage

import (
	"context"
	"errors"
	"regexp"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// pinned is an image with a digest. With a tag, each new pod could bring another version to all instances at once.
var pinned = regexp.MustCompile(`^[a-zA-Z0-9][-a-zA-Z0-9._:/]*@sha256:[0-9a-f]{64}$`)

// Admit checks a new or changed Function, and dry-runs its objects on the host. The error is a Status.
func (r *Runner) Admit(ctx context.Context, f *v1alpha1.Function) error {
	at := field.NewPath("spec", "image")
	if !pinned.MatchString(f.Spec.Image) {
		return invalid(f, field.Invalid(at, f.Spec.Image, "expected REPOSITORY@sha256:DIGEST, so that the function never changes"))
	}
	if f.Spec.Host != "" {
		at = field.NewPath("spec", "host")
	}
	switch denied, err := r.dryRun(ctx, f); {
	case len(denied) > 0:
		return invalid(f, denied...)
	case err == nil:
		return nil
	case errors.Is(err, plane.ErrNoSuchHost):
		return invalid(f, field.NotFound(at, f.Spec.Host))
	case isAnswer(err), errors.As(err, new(*functionclient.Problem)):
		return invalid(f, field.Forbidden(at, explain(err).Error()))
	default:
		return apierrors.NewServiceUnavailable(explain(err).Error())
	}
}

func invalid(f *v1alpha1.Function, wrong ...*field.Error) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Function").GroupKind(), f.Name, wrong)
}

// isAnswer says whether the host has answered, and would answer the same again.
func isAnswer(err error) bool {
	return errors.As(err, new(apierrors.APIStatus)) && !plane.IsTransient(err)
}

// dryRun returns the settings that the host's owner doesn't allow, or else tries the objects. The pull Secret may just be late.
func (r *Runner) dryRun(ctx context.Context, f *v1alpha1.Function) (denied field.ErrorList, _ error) {
	s, err := r.siteOf(ctx, f)
	if err != nil {
		return nil, err
	}
	s.dryRun = true
	if _, err := s.ensure(ctx, secrets, s.secret(nil)); err != nil { // says first if the Host is missing
		return nil, err
	}
	if s.granted, err = r.grant(ctx, f); err != nil || len(s.granted.denied) > 0 {
		return s.granted.denied, err
	}
	login, unusable := r.loginOf(ctx, f)
	if unusable != nil {
		warning.AddWarning(ctx, "", "the Function is not ready: "+unusable.Message)
	}
	if err := s.ensurePullSecret(ctx, login); err != nil {
		return nil, err
	}
	return nil, s.tryWorkload(ctx)
}

// tryWorkload also makes the reads that a removal needs.
func (s *site) tryWorkload(ctx context.Context) error {
	for _, each := range []struct {
		kind   kind
		object object
	}{{networkPolicies, s.networkPolicy()}, {services, s.service()}, {deployments, s.deployment(nil)}} {
		if _, err := s.ensure(ctx, each.kind, each.object); err != nil {
			return err
		}
	}
	_, err := s.host.List(ctx, pods, s.namespace, plane.ListOptions{Labels: labels.SelectorFromSet(s.selector()), Limit: mostPods})
	return err
}
