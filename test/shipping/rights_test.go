package shipping

import (
	"net/http"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// asShardFor reaches krop as a shard of kcp v0.33 does, which names the user.
func (p provider) asShardFor(user string) *rest.Config {
	p.t.Helper()
	files, err := bed.PKI().Client(pki.Client, pki.Identity{Name: "kcp-shard"})
	must(p.t, err)
	cluster, err := bed.Cluster(p.t.Context(), p.user)
	must(p.t, err)
	export := p.run("kubectl get apibindings.apis.kcp.io krop.opendefense.cloud -o jsonpath={.status.apiExportClusterName}/{.spec.reference.export.name}")
	path, err := bed.ShardPath(p.t.Context(), export)
	must(p.t, err)
	return &rest.Config{
		Host:            bed.KropURL() + path + "/clusters/" + cluster,
		TLSClientConfig: rest.TLSClientConfig{CAFile: bed.PKI().CAFile(pki.Serving), CertFile: files.CertFile, KeyFile: files.KeyFile},
		WrapTransport: func(next http.RoundTripper) http.RoundTripper {
			return transport.NewAuthProxyRoundTripper(user, "", []string{"system:authenticated"}, nil, next)
		},
	}
}

func TestLongAPackageDoesOnlyWhatItsAuthorMayDo(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "rights")
	p.push("shop 1.0.0", strings.NewReplacer("  - id: note\n", "  - id: note\n    target: provider\n", "metadata: {name: \"", "metadata: {namespace: default, name: \"").Replace(p.blueprint("shop", "1.0.0")))
	intern := p.asShardFor("intern")
	grant := func(name, rule string) {
		p.run("kubectl create clusterrole " + name + " " + rule + "; kubectl create clusterrolebinding " + name + " --user=intern --clusterrole=" + name)
	}
	// kcp takes a moment to know a new right.
	apply := func(code int, want string) {
		t.Helper()
		var a answer
		poll.Within(patience).Succeeds(t, func() error {
			a = p.submitTo(intern, p.spec("shop ^1"))
			isWanted := a.code == code && strings.Contains(a.body, want)
			return poll.Want(isWanted || a.code/100 == 2, a.body)
		})
		a.is(t, code, want)
	}
	unchanged := p.unchanged()
	p.run("kubectl create clusterrolebinding enter --user=intern --clusterrole=system:kcp:workspace:access")
	grant("packages", "--verb='*' --resource=packages")
	apply(http.StatusForbidden, "may not get the Secret default/registry")
	grant("login", "--verb=get --resource=secrets --resource-name=registry")
	apply(http.StatusForbidden, "may not create resourcegraphdefinitions")
	unchanged()

	// krop's own user may write ConfigMaps here, and the author may not.
	grant("blueprints", "--verb='*' --resource=resourcegraphdefinitions")
	apply(http.StatusCreated, `"username":"intern"`)
	p.await("kubectl get package shop -o wide", `user "intern" may not`)
	p.blueprints("")
	p.obey("shop", "--user=intern")
	p.blueprints("shops")
}
