package guides

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestLongFunctionsOnThePlayground(t *testing.T) {
	r := startPlayground(t)
	for name, play := range map[string]func(reader){
		"the guide for Crossplane's users": followCrossplane,
		"the guide to pipelines":           followPipelines,
		"the page of Operation":            followOperation,
		"the guide to functions":           followFunctions,
		"the guide to packages":            followPackages,
		"a public Composition":             servePublicComposition,
	} {
		t.Run(name, func(t *testing.T) { play(reader{t, r.checkout, r.folder, r.ports}) })
	}
}

func followCrossplane(r reader) {
	const page = "migrate/from-crossplane.md"
	contains(r.t, r.types("provider", r.block(page, "krop import")), r.find(page, "text", "warning"))
	contains(r.t, r.types("provider", r.block(page, "krop render")), "kind: Database", "size: 20")
	contains(r.t, r.types("provider", r.block(page, "provider.kubeconfig"), r.block(page, "consumer.kubeconfig")), "sqldatabase/orders", "grant/orders-", "secret/orders-login")
	contains(r.t, r.types("consumer", r.block(page, "describe secret")), "endpoint:", "password:", "username:")

	// The page's second example.
	r.types("provider", "krop import -f examples/crossplane | kubectl apply -f -", "kubectl wait --for=condition=Ready rgd/websites.example.org")
	r.types("consumer", "krop bind --timeout=2m root:provider:websites.example.org", "kubectl apply -f examples/crossplane/blog.yaml")
	r.types("consumer", "kubectl wait --for=jsonpath={.status.available}=2 website/blog", "kubectl wait --for=condition=Ready website/blog")
	contains(r.t, r.types("provider", "krop tree rgd/websites.example.org"), "function/go-templating", "function/patch-and-transform")
}

// followPackages uses the playground's own registry and second provider. test/shipping follows the rest of the page.
func followPackages(r reader) {
	var commands []string
	for _, text := range []string{"mkdir", "source .playground", "kind: Package", "--crds"} {
		commands = append(commands, r.block("providers/ship-a-package.md", text))
	}
	contains(r.t, r.types("provider2", append(commands, "krop rollout status package/database")...), "database 1.0.0 is installed")
}

func followPipelines(r reader) {
	const page = "providers/use-functions.md"
	r.saves(page, "name: proxies", "proxies.yaml")
	r.saves(page, "name: shop", "shop.yaml")
	contains(r.t, r.types("provider", r.block(page, "proxies.yaml"), r.block(page, "shop.yaml"), r.block(page, "shop-proxy")), r.find(page, "text", "web-1"))
}

func followOperation(r reader) {
	const page = "kinds/operation.md"
	r.saves(page, "kind: Operation", "operation.yaml")
	contains(r.t, r.types("provider", r.block(page, "krop run")), "Succeeded", "create Job default/report-")
	contains(r.t, r.types("provider", r.block(page, "krop render")), "kind: Job", "name: report-")
}

func followFunctions(r reader) {
	const page = "providers/write-a-function.md"
	words := strings.Fields(r.block(page, "go run")) // go run PACKAGE ... ADDRESS
	r.start(r.goRun(words[2], filepath.Join(r.t.TempDir(), "function"), words[3:]...))
	poll.Within(patience).Succeeds(r.t, func() error {
		connection, err := net.Dial("tcp", words[len(words)-1])
		if err != nil {
			return err
		}
		return connection.Close()
	})
	contains(r.t, r.types("provider", r.block(page, "krop render")), "10.0.0.128/25")
	contains(r.t, r.types("provider", r.block(page, "provider.kubeconfig"), r.block(page, "consumer.kubeconfig")), "network/office", "ACTIVE", "printers", "staff")
	contains(r.t, r.types("consumer", "! "+r.block(page, "guests")), r.find(page, "text", "guests"))
	followImportByExample(r)
}

// followImportByExample needs the function that followFunctions has started.
func followImportByExample(r reader) {
	const page = "migrate/from-crossplane.md"
	r.saves(page, "function-subnets", "network.yaml")
	contains(r.t, r.types("provider", r.block(page, "--example")), r.find(page, "text", "branches"))
	contains(r.t, r.types("provider", "cat networks.yaml"), r.find(page, "text", "id: configMaps"))
}

// servePublicComposition imports the example of function-patch-and-transform that chains both functions, and upgrades one to a broken version.
func servePublicComposition(r reader) {
	const xrs = "xrs.example.crossplane.io"
	module, err := testbed.FunctionModule(testbed.PatchAndTransform)
	must(r.t, err)
	must(r.t, os.Symlink(filepath.Join(module, "example", "multistep"), filepath.Join(r.folder, "public")))
	must(r.t, os.Symlink(filepath.Join(r.checkout, "test", "functions", "testdata"), filepath.Join(r.folder, "testdata")))
	r.types("host", "kubectl apply -f testdata/buckets-host.yaml", "kubectl wait --for=condition=Established crd --all")
	r.types("provider", "krop import -f testdata/buckets-xrd.yaml -f public/composition.yaml --schemas testdata/buckets-host.yaml | kubectl apply -f -",
		"kubectl wait --for=condition=Ready rgd/"+xrs)
	consumers := []string{"consumer", "consumer2"}
	for _, consumer := range consumers {
		r.types(consumer, "krop bind --timeout=2m root:provider:"+xrs, "kubectl apply -f public/xr.yaml")
	}
	// What Crossplane's provider would do.
	r.types("host", `kubectl patch $(kubectl get -o name buckets,bucketacls) --type=merge -p '{"status":{"conditions":[{"type":"Ready","status":"True"}]}}'`)
	areReady := func() {
		for _, consumer := range consumers {
			r.types(consumer, "kubectl wait --for=condition=Ready xr/example-xr")
		}
	}
	areReady()
	const versions = "kubectl get buckets,bucketacls -o jsonpath={.items[*].metadata.resourceVersion}"
	before := r.types("host", versions)

	// With this option, it fails on every template.
	broken, err := testbed.StartFunction(r.t.Context(), testbed.FunctionOptions{Program: testbed.GoTemplating, Flags: []string{"--default-options=missingkey=explode"}})
	must(r.t, err)
	r.t.Cleanup(func() { must(r.t, broken.Close()) })
	r.types("provider", "kubectl apply -f - <<END\n"+broken.Manifest("go-templating-2")+"END",
		"kubectl patch rgd "+xrs+` --type=json -p '[{"op":"replace","path":"/spec/pipeline/steps/1/function","value":"go-templating-2"}]'`)
	contains(r.t, r.types("provider", "! krop rollout status --timeout=2m rgd/"+xrs), "revision 2 has stopped", "cannot apply template options")
	var tried string
	for _, consumer := range consumers {
		tried += r.types(consumer, "kubectl get xr example-xr -o jsonpath={.status.composition.rejected.revision}")
	}
	if areReady(); tried != "2" {
		r.t.Errorf("the revisions that instances have tried are %q, want one", tried)
	}

	contains(r.t, r.types("provider", "krop rollback rgd/"+xrs, "krop rollout status --timeout=2m rgd/"+xrs), "successfully rolled out")
	areReady()
	if after := r.types("host", versions); len(strings.Fields(before)) != 4 || after != before {
		r.t.Errorf("the children had the versions %s, and have %s", before, after)
	}
}
