package agent

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"
)

func TestARevokedRightEndsAWatchAndAnOutageDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := []error{io.EOF, apierrors.NewForbidden(stores.GroupResource(), "", io.EOF)}
		server, lists := fake.NewSimpleMetadataClient(fake.NewTestScheme()), 0
		server.PrependReactor("list", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
			lists++
			return true, nil, answers[min(lists, len(answers))-1]
		})
		ctx, cancel := context.WithTimeout(t.Context(), 10*checkInterval)
		defer cancel()
		if err := awaitDenial(ctx, source{client: &client{metadata: server}, resource: stores}); !apierrors.IsForbidden(err) || lists != 2 {
			t.Errorf("got %v after %d lists, want 403 after 2", err, lists)
		}
	})
}
