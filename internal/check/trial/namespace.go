package trial

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/client/discovered"
)

var errInstanceLeft = finalError{diagnosedError{
	errors.New("kcp has deleted a namespace, and left its instance behind"),
	"kcp does that if its discovery lacks the kind. " + discovered.Repair,
}}

// deleteNamespace does not wait for the namespace itself, which kcp looks at again only some seconds after its content is gone.
func (o *order) deleteNamespace(ctx context.Context) (success, error) {
	c := o.first.ordering(trials, "in-namespace")
	c.namespace = fmt.Sprintf("%sfrom-%d", o.namePrefix(), o.from.number)
	namespaces := o.server.resource(c.path, namespacesPath)
	err := o.await(ctx,
		func() error {
			return namespaces.Create(ctx, fmt.Sprintf("apiVersion: v1\nkind: Namespace\nmetadata: {name: %q}", c.namespace))
		},
		func() error { return c.checkAccepts(ctx) },
	)
	if err != nil {
		return success{}, err
	}
	return success{message: "a deleted namespace takes an instance and its children with it"}, o.until(ctx,
		func() error { return c.create(ctx, orderedText) },
		func() error { return c.checkComposed(ctx, orderedText) },
		func() error { return namespaces.named(c.namespace).Delete(ctx, nil) },
		func() error { return checkGoneWith(ctx, c.instance(), namespaces.named(c.namespace)) },
		func() error { return c.checkChildrenGone(ctx) },
	)
}

// checkGoneWith reads the namespace first: an instance that exists after its namespace has been skipped.
func checkGoneWith(ctx context.Context, instance, namespace resource) error {
	err := discard(namespace.open(ctx))
	switch {
	case apierrors.IsNotFound(err):
		return instance.checkAbsent(ctx, errInstanceLeft)
	case err != nil:
		return err
	default:
		return instance.checkGone(ctx, "the instance in the deleted namespace")
	}
}
