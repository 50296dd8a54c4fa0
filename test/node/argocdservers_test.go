package node

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.opendefense.cloud/krop/test/testbed/process"
)

// oneArgoCD lets tests take turns, since the manual names Argo CD's namespace.
var oneArgoCD sync.Mutex

// startArgoCD runs the controller, the repo server and their cache until the test ends.
func startArgoCD(t *testing.T) {
	needOwnNode(t) // The controller listens on all interfaces.
	oneArgoCD.Lock()
	t.Cleanup(oneArgoCD.Unlock)
	host := hostShell(t)
	// The AppProject has to wait for its kind.
	host.retry("kubectl apply -f", testdata+"argocd.yaml")
	t.Cleanup(func() { host.run("kubectl delete namespace argocd", timeout) })
	host.showOnFailure("kubectl -n argocd get applications -o yaml")

	startArgoCDPart(t, "cache", "valkey-server --bind 127.0.0.1")
	startArgoCDPart(t, "argocd-repo-server", "argocd --redis 127.0.0.1:6379 --address 127.0.0.1 --disable-tls")
	host.retry("exec 3<>/dev/tcp/127.0.0.1/6379 4<>/dev/tcp/127.0.0.1/8081")
	// With the resync at an hour, only a watch can make it heal an instance in time.
	startArgoCDPart(t, "argocd-application-controller", "argocd --redis 127.0.0.1:6379 --namespace argocd --app-resync 3600 "+
		"--repo-server 127.0.0.1:8081 --repo-server-plaintext --commit-server 127.0.0.1:8081 --persist-resource-health")
}

func startArgoCDPart(t *testing.T, name, command string) {
	dir, words := t.TempDir(), strings.Fields(command)
	path, err := exec.LookPath(words[0])
	must(t, err)
	part, err := process.Start(process.Spec{
		Name: name, Path: path, Args: words[1:], Dir: dir, LogFile: filepath.Join(dir, name+".log"),
		Env: []string{"ARGOCD_BINARY_NAME=" + name, "ARGOCD_GPG_ENABLED=false", "ARGOCD_ASK_PASS_SOCK=ask.sock", "HOME=" + dir, "TMPDIR=" + dir},
	})
	must(t, err)
	t.Cleanup(part.Kill)
	hostShell(t).showOnFailure("tail -n 15", part.LogFile())
}

// pushHook does what the webhook of a Git server does.
const pushHook = `#!/bin/sh
kubectl -n argocd annotate applications --all --overwrite argocd.argoproj.io/refresh=normal >/dev/null
`

// argoCDReader has what the manual asks for: a running Argo CD, a clone of a repository, and the kubeconfigs.
func (b tenants) argoCDReader() reader {
	r := newReader(b.t)
	startArgoCD(b.t)
	r.saveKubeconfig("workspace.kubeconfig", b.consumer)
	r.saveKubeconfig("provider.kubeconfig", b.provider)
	r.run("export WORKSPACE=~/workspace.kubeconfig PROVIDER=~/provider.kubeconfig")
	r.save(".gitconfig", "[user]\nname = Anna\nemail = anna@example.org\n")
	r.run("git init --bare --initial-branch=main origin.git")
	r.save("origin.git/hooks/post-receive", pushHook)
	r.run(`chmod +x origin.git/hooks/post-receive; git clone "file://$HOME/origin.git" clone; cd clone`)
	return r
}
