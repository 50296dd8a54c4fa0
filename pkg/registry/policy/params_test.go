package policy

import (
	"context"
	"errors"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/plane"
)

func TestAWriteIsRepeatedIfKcpIsTooBusyToShowParams(t *testing.T) {
	for _, busy := range []error{
		fmt.Errorf("%w: %w", plane.ErrNotReachable, context.DeadlineExceeded), apierrors.NewInternalError(errors.New("busy")),
	} {
		params := paramReader{step: &step{}}
		err := params.redacted(busy)
		if _, retries := apierrors.SuggestsClientDelay(params.failure); err == nil || !retries {
			t.Errorf("%v: the policy gets %v, and the client %v", busy, err, params.failure)
		}
	}
}
