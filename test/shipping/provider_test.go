package shipping

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const packagesPath = "/apis/krop.opendefense.cloud/v1alpha1/packages/"

// provider has a workspace and a registry of its own. Its APIs are in the group NAME.example.org.
type provider struct {
	shell
	registry *testbed.Registry
	consumer testbed.User
}

func newProvider(t *testing.T, name testbed.User) provider {
	t.Helper()
	name = bed.NewProvider(t, string(name))
	return provider{shell: shell{t: t, user: name, folder: t.TempDir()}, consumer: testbed.Consumer}.withRegistry(string(name))
}

// withOwnConsumer is for tests that compare resourceVersions. kcp labels all ConfigMaps of a workspace
// whenever another test binds an API there that claims them.
func (p provider) withOwnConsumer() provider {
	p.t.Helper()
	p.consumer = bed.NewConsumer(p.t, string(p.user)+"consumer", p.user)
	return p
}

// withRegistry is the same provider with another registry.
func (p provider) withRegistry(name string) provider {
	p.t.Helper()
	var err error
	p.registry, err = bed.StartRegistry(p.t.Context(), testbed.RegistryOptions{Name: "registry-" + name})
	must(p.t, err)
	p.t.Cleanup(func() { must(p.t, p.registry.Close()) })
	p.env = append(p.registry.Env(), "REGISTRY="+p.registry.Address())
	return p
}

// newInstaller is a provider with the registry's credentials in its workspace.
func newInstaller(t *testing.T, name testbed.User) provider {
	t.Helper()
	p := newProvider(t, name)
	p.login("registry", p.registry.Address(), p.registry.Password)
	return p
}

func (p provider) login(secret, address, password string) {
	p.t.Helper()
	p.run(fmt.Sprintf("kubectl create secret docker-registry %s --docker-server=%s --docker-username=%s --docker-password=%s", secret, address, testbed.RegistryUser, password))
}

func (p provider) group() string { return string(p.user) + ".example.org" }

// blueprint is that of a package: shop has the blueprint shops. The one child of an instance says which version has made it.
func (p provider) blueprint(name, version string) string {
	return fmt.Sprintf(`apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %ss}
spec:
  schema: {group: %s, apiVersion: v1, kind: %s, spec: {text: string}}
  resources:
  - id: note
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {version: %q}}
`, name, p.group(), kindOf(name), version)
}

func kindOf(name string) string { return strings.ToUpper(name[:1]) + name[1:] }

// publish pushes a package with its blueprint. The package is "NAME VERSION", and each dependency "NAME RANGE".
func (p provider) publish(release string, dependencies ...string) *artifact.Package {
	p.t.Helper()
	name, version, _ := strings.Cut(release, " ")
	return p.push(release, p.blueprint(name, version), dependencies...)
}

// push checks nothing, unlike krop package push.
func (p provider) push(release, documents string, dependencies ...string) *artifact.Package {
	p.t.Helper()
	var header artifact.Header
	header.Name, header.Version, _ = strings.Cut(release, " ")
	for _, dependency := range dependencies {
		name, versions, _ := strings.Cut(dependency, " ")
		header.DependsOn = append(header.DependsOn, artifact.Requirement{Name: name, Version: versions})
	}
	var objects []*unstructured.Unstructured
	for document := range strings.SplitSeq(documents, "\n---\n") {
		object := &unstructured.Unstructured{}
		must(p.t, yaml.Unmarshal([]byte(document), &object.Object))
		objects = append(objects, object)
	}
	built, err := artifact.Build(header, objects)
	must(p.t, err)
	client, err := artifact.NewClient(artifact.Options{CA: []byte(read(p.t, p.registry.CAFile)), Keychain: artifact.Password(testbed.RegistryUser, p.registry.Password)})
	must(p.t, err)
	defer client.Close()
	must(p.t, client.Push(p.t.Context(), p.registry.Address()+"/"+header.Name, &artifact.Graph{Packages: []*artifact.Package{built}}, artifact.PushOptions{Force: true}))
	return built
}

// spec is that of a Package for "NAME RANGE".
func (p provider) spec(wanted string) v1alpha1.PackageSpec {
	name, version, _ := strings.Cut(wanted, " ")
	return v1alpha1.PackageSpec{
		Source: p.registry.Address() + "/" + name, Version: version, CA: read(p.t, p.registry.CAFile),
		PullSecretRef: &v1alpha1.SecretReference{Namespace: "default", Name: "registry"},
	}
}

