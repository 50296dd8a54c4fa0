package apiserver_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

const auditPolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
rules: [{level: Metadata}]
`

// startAudited also returns a function that reads the audit log.
func startAudited(t *testing.T) (*bed, func() string) {
	t.Helper()
	dir := t.TempDir()
	policy, log := filepath.Join(dir, "policy.yaml"), filepath.Join(dir, "audit.log")
	if err := os.WriteFile(policy, []byte(auditPolicy), 0o600); err != nil {
		t.Fatal(err)
	}
	b := start(t, func(o *apiserver.Options) {
		o.Audit.PolicyFile, o.Audit.LogOptions.Path = policy, log
	})
	return b, func() string {
		content, _ := os.ReadFile(log)
		return string(content)
	}
}

func TestAuditNamesOnlyAUserWhomTheShardVouchesFor(t *testing.T) {
	t.Parallel()
	b, log := startAudited(t)
	for name, c := range map[string]struct {
		caller  string
		headers []string
		want    string
	}{
		"named":     {shard, []string{"X-Remote-User: anna", "X-Forwarded-For: 192.0.2.1"}, `/user":"anna"`},
		"unnamed":   {shard, nil, ""},
		"passed-on": {shard, []string{"X-Remote-User: anna"}, ""},
		"no-shard":  {"ben", []string{"X-Remote-User: anna"}, ""},
	} {
		b.state.isAfterV032.Store(name != "passed-on")
		b.get(t, b.client(t, pki.Client, c.caller), base+consumer.String()+apis+"/namespaces/default/widgets/"+name, c.headers...)
		line := regexp.MustCompile(`.*ResponseComplete.*/widgets/` + name + `.*`)
		event := poll.Within(10*time.Second).Contains(t, "krop.opendefense.cloud/export", func() string { return line.FindString(log()) })
		if got := regexp.MustCompile(`/user":"\w*"`).FindString(event); got != c.want {
			t.Errorf("%s: got %q, want %q in %s", name, got, c.want, event)
		}
	}
}

func TestAuditSaysWhichClusterAndExport(t *testing.T) {
	t.Parallel()
	b, log := startAudited(t)
	b.get(t, b.client(t, pki.Client, shard), base+consumer.String()+apis+"/namespaces/default/widgets")
	b.get(t, nil, base+consumer.String()+apis+"/namespaces/default/widgets")

	written := poll.Within(10*time.Second).Contains(t, `"code":401`, log)
	for _, want := range []string{`"krop.opendefense.cloud/cluster":"consumer1"`, `"krop.opendefense.cloud/export":"provider1/widgets.example.org"`, `"username":"shard-root"`, `"code":401`} {
		if !strings.Contains(written, want) {
			t.Errorf("%s is missing in %s", want, written)
		}
	}
}
