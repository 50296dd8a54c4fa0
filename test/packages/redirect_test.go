package packages

import (
	"slices"
	"strings"
	"testing"
)

// TestWatchesAreRedirectedOnlyOnRequest protects upgrades: no other value tells whether the front-proxy has a route to krop.
func TestWatchesAreRedirectedOnlyOnRequest(t *testing.T) {
	for _, c := range []struct {
		changes values
		want    string
	}{
		{values{"watchRedirect": nil}, ""},
		{values{"watchRedirect": "", "kcp.namelessProxy": true}, ""},
		{values{"watchRedirect": "same-origin"}, "--watch-redirect=same-origin"},
		{values{"watchRedirect": "https://krop.example.org:7443"}, "--watch-redirect=https://krop.example.org:7443"},
		{nil, ""},
	} {
		args := podsOf(t, mustRender(t, with(t, "with-kcp-chart", c.changes)))[0].Spec.Containers[0].Args
		got := slices.DeleteFunc(args, func(arg string) bool { return !strings.HasPrefix(arg, "--watch-redirect") })
		if strings.Join(got, " ") != c.want {
			t.Errorf("%v gives %v, want %q", c.changes, got, c.want)
		}
	}
	for _, wrong := range []string{"true", "http://krop.example.org", "https://krop.example.org/path", "https://:1", "https://localhost:abc"} {
		if _, err := renderRelease(chartFolder, "krop", namespace, with(t, "with-kcp-chart", values{"watchRedirect": wrong})); err == nil {
			t.Errorf("the chart accepts %q", wrong)
		}
	}
}

func TestReplicasKeepTheirForwardedWatchesUntilRedirectsAreOn(t *testing.T) {
	for redirect, want := range map[string]bool{"": true, "same-origin": false} {
		args := podsOf(t, mustRender(t, with(t, "replicas", values{"replicas": int64(2), "watchRedirect": redirect})))[0].Spec.Containers[0].Args
		if slices.Contains(args, "--max-watches-per-shard=250") != want {
			t.Errorf("watchRedirect=%s gives %v", redirect, args)
		}
	}
}
