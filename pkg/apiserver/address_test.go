package apiserver_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// kcpState is what the server learns from kcp. The zero value is v0.32, with slices from before secrets.
type kcpState struct {
	isAfterV032 atomic.Bool
	secret      atomic.Value
}

func (k *kcpState) PassesRedirects() bool    { return !k.isAfterV032.Load() }
func (k *kcpState) IsKnownToNameUsers() bool { return k.isAfterV032.Load() }

func (k *kcpState) readSlice(context.Context, v1alpha1.ExportKey) (wire.Secret, bool, error) {
	secret, _ := k.secret.Load().(wire.Secret)
	return secret, true, nil
}

func (k *kcpState) renew() (wire.Secret, string) {
	secret := wire.NewSecret("")
	k.secret.Store(secret)
	return secret, secret.After(apiserver.ExportPath(export)) + "/clusters/"
}

func TestAShardGetsNothingWithoutTheExportsSecret(t *testing.T) {
	t.Parallel()
	b, log := startAudited(t)
	secret, right := b.state.renew()
	fromShard, widgets := b.client(t, pki.Client, shard), apis+"/namespaces/default/widgets"
	for _, wrong := range []string{base, wire.NewSecret("").After(apiserver.ExportPath(export)) + "/clusters/"} {
		for _, request := range [][2]string{
			{http.MethodGet, "*" + apis + "/widgets"}, {http.MethodGet, "*" + apis + "/widgets?watch=true"}, {http.MethodGet, consumer.String() + "/apis"},
			{http.MethodPost, consumer.String() + widgets}, {http.MethodDelete, consumer.String() + widgets},
		} {
			got, err := b.try(fromShard, request[0], wrong+request[1])
			if err != nil || got.code != http.StatusForbidden || !strings.Contains(got.body, string(v1alpha1.CauseTypeWrongAddress)) {
				t.Errorf("%v at %s: %+v, %v", request, wrong, got, err)
			}
		}
	}
	for _, who := range []*pki.Pair{fromShard, b.client(t, pki.Client, wire.ForwarderName)} {
		if got := b.get(t, who, right+"*"+apis+"/widgets"); got.code != http.StatusOK {
			t.Errorf("with the secret: %d %s", got.code, got.body)
		}
	}
	if got := b.get(t, b.client(t, pki.Client, "alice"), right+"*"+apis+"/widgets"); got.code != http.StatusForbidden {
		t.Errorf("the secret makes a user a shard: %d", got.code)
	}
	b.get(t, fromShard, right+"not:valid/last")
	if written := poll.Within(10*time.Second).Contains(t, `"requestURI":"/services/"`, log); strings.Contains(written, string(secret)) {
		t.Errorf("the audit log has the secret: %s", written)
	}
}

func TestOnlyAShardOfV032GetsARedirectAndThatHasNoSecret(t *testing.T) {
	t.Parallel()
	b := newReplicas(t).start(t, "same-origin")
	_, right := b.state.renew()
	watch := strings.Replace(widgetWatch, base, right, 1)
	fromShard, callers := b.client(t, pki.Client, shard), "X-Forwarded-For: 192.0.2.1, 192.0.2.2"
	got := b.openStream(t, fromShard, watch, asKubectl, callers)
	location := got.header.Get("Location")
	if got.code != http.StatusTemporaryRedirect || !strings.HasPrefix(location, base) {
		t.Fatalf("got %d to %q", got.code, location)
	}
	if got := b.openStream(t, nil, location, asKubectl); got.code != http.StatusOK {
		t.Errorf("the redirected watch gets %d", got.code)
	}
	b.state.isAfterV032.Store(true)
	if got := b.openStream(t, fromShard, watch, asKubectl, callers); got.code != http.StatusOK {
		t.Errorf("after v0.32, a watch gets %d", got.code)
	}
}
