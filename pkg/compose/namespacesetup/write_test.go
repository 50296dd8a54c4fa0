package namespacesetup

import (
	"context"
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/plane"
)

var errUnreadableHost = errors.New("the host cannot be read")

type unreadableHost struct{ plane.Plane }

func (unreadableHost) Get(context.Context, plane.Object) (*unstructured.Unstructured, error) {
	return nil, errUnreadableHost
}

func TestLabellingANamespaceAsksTheHostOnlyIfThereAreLabels(t *testing.T) {
	if err := labelNamespace(t.Context(), unreadableHost{}, "team", nil); err != nil {
		t.Errorf("without labels: %v", err)
	}
	if err := labelNamespace(t.Context(), unreadableHost{}, "team", labels.Set{"tier": "small"}); !errors.Is(err, errUnreadableHost) {
		t.Errorf("with a label: %v, want the host's error", err)
	}
}
