package connections

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// issue writes a kubeconfig for the server of a user, with an embedded certificate of krop's.
func issue(t *testing.T, file string, server testbed.User, authority pki.Authority) {
	t.Helper()
	config, err := clientcmd.LoadFromFile(bed.Kubeconfig(server))
	must(t, err)
	pair, err := bed.PKI().Client(authority, pki.Identity{Name: "krop"})
	must(t, err)
	for _, user := range config.AuthInfos {
		user.ClientCertificateData, err = os.ReadFile(pair.CertFile)
		must(t, err)
		user.ClientKeyData, err = os.ReadFile(pair.KeyFile)
		must(t, err)
	}
	must(t, clientcmd.WriteToFile(*config, file))
}

func TestRejectedCredentialsAre503UntilTheyAreRenewed(t *testing.T) {
	files := map[testbed.User]string{testbed.Admin: filepath.Join(t.TempDir(), "kcp"), testbed.Host: filepath.Join(t.TempDir(), "host")}
	for server, file := range files {
		issue(t, file, server, pki.Client)
	}
	restart(t, "--kubeconfig="+files[testbed.Admin], "--host-kubeconfig="+files[testbed.Host])
	defer restart(t)
	attempts := 0
	attempt := func() string {
		attempts++
		return post(t, testbed.Consumer, "Vault", "attempt-"+strconv.Itoa(attempts), "")
	}
	await(t, created, attempt)
	for server, file := range files {
		issue(t, file, server, pki.Etcd) // an authority that kcp doesn't trust
		await(t, unavailable, attempt)
		issue(t, file, server, pki.Client)
		await(t, created, attempt)
	}
	awaitLog(t, "rejects krop's credentials")
	must(t, os.WriteFile(files[testbed.Admin], []byte("clusters: ["), 0o600))
	await(t, "keeps the last good one", func() string {
		contains(t, attempt(), created)
		log, err := os.ReadFile(bed.Krop.LogFile())
		must(t, err)
		return string(log)
	})
}
