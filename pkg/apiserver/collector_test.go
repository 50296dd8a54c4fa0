package apiserver

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

type oneDeletion v1alpha1.InstanceKey

func (d oneDeletion) WasDeleted(key v1alpha1.InstanceKey) bool { return key == v1alpha1.InstanceKey(d) }

func TestKcpsCollectorOnlyLearnsOfOwnersThatWereSeenBeingDeleted(t *testing.T) {
	const collector = "kcp/v0.33.0 (linux/amd64) kubernetes/0000000/kcp-garbage-collector"
	api := v1alpha1.ExportKey{Cluster: "provider", Name: "widgets.example.org"}
	served := &exports{deletions: oneDeletion{Export: api, Cluster: "one", Namespace: "default", Name: "deleted"}}
	for _, c := range []struct {
		agent, verb string
		cluster     logicalcluster.Name
		name        string
		want        metav1.StatusReason
	}{
		{collector, "get", "one", "absent", metav1.StatusReasonConflict},
		{collector, "get", "two", "deleted", metav1.StatusReasonConflict},
		{collector, "get", "one", "deleted", ""},
		{collector, "list", "one", "", ""},
		{"kubectl", "get", "one", "absent", ""},
	} {
		ctx := context.WithValue(genericapirequest.WithUser(t.Context(), &caller{trust: trustShard}), routeKey{}, &route{export: api, cluster: c.cluster})
		lookup := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
		lookup.Header.Set("User-Agent", c.agent)
		err := served.checkCollector(lookup, &genericapirequest.RequestInfo{IsResourceRequest: true, Verb: c.verb, Namespace: "default", Name: c.name})
		if apierrors.ReasonForError(err) != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
