package functionimage

import (
	"context"
	"errors"
	"regexp"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/clients/function"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// pinned is an image with a digest. With a tag, each new pod could bring another version to all instances at once.
var pinned = regexp.MustCompile(`^[a-zA-Z0-9][-a-zA-Z0-9._:/]*@sha256:[0-9a-f]{64}$`)

// Admit checks a new Function, and dry-runs its objects on the host. The error is a Status.
func (r *Runner) Admit(ctx context.Context, f *v1alpha1.Function) error {
	at := field.NewPath("spec", "image")
	if !pinned.MatchString(f.Spec.Image) {
		return invalid(f, field.Invalid(at, f.Spec.Image, "expected REPOSITORY@sha256:DIGEST, so that the function never changes"))
	}
	if f.Spec.Host != "" {
		at = field.NewPath("spec", "host")
	}
	switch err := r.dryRun(ctx, f); {
	case err == nil:
		return nil
	case errors.Is(err, plane.ErrNoSuchHost):
		return invalid(f, field.NotFound(at, f.Spec.Host))
	case isAnswer(err), errors.As(err, new(*function.Problem)):
		return invalid(f, field.Forbidden(at, explain(err).Error()))
	default:
		return apierrors.NewServiceUnavailable(explain(err).Error())
	}
}

func invalid(f *v1alpha1.Function, wrong *field.Error) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Function").GroupKind(), f.Name, field.ErrorList{wrong})
}

// isAnswer says whether the host has answered, and would answer the same again.
func isAnswer(err error) bool {
	return errors.As(err, new(apierrors.APIStatus)) && !plane.IsTransient(err)
}

// dryRun also makes the reads that a removal needs.
func (r *Runner) dryRun(ctx context.Context, f *v1alpha1.Function) error {
	s, err := r.siteOf(ctx, f)
	if err != nil {
		return err
	}
	s.dryRun = true
	for _, each := range []struct {
		kind   kind
		object object
	}{{secrets, s.secret(nil)}, {networkPolicies, s.networkPolicy()}, {services, s.service()}, {deployments, s.deployment(nil)}} {
		if _, err := s.ensure(ctx, each.kind, each.object); err != nil {
			return err
		}
	}
	_, err = s.host.List(ctx, pods, s.namespace, labels.SelectorFromSet(s.selector()), mostPods)
	return err
}
