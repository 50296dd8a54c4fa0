package functions

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

func TestGoTemplatingComposesOnThreePlanes(t *testing.T) {
	provider, consumer, host := scene(t)
	provider.offer("sites", testdata(t, "sites.yaml"), consumer)
	texts := produced("configmaps", "shop", "data.text")
	planes := map[terminal]string{consumer: "<hello,hello,>", provider: "<1Gi,>", host: "<NOT-FOR-CONSUMERS,>"}
	nothingIsThere := func() {
		t.Helper()
		for plane := range planes {
			plane.run(texts, "<>")
		}
	}

	plan := consumer.fails(instance("Site", "shop", "text: hello"), "krop plan -f -", "configmap/shop-0", "configmap/shop-1", "5 to create")
	if strings.Contains(strings.ToLower(plan), "not-for-consumers") {
		t.Error("the plan shows the credentials")
	}
	consumer.fails(instance("Site", "shop", "text: hello, pages: 6"), "apply -f -", "is invalid", `step "render"`, "a site has at most 5 pages")
	nothingIsThere()

	consumer.apply(instance("Site", "shop", "text: hello"))
	for plane, want := range planes { // before the answer
		plane.run(texts, want)
	}
	host.run(produced("configmaps", "shop", "metadata.namespace"), "<default,>")
	const contents, status = "get configmap shop-contents -o jsonpath=<{.data.text}>", "get site shop -o jsonpath={.status.state},{.status.pages},{.status.greeting}"
	consumer.run(contents, "<shop-0+shop-1>")
	consumer.run(status, "ACTIVE,2,hello from shop")
	consumer.run("krop tree site/shop", "configmap/shop-1", "provider", "host")
	consumer.run("krop why site/shop", "is ready")

	for plane, want := range planes {
		plane.run("delete configmaps -l crossplane.io/composite=shop --wait=false")
		plane.await(texts, want)
	}
	consumer.run(`patch configmap shop-1 -p {"data":{"text":"drift"}}`)
	consumer.await(texts, planes[consumer])
	provider.run(`patch configmap sizes -p {"data":{"small":"2Gi"}}`)
	provider.await(texts, "<2Gi,>")

	contains(t, consumer.submit("Site", "shop", "text: bye, pages: 6"), invalid, "a site has at most 5 pages")
	consumer.run(texts, planes[consumer])
	fewer := instance("Site", "shop", "text: bye, pages: 1")
	consumer.fails(fewer, "krop plan -f -", "1 to delete", "configmap/shop-1")
	consumer.apply(fewer)
	consumer.await(texts, "<bye,>")
	consumer.run(contents, "<shop-0>")
	consumer.await(status, "ACTIVE,1,bye from shop")

	consumer.run("delete site shop")
	nothingIsThere()
}

func TestPatchAndTransformWaitsForWhatAChildReports(t *testing.T) {
	provider, consumer, host := scene(t)
	provider.offer("doors", testdata(t, "doors.yaml"), consumer)
	texts, names := produced("configmaps", "front", "data.text"), produced("configmaps", "front", "metadata.name")
	consumer.fails(instance("Door", "front", "size: huge"), "apply -f -", `step "patch"`, "huge")

	consumer.apply(instance("Door", "front", "size: small"))
	host.run(texts, "<80cm,>")
	consumer.run(texts, "<>")
	consumer.run("get door front", "IN_PROGRESS")
	lock := strings.Trim(host.run(names), "<,>")

	host.run("patch configmap " + lock + ` -p {"data":{"code":"sesame"}}`)
	consumer.run("wait --for=condition=Ready door/front --timeout=2m")
	consumer.run(texts, "<sesame,>")
	consumer.run("get door front -o jsonpath={.status.code}", "sesame")

	// The function returns the names that it has observed. They must not be hashed again.
	consumer.apply(instance("Door", "front", "size: large"))
	host.run(texts, "<120cm,>")
	host.run(names, "<"+lock+",>")
	consumer.run("delete door front")
	host.run(texts, "<>")
}

func TestStepsEditEachOthersOutputAlsoOverMTLS(t *testing.T) {
	provider, consumer, _ := scene(t)
	certs := certificates(t)
	function := ownFunction(t, testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "with-tls", CertsDir: certs})
	provider.run("create secret generic with-tls --from-file=" + certs)
	provider.offer("letters", fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata: {name: with-tls}
spec: {address: %q, tlsSecretRef: {namespace: default, name: with-tls}}
---
`, function.Address())+testdata(t, "letters.yaml"), consumer)

	data := produced("configmaps", "dear", "data")
	const letter = "map[stamp:blue text:hello],"
	consumer.apply(instance("Letter", "dear", "text: hello"))
	consumer.run(data, "<"+letter+">")
	consumer.apply(instance("Letter", "dear", "text: hello, copy: true"))
	consumer.run(data, "<"+letter+letter+">")
	consumer.apply(instance("Letter", "dear", "text: hello, copy: false"))
	consumer.await(data, "<"+letter+">")
	provider.fails("", "delete function with-tls", "letters")
}

// certificates is a folder for both ends: the test bed's certificates of servers also serve as those of clients.
func certificates(t *testing.T) string {
	t.Helper()
	pair, err := bed.PKI().Server(pki.Serving, "function")
	must(t, err)
	dir := t.TempDir()
	for name, file := range map[string]string{"tls.crt": pair.CertFile, "tls.key": pair.KeyFile, "ca.crt": bed.PKI().CAFile(pki.Serving)} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(read(t, file)), 0o600))
	}
	return dir
}
