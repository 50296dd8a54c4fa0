package kcp

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/wire"
)

func TestEachShardFindsOneAddress(t *testing.T) {
	const path = "/services/krop/home/" + HomeExport
	v33, v32 := versions[0], versions[1]
	root, beta := Shard{Name: "root", VirtualWorkspaceURL: "https://kcp-1"}, Shard{Name: "beta", VirtualWorkspaceURL: "https://kcp-2"}
	longer := Shard{Name: "alpha", VirtualWorkspaceURL: "https://kcp-10"}
	of := func(v version, shards ...Shard) []endpoint { return v.endpoints("https://kcp-1"+path, shards) }
	for name, test := range map[string]struct {
		got  []endpoint
		want string
	}{
		"unknown shards":                 {of(v32), `[{url:kcp-1}]`},
		"one shard":                      {of(v32, root), `[{url:kcp-1}]`},
		"another shard is left":          {of(v32, beta), `[{url:kcp-2}]`},
		"two shards":                     {of(v32, beta, root), `[{url:kcp-1/shards/root},{url:kcp-2/shards/beta}]`},
		"a URL that begins with another": {of(v32, longer, root), `[{url:kcp-1/shards/root}]`},
		"v0.33": {of(v33, beta, root), `[{url:kcp-1,shards:{matchAll:true}},{url:kcp-1/shards/beta,shards:{selector:{matchLabels:{name:beta}}}},` +
			`{url:kcp-1/shards/root,shards:{selector:{matchLabels:{name:root}}}}]`},
	} {
		text, err := json.Marshal(test.got)
		if got := strings.NewReplacer(`"`, "", "https://", "", path, "").Replace(string(text)); err != nil || got != test.want {
			t.Errorf("%s: got %s (%v), want %s", name, got, err, test.want)
		}
	}
}

func TestCredentialsGoOnlyToServersOfTheSameKcp(t *testing.T) {
	for _, test := range []struct {
		address, token string
		want           bool
	}{
		{"https://kcp.example.org:7443", "secret", true},
		{"https://beta.example.org", "secret", true},
		{"https://otherexample.org", "secret", false},
		{"https://router.internal", "", true},
		{"http://kcp.example.org", "secret", false},
	} {
		user := &rest.Config{Host: "https://kcp.example.org/clusters/root", BearerToken: test.token}
		if got := trusts(user, test.address); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}

func TestAProbeShowsWhoHasAskedAndAnswered(t *testing.T) {
	for token, lost := range map[string]bool{"": true, LabelProbe: false, LabelProbe + "beta": false, LabelProbe + "root": true} {
		if err := checkProbeToken(Shard{Name: "beta"}, token); errors.Is(err, ErrRouteLost) != lost {
			t.Errorf("%q: got %v", token, err)
		}
	}
}

func TestMissingRightsAreTriedLessAndLessOften(t *testing.T) {
	tries := 0
	for missing := time.Duration(0); missing < 24*time.Hour; missing += rightsPause(missing) {
		tries++
	}
	if first, last := rightsPause(0), rightsPause(24*time.Hour); tries > 400 || first != rightsPoll || last != slowRightsPoll {
		t.Errorf("%d tries in a day, with pauses from %s to %s", tries, first, last)
	}
}

func TestWhileShardsAreUnknownOnlyTheSecretOfTheirAddressesChanges(t *testing.T) {
	b := trackedOn(Shard{})
	slice := (&exportWriter{client: b.client, on: v032, export: testExport}).slice(cachedSlices)
	at := func(secret wire.Secret) []endpoint {
		shards := []Shard{{Name: "beta", VirtualWorkspaceURL: "https://beta"}, {Name: "root", VirtualWorkspaceURL: "https://root"}}
		return v032.endpoints(secret.After(ServiceURL("https://root", testExport)), shards)
	}
	for _, before := range []wire.Secret{wire.NoSecret, wire.NewSecret("")} {
		after := wire.NewSecret("again")
		slice.status.Endpoints = at(before)
		if got := slice.wantedEndpoints(t.Context(), ServiceURL("https://root", testExport), after); !slices.Equal(got, at(after)) {
			t.Errorf("got %v", got)
		}
	}
}
