package functions

import (
	"context"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var errNotInstalled = &functionclient.Problem{Reason: v1alpha1.ReasonFunctionUnreachable, Message: "it is not installed yet"}

// assumedKey is the key of a context's value, which is a connector.
type assumedKey v1alpha1.FunctionKey

type connector func() (*functionclient.Connection, error)

// Assume lets the dry runs with the returned context use a Function that is not stored. The spec must have passed admission. Without one,
// the Function exists but can't be called. The connection is closed when ctx ends.
func (c *Controller) Assume(ctx context.Context, key v1alpha1.FunctionKey, spec *v1alpha1.FunctionSpec) context.Context {
	return context.WithValue(ctx, assumedKey(key), connector(sync.OnceValues(func() (*functionclient.Connection, error) {
		if spec == nil || spec.Image != "" {
			return nil, errNotInstalled
		}
		connection, err := c.connect(ctx, &v1alpha1.Function{
			ObjectMeta: metav1.ObjectMeta{Name: key.Name, Annotations: map[string]string{logicalcluster.AnnotationKey: key.Cluster.String()}}, Spec: *spec,
		})
		if err != nil {
			return nil, functionclient.ProblemOf(err)
		}
		context.AfterFunc(ctx, connection.Close)
		return connection, nil
	})))
}

// assumed is nil unless the context is from Assume for this Function.
func assumed(ctx context.Context, key v1alpha1.FunctionKey) connector {
	connect, _ := ctx.Value(assumedKey(key)).(connector)
	return connect
}
