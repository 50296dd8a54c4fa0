package shipping

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed"
)

const checkout = "../.."

// reader types the commands of the guide to packages, in a folder that looks like a checkout in which make playground FUNCTIONS=1 runs.
type reader struct {
	provider
	page manual.Page
}

// newReader has a provider of its own as provider2.
func newReader(t *testing.T, name testbed.User) reader {
	r := reader{provider: newProvider(t, name)}
	bin, err := filepath.Abs(filepath.Join(checkout, "bin"))
	must(t, err)
	must(t, os.MkdirAll(filepath.Join(r.folder, ".playground/data"), 0o700))
	for link, target := range map[string]string{
		"bin":                              bin,
		".playground/data/registry":        filepath.Dir(r.registry.EnvFile()),
		".playground/provider.kubeconfig":  bed.Kubeconfig(testbed.Provider),
		".playground/provider2.kubeconfig": bed.Kubeconfig(r.user),
		".playground/consumer.kubeconfig":  bed.Kubeconfig(testbed.Consumer),
	} {
		must(t, os.Symlink(target, filepath.Join(r.folder, link)))
	}
	const example = "examples/database"
	must(t, os.CopyFS(filepath.Join(r.folder, example), os.DirFS(filepath.Join(checkout, example))))

	r.page, err = manual.Read("docs/providers/ship-a-package.md")
	must(t, err)
	r.page.Text = strings.ReplaceAll(r.page.Text, "root:provider2", r.user.Workspace())
	return r
}

// block returns the first block of commands that has the text.
func (r reader) block(text string) string {
	r.t.Helper()
	commands, err := r.page.Find("sh", text)
	must(r.t, err)
	return commands
}

func TestASecondProviderInstallsUpgradesAndRollsBackByTheGuide(t *testing.T) {
	t.Parallel()
	r := newReader(t, "provider2")
	consumer := r.as(testbed.Consumer)
	const login = "kubectl get configmap orders-login-shop -o jsonpath={.data}"

	r.run(r.block("mkdir")+r.block("source .playground"), "/database@sha256:", "is left out")
	r.run(r.block("kind: Package"), "--crds")
	r.run(r.block("--crds"))
	r.has("database", "go-templating 0.13.3, database 1.0.0")
	r.run(r.block("krop bind"))
	consumer.await(login, `"login":"shop"`)
	r.run(`kubectl patch $(kubectl get databaseservers -o name) --subresource=status --type=merge -p '{"status":{"endpoint":"db-1","port":5432}}'`)
	consumer.run("kubectl wait --for=condition=Ready database/orders")

	r.run(r.block("--version 1.1.0"))
	r.run(r.block("krop plan")+r.block("krop rollout status"), "1.0.0", "1.1.0", "affects 1 of 1 instances", "successfully rolled out: database 1.1.0")
	consumer.run(login, `"user":"shop"`)

	r.run(r.block("krop upgrade"), "no changes", "unchanged: database 1.1.0")

	r.run(r.block("krop rollback"), "1.1.0", "successfully rolled out: database 1.0.0")
	consumer.run(login, `"login":"shop"`)
	r.has("database", "go-templating 0.13.3, database 1.0.0")

	consumer.run(`kubectl patch database orders --type=merge -p '{"spec":{"backup":{"keepDays":30}}}'; kubectl wait --for=condition=Ready database/orders`)
	r.run(r.block("delete package"), "stays: it has 1 instance")
	r.run("krop run operation/nightly-backup; kubectl get databasebackups -o name", "databasebackup.infra.example.org/orders")
	r.run("kubectl get databasebackups -o jsonpath='<{.items[*].spec.keepDays}>'", "<30>")
	consumer.run("kubectl wait --for=condition=Ready database/orders")
}

