package setup

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	rbacclient "k8s.io/client-go/kubernetes/typed/rbac/v1"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/retry"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

func TestCheckNamesTheFirstThingToRepair(t *testing.T) {
	i := install(t, testbed.Options{RedirectWatches: true})
	t.Run("a good installation passes as in the manual", i.testGood)
	t.Run("the trial", i.testTrial)
	t.Run("bad input", i.testInput)
	t.Run("the kubeconfig", i.testKubeconfig)
	t.Run("a provider", i.testProvider)
	t.Run("krop's workspace", i.testHome)
	t.Run("krop is down", func(t *testing.T) {
		i.Krop.Kill()
		i.fails(t, "route root", "Start krop")
		i.trialFails(t, map[string]string{"setup": "Start krop"}, withTrial, "--wait=0")
	})
	t.Run("certificates, backups and the audit log", i.testOperations)
}

func (i installation) testGood(t *testing.T) {
	i.repair(t, "bootstrap", "--external-url="+i.KropURL()) // with the default, which the test bed lacks
	i.passes(t, []string{"provider"})
	page, err := manual.Read("docs/admin/check-an-installation.md")
	must(t, err)
	want, err := page.Find("text", "accepts a blueprint")
	must(t, err)
	kcp := strings.Replace(i.KCP.Address(), "127.0.0.1", "https://localhost", 1)
	want = strings.NewReplacer("https://localhost:6443", kcp, "https://localhost:6448", i.KropURL()).Replace(want)
	got, code := i.krop(t, "check", "--setup", withProvider, "--wait="+patience.String())
	if testbed.OtherKcp() {
		for _, differs := range []*regexp.Regexp{regexp.MustCompile(`runs v\S+`), regexp.MustCompile(`\nwatches +OK .*`)} {
			want = differs.ReplaceAllLiteralString(want, differs.FindString(got.Stdout))
		}
		got.Stdout = regexp.MustCompile(`\nWarning: krop is tested with.*\n`).ReplaceAllString(got.Stdout, "")
	}
	if code != 0 || strings.TrimSpace(got.Stdout) != strings.TrimSpace(want) {
		t.Errorf("exit code %d with\n%+v\nwant\n%s", code, got, want)
	}
	endpoints, _, err := i.EndpointSlice(t.Context(), "")
	must(t, err)
	if left := i.kubectl(t, "root:provider", "get", "rgd,graphrevisions,apiexports,apiresourceschemas,"+endpoints.Resource, "-o=name"); left != "" {
		t.Errorf("the check has left %s", left)
	}
}

func (i installation) testInput(t *testing.T) {
	for flags, named := range map[string]string{
		withProvider:                "--setup",
		"--setup -o=yaml":           "--output",
		"--setup --provider=root/a": `"root/a"`,
		"--setup --workspace=*":     `"*"`,
	} {
		if got, code := i.krop(t, "check", strings.Fields(flags)...); code != 1 || got.Stdout != "" || !strings.Contains(got.Stderr, named) {
			t.Errorf("%s: exit code %d with %+v", flags, code, got)
		}
	}
}

func (i installation) testKubeconfig(t *testing.T) {
	i.fails(t, "kcp", "kcp's CA", i.kubeconfig(t, func(cluster *clientcmdapi.Cluster, _ *clientcmdapi.AuthInfo) {
		cluster.CertificateAuthorityData, cluster.CertificateAuthority = nil, i.PKI().CAFile(pki.Etcd)
	}))
	i.fails(t, "kcp", "rejects you", i.kubeconfig(t, wrongToken))
	i.fails(t, "bootstrap", "kubeconfig of an administrator", "--kubeconfig="+i.Kubeconfig(testbed.Consumer))
	i.passes(t, []string{"rights", "provider"}, "--kubeconfig="+filepath.Join(i.DataDir("config"), "krop.kubeconfig"))
}

func wrongToken(_ *clientcmdapi.Cluster, user *clientcmdapi.AuthInfo) {
	*user = clientcmdapi.AuthInfo{Token: "wrong"}
}

func (i installation) testProvider(t *testing.T) {
	i.fails(t, "provider root:absent", "--provider", "--provider=root:absent")
	i.fails(t, "provider root:consumer", "krop prepare", "--provider=root:consumer")
	i.revoke(t, "events")
	i.await(t, func(report *setupcheck.Report) bool {
		return report.Failure() == nil && strings.Contains(report.String(), `"create" on events`)
	}, []string{withProvider})
	i.revoke(t, "apiexports/content")
	i.fails(t, "provider root:provider", "apiexports.apis.kcp.io/content", withProvider)
	i.repair(t, "prepare", "--kubeconfig="+i.Kubeconfig(testbed.Provider))
}

