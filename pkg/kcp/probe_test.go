package kcp

import (
	"context"
	"errors"
	"net/http"
	"testing"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/plane"
)

func (a *answers) Get(ctx context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	live, _, err := a.Find(ctx, object)
	return live, err
}

func TestAFailedProbeLeavesTheProofToTheClaim(t *testing.T) {
	claim := configMaps("*")
	shown := apiBinding("consumer1", "1", accepts(claim, everything), synced(claim, everything))
	hidden := apiBinding("consumer1", "2", accepts(claim, everything))
	for _, failure := range []error{
		context.DeadlineExceeded, apierrors.NewTooManyRequests("busy", 1), apierrors.NewInternalError(errors.New("webhook")),
		apierrors.NewInvalid(schema.GroupKind{Kind: "ConfigMap"}, "c", nil),
	} {
		for name, bindings := range map[string][]*apisv1alpha2.APIBinding{
			"synced": {shown, shown}, "hidden": {hidden, hidden}, "synced meanwhile": {hidden, shown}, "unknown": {nil},
		} {
			b, store := newTracked()
			at := b.Complete(&answers{store: store, bindings: bindings, created: failure}, testExport, "consumer1")
			_, _, err := at.Find(t.Context(), plane.Object{GVR: configMapsV1, Kind: "ConfigMap", Namespace: "n", Name: "c"})
			if err == nil || plane.IsGone(err) != (name == "synced") {
				t.Errorf("probe %q, claim %s: got %v", failure, name, err)
			}
		}
	}
}

func TestA403OfAProxyIsNoDenialOfAShard(t *testing.T) {
	const cannot = `User "krop" cannot list resource "apiexports" in API group "apis.kcp.io" at the cluster scope: `
	for name, err := range map[string]error{
		"shard":       apierrors.NewForbidden(apiExports, "", errors.New(cannot+"access denied")),
		"front-proxy": apierrors.NewForbidden(apiExports, "", errors.New(cannot+"workspace access not permitted")),
		"gateway":     apierrors.NewGenericServerResponse(http.StatusForbidden, "GET", apiExports, "", "you cannot pass", 0, true),
	} {
		if got := isDeniedByShard(err); got != (name == "shard") {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
