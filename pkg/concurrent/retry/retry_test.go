package retry

import (
	"context"
	"errors"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestTheLastAttemptGivesTheResult(t *testing.T) {
	conflict := apierrors.NewConflict(schema.GroupResource{}, "shop", errors.New("it has changed"))
	for _, last := range []error{nil, context.Canceled, fmt.Errorf("writing: %w", context.DeadlineExceeded), conflict} {
		for conflicts := range 2 {
			attempts := 0
			err := OnConflict(DefaultRetry, func() error {
				attempts++
				if attempts <= conflicts {
					return conflict
				}
				return last
			})
			if !errors.Is(err, last) || attempts <= conflicts {
				t.Errorf("after %d attempts: got %v, want %v", attempts, err, last)
			}
		}
	}
}
