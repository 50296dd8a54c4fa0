package definition

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// Bound returns the APIs of krop that a workspace has bound, sorted. The user has to be allowed to list its APIBindings. If some
// can't be read, it returns the others with the error.
func Bound(ctx context.Context, workspace rest.Interface) ([]string, error) {
	var bindings struct {
		Items []struct {
			Status struct {
				BoundResources []struct{ Group, Resource string } `json:"boundResources"`
			} `json:"status"`
		} `json:"items"`
	}
	err := read(ctx, workspace.Get().AbsPath("/apis/apis.kcp.io/v1alpha2/apibindings"), &bindings)
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("this is no workspace of kcp: %w", err)
	}
	if err != nil {
		return nil, err
	}
	var names []string
	var unread []error
	for _, binding := range bindings.Items {
		for _, bound := range binding.Status.BoundResources {
			reader := Reader{Resource: schema.GroupResource(bound)}
			switch _, err := reader.Read(ctx, workspace, ""); {
			case err == nil:
				names = append(names, reader.Resource.String())
			case !api.IsProblem(err):
				unread = append(unread, fmt.Errorf("%s: %w", reader.Resource, err))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), errors.Join(unread...)
}