func (i installation) testHome(t *testing.T) {
	i.fails(t, "bootstrap", "krop bootstrap", "--workspace=root:absent")
	i.fails(t, "bootstrap", "has no APIExport", "--workspace=root:consumer")
	i.fails(t, "rights", "--krop-user", "--krop-user=somebody")
	// A newer kcp does not let everybody enter root.
	access := i.kubectl(t, "root", "get", "clusterrolebindings", `-o=jsonpath={.items[?(@.roleRef.name=="system:kcp:workspace:access")].metadata.name}`)
	for name := range strings.FieldsSeq(access) {
		subjects := i.kubectl(t, "root", "get", "clusterrolebinding", name, "-o=jsonpath={.subjects}")
		i.kubectl(t, "root", "patch", "clusterrolebinding", name, "--type=merge", `-p={"subjects":[]}`)
		defer i.kubectl(t, "root", "patch", "clusterrolebinding", name, "--type=merge", `-p={"subjects":`+subjects+`}`)
	}
	eventually(t, "root is closed", func() bool {
		_, err := i.Kubectl(testbed.Consumer).Run(t.Context(), "get", "--raw=/clusters/root/api")
		return err != nil
	})
	i.passes(t, []string{"provider"})

	i.kubectl(t, "root", "delete", "clusterrolebinding", "krop-shard-reader:root:krop")
	i.fails(t, "rights", "shards.core.kcp.io")
	i.kubectl(t, "root:krop", "delete", "clusterrolebinding", "krop-server")
	i.fails(t, "rights", "in root:krop")
	i.kubectl(t, "root:krop", "delete", "apiexport", "usages.krop.opendefense.cloud")
	i.fails(t, "bootstrap", "Usage")
	i.repair(t, "bootstrap", "--external-url="+i.KropURL())

	i.testWhoMayProvide(t)
}

func (i installation) testWhoMayProvide(t *testing.T) {
	const newcomer testbed.User = "newcomer"
	bootstrap := func(flags ...string) (warnings string) {
		t.Helper()
		got, code := i.krop(t, "bootstrap", append(flags, "--external-url="+i.KropURL())...)
		if code != 0 {
			t.Fatalf("krop bootstrap: %+v", got)
		}
		return got.Stderr
	}
	bootstrap("--bind-group=team,system:authenticated")
	for _, wantsWarning := range []bool{true, false} {
		if warnings := bootstrap(); strings.Contains(warnings, "may no longer become providers") != wantsWarning {
			t.Errorf("got %q, want a warning: %t", warnings, wantsWarning)
		}
	}
	if groups := i.kubectl(t, "root:krop", "get", "clusterrolebinding", "krop-binder", "-o=jsonpath={.subjects[*].name}"); groups != "team" {
		t.Errorf("%q may become providers, want only the team", groups)
	}
	must(t, i.AddUser(t.Context(), newcomer))
	if got, code := i.krop(t, "prepare", "--kubeconfig="+i.Kubeconfig(newcomer)); code != 1 || !strings.Contains(got.Stderr, "--bind-group") {
		t.Errorf("a user of no such group: exit code %d with %+v", code, got)
	}
	i.repair(t, "prepare", "--kubeconfig="+i.Kubeconfig(testbed.Provider))

	for _, group := range []string{"providers", "system:authenticated"} {
		bootstrap("--bind-group=" + group)
		if warns := strings.Contains(i.passes(t, nil, withProvider).String(), "Everybody may become"); warns == (group == "providers") {
			t.Errorf("with the group %s, the check warns: %t", group, warns)
		}
	}
}

// repair runs the command that the check has advised, which has to be enough.
func (i installation) repair(t *testing.T, command, flag string) {
	t.Helper()
	if got, code := i.krop(t, command, flag); code != 0 {
		t.Fatalf("krop %s: %+v", command, got)
	}
	i.passes(t, nil, withProvider)
}

// revoke takes krop's rights on a resource in the provider's workspace.
func (i installation) revoke(t *testing.T, resource string) {
	t.Helper()
	config, err := i.Config(testbed.Provider)
	must(t, err)
	roles := rbacclient.NewForConfigOrDie(config).ClusterRoles()
	must(t, retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		role, err := roles.Get(t.Context(), "krop-publisher", metav1.GetOptions{})
		if err != nil {
			return err
		}
		role.Rules = slices.DeleteFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return slices.Contains(rule.Resources, resource) })
		_, err = roles.Update(t.Context(), role, metav1.UpdateOptions{})
		return err
	}))
}
