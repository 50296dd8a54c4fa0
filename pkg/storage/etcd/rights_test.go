package etcd

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"

	"go.opendefense.cloud/krop/test/testbed/etcdtest"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// TestMissingRightsAreNamed grants one right after the other.
func TestMissingRightsAreNamed(t *testing.T) {
	ctx, connect := t.Context(), serverWithUsers(t)
	root, err := connect("root")
	noError(t, err)
	admin, done := root.Client(), func(_ any, err error) { t.Helper(); noError(t, err) }
	for _, name := range []string{"root", "krop"} {
		done(admin.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true}))
		done(admin.RoleAdd(ctx, name))
		done(admin.UserGrantRole(ctx, name, name))
	}
	done(admin.AuthEnable(ctx))
	const ofPrefix = "readwrite on the prefix /krop/"
	if _, err := connect("krop"); !strings.Contains(fmt.Sprint(err), ofPrefix) {
		t.Errorf("without rights: %v", err)
	}
	done(admin.RoleGrantPermission(ctx, "krop", "/krop/", "/krop0", clientv3.PermissionType(clientv3.PermRead)))
	krop, err := connect("krop")
	noError(t, err)
	if _, err := krop.CheckRights(ctx); !strings.Contains(fmt.Sprint(err), ofPrefix) {
		t.Errorf("with the right to read: %v", err)
	}
	warnsOf := func(want ...string) {
		t.Helper()
		warnings, err := krop.CheckRights(ctx)
		if err != nil || len(warnings) != len(want) {
			t.Fatalf("got %v, %v; want warnings of %v", warnings, err, want)
		}
		for i, warning := range warnings {
			if !strings.Contains(warning.Error(), want[i]) {
				t.Errorf("%q doesn't name %s", warning, want[i])
			}
		}
	}
	done(admin.RoleGrantPermission(ctx, "krop", "/krop/", "/krop0", clientv3.PermissionType(clientv3.PermReadWrite)))
	warnsOf(compactionKey, "role root for compaction")
	if _, working := krop.Members().Count(); working != 1 {
		t.Error("a user without root finds no member that works")
	}
	done(admin.RoleGrantPermission(ctx, "krop", compactionKey, "", clientv3.PermissionType(clientv3.PermReadWrite)))
	warnsOf("role root for compaction")
	done(admin.UserGrantRole(ctx, "krop", "root"))
	warnsOf()
	if all, err := admin.KV.Get(ctx, "", clientv3.WithPrefix()); err != nil || all.Count != 0 {
		t.Errorf("the checks have written %v, %v", all, err)
	}
}

// serverWithUsers starts a server that knows its users by their certificates.
func serverWithUsers(t *testing.T) (connect func(user string) (*Backend, error)) {
	certificates, err := pki.Open(t.TempDir())
	noError(t, err)
	serving, err := certificates.Server(pki.Etcd, "etcd")
	noError(t, err)
	authority := certificates.CAFile(pki.Etcd)
	server, err := etcdtest.Start(t.Context(), t.TempDir(), func(config *embed.Config) {
		config.ListenClientUrls = []url.URL{{Scheme: "https", Host: "127.0.0.1:0"}}
		config.ClientTLSInfo = transport.TLSInfo{CertFile: serving.CertFile, KeyFile: serving.KeyFile, TrustedCAFile: authority, ClientCertAuth: true}
	})
	noError(t, err)
	t.Cleanup(server.Close)
	return func(user string) (*Backend, error) {
		pair, err := certificates.Client(pki.Etcd, pki.Identity{Name: user})
		noError(t, err)
		backend, err := Connect(t.Context(), BackendConfig{Client: ClientConfig{
			Endpoints: []string{"https://" + server.Clients[0].Addr().String()}, CertFile: pair.CertFile, KeyFile: pair.KeyFile, TrustedCAFile: authority,
		}})
		if err == nil {
			t.Cleanup(backend.Close)
		}
		return backend, err
	}
}