// manifest is a Package with the name of its package.
func (p provider) manifest(spec v1alpha1.PackageSpec) (name string, text []byte) {
	p.t.Helper()
	name, err := artifact.NameOf(spec.Source)
	must(p.t, err)
	text, err = json.Marshal(map[string]any{"apiVersion": v1alpha1.GroupVersion.String(), "kind": "Package", "metadata": map[string]any{"name": name}, "spec": spec})
	must(p.t, err)
	return name, text
}

// answer is the code and the body of a response.
type answer struct {
	code int
	body string
}

func (a answer) is(t *testing.T, code int, want ...string) {
	t.Helper()
	var status metav1.Status
	if json.Unmarshal([]byte(a.body), &status) == nil && status.Message != "" {
		a.body = status.Message
	}
	t.Logf("%d: %.1000s", a.code, a.body)
	if a.code != code {
		t.Fatalf("the code is %d, want %d", a.code, code)
	}
	contains(t, a.body, want...)
}

// submit applies a Package with one request, which kubectl would repeat after a 503.
func (p provider) submit(spec v1alpha1.PackageSpec) answer {
	config, err := bed.Config(p.user)
	must(p.t, err)
	return p.submitTo(config, spec)
}

func (p provider) submitTo(config *rest.Config, spec v1alpha1.PackageSpec) (a answer) {
	name, text := p.manifest(spec)
	result := discovery.NewDiscoveryClientForConfigOrDie(config).RESTClient().Patch(types.ApplyPatchType).MaxRetries(0).
		AbsPath(packagesPath, name).Param("fieldManager", "kubectl").Param("force", "true").Body(text).Do(p.t.Context()).StatusCode(&a.code)
	body, err := result.Raw()
	if a.body = string(body); a.code == 0 {
		a.body = fmt.Sprint(err)
	}
	return a
}

// install applies the Package for "NAME RANGE", and waits until it is ready.
func (p provider) install(wanted string) {
	p.t.Helper()
	if a := p.submit(p.spec(wanted)); a.code/100 != 2 {
		p.t.Fatalf("%s: %+v", wanted, a)
	}
	name, _, _ := strings.Cut(wanted, " ")
	p.awaitReady(name)
}

func (p provider) awaitReady(name string) {
	p.t.Helper()
	if output, err := p.try("kubectl wait --for=condition=Ready package/" + name); err != nil {
		p.run("kubectl get package " + name + " -o yaml")
		p.t.Fatal(output)
	}
}

// has checks the versions in the current revision of a Package, as "NAME VERSION, ...".
func (p provider) has(name, want string) {
	p.t.Helper()
	p.run(`kubectl get package `+name+` -o jsonpath='<{range .status.revisions[-1].packages[*]}{.name} {.version}, {end}>'`, "<"+want+", >")
}

// state has each Package and blueprint with its generation, and the Packages' revisions.
func (p provider) state() string {
	p.t.Helper()
	return p.run(`kubectl get packages,rgd -o jsonpath='{range .items[*]}{.metadata.name} {.metadata.uid} {.metadata.generation} {.status.revisions[*].number}; {end}'`)
}

// unchanged returns a check that the state is still what it is now.
func (p provider) unchanged() func() {
	before := p.state()
	return func() {
		p.t.Helper()
		if after := p.state(); after != before {
			p.t.Fatalf("the workspace had %s, and has %s", before, after)
		}
	}
}

// order has the consumer create an instance of a package's blueprint, which is named after the provider.
func (p provider) order(name string) {
	p.t.Helper()
	p.as(p.consumer).run(fmt.Sprintf(`krop bind --timeout=2m --name=%[5]s %[1]s:%[2]ss.%[3]s
kubectl apply -f - <<<'{"apiVersion": "%[3]s/v1", "kind": %[4]q, "metadata": {"name": %[5]q}, "spec": {}}'`, p.user.Workspace(), name, p.group(), kindOf(name), p.user))
}

// awaitChild waits until a version of the package has written that instance's child.
func (p provider) awaitChild(version string) {
	p.t.Helper()
	p.as(p.consumer).await("kubectl get configmap "+string(p.user)+" -o jsonpath='<{.data.version}>'", "<"+version+">")
}
