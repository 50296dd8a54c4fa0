package kcp

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
)

func TestAdviceAboutADenyingShardHasTheFlagsOfTheInstallation(t *testing.T) {
	for _, each := range []struct{ user, home, want string }{
		{"krop", "root:krop", "run krop prepare;"},
		{"composer", "root:platform", "run krop prepare --krop-user=composer --workspace=root:platform;"},
	} {
		b, shard := newTracked()
		b.client.home = logicalcluster.NewPath(each.home)
		shard.deniedSince = time.Now().Add(-2 * denialPatience)
		shard.noteDenial(apierrors.NewForbidden(apiBindings, "", fmt.Errorf("denied: User %q cannot list them", each.user)))
		if err := b.denyingShards(testExport); !errors.Is(err, ErrShardDenies) || !strings.Contains(err.Error(), each.want) {
			t.Errorf("got %v, want %q", err, each.want)
		}
	}
}

func TestFixedAdviceNamesTheUserThatKcpHasRefused(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 403, "message": "User \"composer\" cannot list them"}`)
	}))
	defer server.Close()
	client, err := New(Config{REST: &rest.Config{Host: server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	const want = "add --krop-user=composer to"
	if err := client.CheckShards(t.Context()); !errors.Is(err, ErrShardsForbidden) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	if err := client.withSetupFlags(ErrProviderOutdated); !errors.Is(err, ErrProviderOutdated) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
