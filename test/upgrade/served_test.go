package upgrade

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// releasedMetrics is how many metrics the last release shows with one instance. Some only show once they have counted something:
// TestDataOfTheLatestReleaseOpensWhole compares those of functions, operations and packages.
const releasedMetrics = 45

// TestOlderDataKeepsItsUIDs shows that this comparison can fail.
func TestPromisedRoutesMetricsAndInstanceFields(t *testing.T) {
	t.Parallel()
	older := replaceable(t, latest)
	bed := start(t, testbed.Options{Checkout: older, WithoutHost: true})
	kubectl(t, bed, testbed.Consumer, "apply", "-f", "testdata/project.yaml")
	kubectl(t, bed, testbed.Consumer, "patch", "project/shop", "--type=merge", `--patch={"spec":{"owner":"another"}}`)
	before := observeRelease(t, bed)
	replace(t, older, checkout)
	restart(t, bed)
	stillServes(t, bed, before)
}

func observeRelease(t *testing.T, bed *fixture.Bed) (before served) {
	t.Helper()
	eventually(t, func() error {
		if before = observe(t, bed); before.metrics != releasedMetrics {
			return fmt.Errorf("the release shows %d metrics, want %d", before.metrics, releasedMetrics)
		}
		if len(before.failed) > 0 {
			return fmt.Errorf("the release does not answer, so these routes would not be compared: %v", before.failed)
		}
		return nil
	})
	t.Log(strings.Join(sets.List(before.facts), "\n"))
	return before
}

// served is what clients see of a krop that runs, and that has the Project "shop".
type served struct {
	// facts are statements about routes and metrics.
	facts   sets.Set[string]
	metrics int
	project jsonSchema
	// failed are the answers other than 200, by path.
	failed map[string]string
}

func (s served) brokenBy(after served) []string {
	return append(lost(s.facts, after.facts), narrowed("Project", s.project, after.project)...)
}

// stillServes uses krop, so that its metrics show, and compares it with an older one.
func stillServes(t *testing.T, bed *fixture.Bed, before served) {
	t.Helper()
	kubectl(t, bed, testbed.Consumer, "patch", "project/shop", "--type=merge", `--patch={"spec":{"tier":"large"}}`)
	awaitServed(t, bed, before)
}

// stillAnswers is stillServes without the write, and so without metrics.
func stillAnswers(t *testing.T, bed *fixture.Bed, before served) {
	t.Helper()
	isMetric := func(fact string) bool { return strings.HasPrefix(fact, "krop_") }
	before.facts = sets.New(slices.DeleteFunc(before.facts.UnsortedList(), isMetric)...)
	awaitServed(t, bed, before)
}

func awaitServed(t *testing.T, bed *fixture.Bed, before served) {
	t.Helper()
	eventually(t, func() error {
		if broken := before.brokenBy(observe(t, bed)); len(broken) > 0 {
			return errors.New("this breaks users of an older krop:\n" + strings.Join(broken, "\n"))
		}
		return nil
	})
}

// observer asks krop as a shard does, and records what works.
type observer struct {
	served
	t      *testing.T
	client *http.Client
	url    string
	// secrets are the paths at which shards ask, by those without a secret.
	secrets map[string]string
}

func observe(t *testing.T, bed *fixture.Bed) served {
	t.Helper()
	o := &observer{served: served{facts: sets.New[string](), failed: map[string]string{}}, t: t, client: clientNamed(t, bed, "kcp-shard"), url: bed.KropURL()}
	provider, err := bed.Cluster(t.Context(), testbed.Provider)
	must(t, err)
	consumer, err := bed.Cluster(t.Context(), testbed.Consumer)
	must(t, err)
	home, err := bed.Kubectl(testbed.Admin).Run(t.Context(), "get", "workspace/krop", "--output=jsonpath={.spec.cluster}")
	must(t, err)
	o.secrets = map[string]string{}
	for _, export := range []string{home.Stdout + "/krop.opendefense.cloud", provider + "/projects.example.org"} {
		if path, err := bed.ShardPath(t.Context(), export); err == nil { // the first releases have other slices
			o.secrets["/services/krop/"+export] = path
		}
	}
	o.readProbes()
	o.readMetrics()
	o.readExport(home.Stdout+"/krop.opendefense.cloud", provider, "krop.opendefense.cloud", "resourcegraphdefinitions/projects")
	base := o.readExport(provider+"/projects.example.org", consumer, projects.Group, "namespaces/default/projects/shop")
	o.readSchema(base)
	o.client = clientNamed(t, bed, string(testbed.Provider)) // krop forwards this to kcp, in the caller's name
	o.get("/services/apiexport/" + provider + "/projects.example.org/clusters/*/api/v1/configmaps")
	return o.served
}