func TestLongTheCommandsInTheStatusGiveAPackageAllThatItNeeds(t *testing.T) {
	t.Parallel()
	r := newReader(t, "obedient")
	r.run(r.block("mkdir") + r.block("source .playground"))
	r.run(r.block("kind: Package"))
	r.obey("database", "--crds", "databaseservers", "databasebackups")
	r.run("kubectl get operation/nightly-backup function/go-templating rgd/databases")

	r.run(r.block("delete package"))
	r.run("kubectl get operations,functions,rgd", "No resources found")
	r.run("kubectl get crd", "databaseservers", "databasebackups")
}

// obey runs the commands in the status of a Package as they are, and then waits until it is ready. They have these texts, in this order.
func (p provider) obey(name string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.run(p.await("kubectl get package "+name+` -o jsonpath='{range .status.objects[*]}{.command}{"\n"}{end}' | grep -F -m1 -e '`+text+"'", text))
	}
	p.awaitReady(name)
}

// withCosign puts cosign on the PATH. The test fails if it calls any server but the registry.
func (r reader) withCosign() reader {
	install := exec.CommandContext(r.t.Context(), filepath.Join(checkout, "hack/cosign.sh"))
	install.Stderr = r.t.Output()
	program, err := install.Output()
	must(r.t, err)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		r.t.Errorf("a command has called %s", request.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	r.t.Cleanup(proxy.Close)
	path := []string{filepath.Dir(string(program)), filepath.Join(r.folder, "bin"), os.Getenv("PATH")}
	r.env = append(r.env, "PATH="+strings.Join(path, ":"), "HOME="+r.folder, "COSIGN_PASSWORD=", "HTTPS_PROXY="+proxy.URL, "HTTP_PROXY="+proxy.URL, "NO_PROXY=", "no_proxy=")
	return r
}

func TestLongEveryPartIsSignedAndStaysSoAtASiteWithoutNetwork(t *testing.T) {
	t.Parallel()
	r := newReader(t, "signer").withCosign()
	r.run(r.block("mkdir") + r.block("source .playground"))
	r.run(r.block("kind: Package"))
	r.run(r.block("--crds"))
	r.run(r.block("cosign sign"))
	r.run(r.block("publicKey"))
	r.awaitReady("database")
	signed := func(p provider, wanted string) answer {
		spec := p.spec(wanted)
		spec.PublicKey = read(t, filepath.Join(r.folder, "cosign.pub"))
		return p.submit(spec)
	}

	const sign = "cosign sign --use-signing-config=false --tlog-upload=false --key "
	unchanged := r.unchanged()
	r.run("krop package push $REGISTRY/go-templating -f go-templating.yaml --version 0.13.4")
	r.run(`sed -i -E 's/[~^]0\.13[.0-9]*/^0.13.4/' database/database.yaml; cat database/database.yaml`, "^0.13.4") // or the installed version would stay
	r.run(r.block("--version 1.1.0"))
	signed(r.provider, "database 1.1.0").is(t, http.StatusUnprocessableEntity, "signature", "database 1.1.0", "go-templating 0.13.4")
	r.run(sign + "cosign.key $REGISTRY/database:1.1.0")
	r.run("cosign generate-key-pair --output-key-prefix other; " + sign + "other.key $REGISTRY/go-templating:0.13.4")
	signed(r.provider, "database 1.1.0").is(t, http.StatusUnprocessableEntity, "signature", "go-templating 0.13.4")
	unchanged()
	r.run(sign + "cosign.key --new-bundle-format=false $REGISTRY/go-templating:0.13.4") // as cosign 2 does
	signed(r.provider, "database 1.1.0").is(t, http.StatusOK)
	r.awaitReady("database")

	r.run(r.block("-o database.oci"))
	digests := r.run("krop package inspect database.oci | grep -o 'sha256:.*' | xargs")
	r.registry.Kill()
	site := newInstaller(t, "site")
	site.folder = r.folder
	site.run(r.block("--layout"))
	signed(site, "site/database 1.0.0").is(t, http.StatusCreated)
	site.obey("database", "--crds", "databaseservers", "databasebackups")
	site.run(`kubectl get package database -o jsonpath='{.status.revisions[0].packages[*].digest}{"\n"}'`, digests)
}
