package ownkind_test

import (
	"os/exec"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
)

func TestAShellPassesTheUserToKubectlAsItIs(t *testing.T) {
	jobs := plane.Right{GroupResource: schema.GroupResource{Group: "batch", Resource: "jobs"}, Verbs: []string{"get", "list"}, Namespace: "work"}
	for _, user := range []string{"system:serviceaccount:kcp:krop", `o'brien "$HOME" x`} {
		script := `kubectl() { printf '<%s>' "$@"; }; ` + ownkind.GrantCommand(user, []plane.Right{jobs})
		out, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output()
		for _, want := range []string{"<--verb=get,list><--resource=jobs.batch><--namespace=work><create><rolebinding>", "<--user=" + user + "><--namespace=work>"} {
			if err != nil || !strings.Contains(string(out), want) {
				t.Errorf("%s (%v) lacks %s", out, err, want)
			}
		}
	}
}