func clientNamed(t *testing.T, bed *fixture.Bed, name string) *http.Client {
	t.Helper()
	pair, err := bed.PKI().Client(pki.Client, pki.Identity{Name: name})
	must(t, err)
	client, err := rest.HTTPClientFor(&rest.Config{Timeout: time.Minute, TLSClientConfig: rest.TLSClientConfig{
		CAFile: bed.PKI().CAFile(pki.Serving), CertFile: pair.CertFile, KeyFile: pair.KeyFile,
	}})
	must(t, err)
	return client
}

func (o *observer) get(path string) []byte {
	asked := path
	for plain, withSecret := range o.secrets {
		asked = strings.Replace(asked, plain+"/", withSecret+"/", 1)
	}
	response, err := o.client.Get(o.url + asked)
	must(o.t, err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	must(o.t, err)
	if response.StatusCode == http.StatusOK {
		o.facts.Insert("GET " + path + " answers")
	} else {
		o.failed[path] = response.Status + ": " + string(body)
	}
	return body
}

var passedCheck = regexp.MustCompile(`\[\+\](\S+) ok`)

func (o *observer) readProbes() {
	for _, path := range []string{"/version", "/debug/pprof/", "/debug/pprof/heap"} {
		o.get(path)
	}
	for _, probe := range []string{"/livez", "/readyz", "/healthz"} {
		for _, check := range passedCheck.FindAllStringSubmatch(string(o.get(probe+"?verbose")), -1) {
			if !strings.HasPrefix(check[1], "poststarthook/") { // these come and go with the library
				o.get(probe + "/" + check[1])
			}
		}
	}
	o.get("/readyz/exports") // not in the list of checks
}

// Older releases only show pacedCalls if the calls of two workspaces happen to overlap. So pkg/budget/seats compares it.
const pacedCalls = "krop_shard_paced_calls_total"

func (o *observer) readMetrics() {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(o.get("/metrics")))
	must(o.t, err)
	for name, family := range families {
		if !strings.HasPrefix(name, "krop_") {
			continue
		}
		o.metrics++
		if name == pacedCalls {
			continue
		}
		o.facts.Insert(fmt.Sprintf("%s is a %s", name, family.GetType()))
		for _, label := range family.GetMetric()[0].GetLabel() {
			o.facts.Insert(name + " has the label " + label.GetName())
		}
	}
}

// readExport reads the documents of an export, its lists, and one object. It returns the export's path in the cluster.
func (o *observer) readExport(export, cluster, group, object string) string {
	clusters, api := "/services/krop/"+export+"/clusters/", "/apis/"+group+"/v1alpha1"
	base := clusters + cluster
	for _, path := range []string{"/version", "/apis", "/apis/" + group, "/openapi/v3", "/openapi/v3" + api, api + "/" + object, api + "/" + object + "/status"} {
		o.get(base + path)
	}
	var list metav1.APIResourceList
	must(o.t, json.Unmarshal(o.get(base+api), &list))
	for _, resource := range list.APIResources {
		for _, word := range slices.Concat([]string(resource.Verbs), resource.ShortNames, resource.Categories) {
			o.facts.Insert("discovery of " + resource.Name + " lists " + word)
		}
		if slices.Contains(resource.Verbs, "list") {
			o.get(base + api + "/" + resource.Name)
			o.get(clusters + "*" + api + "/" + resource.Name)
		}
	}
	return base
}

func (o *observer) readSchema(base string) {
	var document struct {
		Components struct{ Schemas map[string]jsonSchema }
	}
	body := o.get(base + "/openapi/v3/apis/" + projects.GroupVersion().String())
	must(o.t, json.Unmarshal(body, &document))
	if o.project = document.Components.Schemas["org.example.v1alpha1.Project"]; len(o.project.Properties) == 0 {
		o.failed["the schema of Projects"] = string(body) // the address may just have got its secret
	}
}
