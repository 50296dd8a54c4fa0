package apiserver

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/instance"
)

// Only kcp can check a token, so such a caller may be anybody.
func TestACallerWithATokenReachesNoExport(t *testing.T) {
	ctx := context.WithValue(t.Context(), routeKey{}, &route{surface: surfaceExport, cluster: "consumer"})
	for level, want := range map[trust]authorizer.Decision{trustUser: authorizer.DecisionAllow, trustBearer: authorizer.DecisionDeny} {
		got, why, err := pathAuthorizer{}.Authorize(ctx, authorizer.AttributesRecord{User: &caller{trust: level}, Verb: "get"})
		if err != nil || got != want {
			t.Errorf("trust %d: got %v (%s) and %v, want %v", level, got, why, err, want)
		}
	}
}

// denyingReviewer is a workspace in which nobody has a right.
type denyingReviewer struct{}

func (denyingReviewer) Review(context.Context, v1alpha1.ExportKey, logicalcluster.Name, authorizationv1.SubjectAccessReviewSpec) (authorizationv1.SubjectAccessReviewStatus, error) {
	return authorizationv1.SubjectAccessReviewStatus{}, nil
}

func TestTheProvidersWorkspaceDecidesWhoCreatesABlueprintByApply(t *testing.T) {
	home := v1alpha1.ExportKey{Cluster: "home", Name: kcp.HomeExport}
	a := access{catalog: &registry.Catalog{}, providerReviewer: denyingReviewer{}}
	a.catalog.Expect(home, "")
	ctx := request.WithUser(t.Context(), &caller{trust: trustShard, askedFor: &user.DefaultInfo{Name: "editor"}})
	ctx = context.WithValue(ctx, routeKey{}, &route{export: home, cluster: "provider"})
	if got, _, err := a.Authorize(ctx, authorizer.AttributesRecord{Verb: "create", ResourceRequest: true}); err != nil || got != authorizer.DecisionDeny {
		t.Errorf("got %v and %v", got, err)
	}
}

// namespaceLog has the namespace that it is asked for as its text.
type namespaceLog struct{ instance.Logs }

func (namespaceLog) Tail(_ context.Context, key v1alpha1.InstanceKey, _ wire.LogOptions) (string, error) {
	return key.Namespace, nil
}

// A shard has authorized only the verb and the namespace of the request.
func TestLogsAreOnlyForTheVerbGetInTheRequestsNamespace(t *testing.T) {
	for verb, isShown := range map[string]bool{"get": true, "create": false, "patch": false} {
		answer := httptest.NewRecorder()
		storage := instance.ExposedREST{Exposed: &instance.Exposed{Logs: namespaceLog{}}}
		info := &request.RequestInfo{Verb: verb, Namespace: "team", Subresource: wire.LogSubresource}
		new(exports).exposedHandler(storage, info)(answer, httptest.NewRequest(http.MethodGet, "/", nil))
		if (answer.Body.String() == "team") != isShown {
			t.Errorf("%s: got %d %s", verb, answer.Code, answer.Body)
		}
	}
}

func TestListsAndWatchesAreRestrictedToTheConsumersOfAShard(t *testing.T) {
	s := &exports{}
	for _, verb := range []string{"list", "watch"} {
		if _, isRestricted := s.forShards(struct{ collection }{}, verb).(shardCollection); !isRestricted {
			t.Errorf("a %s has the consumers of all shards", verb)
		}
	}
}
