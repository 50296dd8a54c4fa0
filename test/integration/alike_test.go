package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metascheme "k8s.io/apimachinery/pkg/apis/meta/internalversion/scheme"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	agentapi "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Two workspaces serve the kind Pool: one by a blueprint, the other by a CustomResourceDefinition with the schema that krop has published.
func TestLongAKindOfKropAnswersLikeACustomResource(t *testing.T) {
	t.Parallel()
	provider, composed, custom := theOffers(t), newUser(t, "alike-krop"), newUser(t, "alike-crd")
	provider.publishesPools("Pool")
	composed.kubectl("krop", "bind", "root:offers:pools."+authoringGroup, "--timeout=2m")
	_, err := bed.Kubectl(custom.user).Apply(t.Context(), provider.poolDefinition())
	must(t, err)
	eventually(t, "the definition is served", func() error {
		_, err := custom.in(authored("pools")).List(t.Context(), metav1.ListOptions{})
		return err
	})
	page, err := os.ReadFile(filepath.Join(checkout, "docs", "reference", "differences.md"))
	must(t, err)
	krop, crd := newPoolClient(composed), newPoolClient(custom)
	for _, request := range poolRequests() {
		got, want := krop.send(request), crd.send(request)
		switch diff := cmp.Diff(want, got); {
		case got.Code != request.code:
			t.Errorf("%+v: krop answers %v, and the CRD %v", request, got, want)
		case request.difference == "" && diff != "":
			t.Errorf("%+v (-CRD +krop):\n%s", request, diff)
		case request.difference != "" && (diff == "" || want.Code != request.crdCode):
			t.Errorf("%+v: the difference has changed: the CRD answers %v", request, want)
		case !bytes.Contains(page, []byte(request.difference)):
			t.Errorf("docs/reference/differences.md lacks %q", request.difference)
		}
	}
}

// publishesPools applies testdata/pools.yaml for a kind of this name, with pairs of old and new text.
func (a actor) publishesPools(kind string, edits ...string) {
	a.t.Helper()
	_, err := bed.Kubectl(a.user).Apply(a.t.Context(), poolBlueprint(a.t, kind, edits...))
	must(a.t, err)
}

func poolBlueprint(t *testing.T, kind string, edits ...string) string {
	return strings.NewReplacer(append(edits, "Pool", kind, "pools", strings.ToLower(kind)+"s")...).Replace(readTestdata(t, "pools.yaml"))
}

// poolDefinition takes selectableFields from the blueprint, since kcp's schemas have none.
func (a actor) poolDefinition() string {
	published := a.kubectl("get", "apiexport", "pools."+authoringGroup, "-o", "jsonpath={.spec.resources[0].schema}")
	var spec map[string]any
	must(a.t, json.Unmarshal([]byte(a.kubectl("get", "apiresourceschema", published, "-o", "jsonpath={.spec}")), &spec))
	version := spec["versions"].([]any)[0].(map[string]any)
	version["schema"] = map[string]any{"openAPIV3Schema": version["schema"]}
	version["selectableFields"] = json.RawMessage(a.kubectl("get", "rgd", "pools", "-o", "jsonpath={.spec.schema.selectableFields}"))
	delete(spec, "nameValidation")
	text, err := json.Marshal(map[string]any{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": map[string]any{"name": "pools." + authoringGroup}, "spec": spec,
	})
	must(a.t, err)
	return string(text)
}

// poolAnswer is what is compared. Body has the reason of an error, and one element for each event of a watch.
type poolAnswer struct {
	Code        int
	ContentType string
	Warnings    []string
	Body        []any
}

type poolClient struct {
	actor
	client *http.Client
	host   string
	// group stands for authoringGroup in requests and answers.
	group string
}

func newPoolClient(a actor) poolClient {
	_, err := bed.Kubectl(a.user).Apply(a.t.Context(), "apiVersion: v1\nkind: Namespace\nmetadata: {name: ending, finalizers: [example.org/hold]}")
	must(a.t, err)
	must(a.t, a.Resource(namespaces).Delete(a.t.Context(), "ending", metav1.DeleteOptions{}))
	config, err := bed.Config(a.user)
	must(a.t, err)
	config.Timeout = eventTimeout
	client, err := rest.HTTPClientFor(config)
	must(a.t, err)
	return poolClient{a, client, config.Host, authoringGroup}
}

// variable is the value of $RV or $UID of the pool "a", or of $LISTED or $NEXT of a list's first page.
func (c poolClient) variable(name string) string {
	pools := authored("pools")
	pools.Group = c.group
	page, err := c.in(pools).List(c.t.Context(), metav1.ListOptions{Limit: 1})
	must(c.t, err)
	a := page.Items[0]
	return map[string]string{"RV": a.GetResourceVersion(), "UID": string(a.GetUID()), "LISTED": page.GetResourceVersion(), "NEXT": page.GetContinue()}[name]
}

func (c poolClient) send(r poolRequest) poolAnswer {
	path := os.Expand(r.path, c.variable)
	if !strings.HasPrefix(path, "/apis") {
		path = poolAPI + "/namespaces/default/pools" + path
	}
	regroup := strings.NewReplacer(authoringGroup, c.group).Replace
	request, err := http.NewRequestWithContext(c.t.Context(), r.method, c.host+regroup(path), strings.NewReader(regroup(os.Expand(r.body, c.variable))))
	must(c.t, err)
	request.Header = http.Header{"Content-Type": {r.contentType}, "Accept": {r.accept}, "User-Agent": {"alike"}}
	response, err := c.client.Do(request)
	must(c.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(c.t, err)
	body = bytes.ReplaceAll(body, []byte(c.group), []byte(authoringGroup))
	answer := poolAnswer{Code: response.StatusCode, ContentType: response.Header.Get("Content-Type"), Warnings: response.Header.Values("Warning")}
	for _, document := range c.documents(answer.ContentType, body) {
		var content any
		if yaml.Unmarshal(document, &content) != nil {
			content = string(document)
		}
		answer.Body = append(answer.Body, withoutIncidentals(content))
	}
	return answer
}

// documents are the objects of a body as JSON or YAML.
func (c poolClient) documents(contentType string, body []byte) (documents [][]byte) {
	switch contentType {
	case runtime.ContentTypeJSON:
		for decoder := json.NewDecoder(bytes.NewReader(body)); decoder.More(); {
			var document json.RawMessage
			must(c.t, decoder.Decode(&document))
			documents = append(documents, document)
		}
		return documents
	case runtime.ContentTypeProtobuf + ";stream=watch": // of one event
		size, err := protobuf.LengthDelimitedFramer.NewFrameReader(io.NopCloser(bytes.NewReader(bytes.Clone(body)))).Read(body)
		must(c.t, err)
		event := &metav1.WatchEvent{}
		must(c.t, event.Unmarshal(body[:size]))
		return append(c.documents(runtime.ContentTypeProtobuf, event.Object.Raw), []byte(event.Type))
	case runtime.ContentTypeProtobuf:
		object, _, err := metascheme.Codecs.UniversalDeserializer().Decode(body, nil, &metav1.Status{})
		must(c.t, err)
		body, err = json.Marshal(object)
		must(c.t, err)
	}
	return [][]byte{body}
}

var (
	// incidentalFields differ between any two objects. Only their presence is compared.
	incidentalFields = []string{"uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "time", "continue", "storageVersionHash"}
	// incidentalText is a UID, a generated name, an age, a time, a resourceVersion, a key in etcd, or a whole object in a message.
	incidentalText = regexp.MustCompile(`[0-9a-f-]{36}|made-\w{5}|^(\d+[ms])+$|\d{4}-[\d-]+T[\d:]+Z|(record \(|meta: |current: )[0-9a-f-]+|Key: \S+|"\{\\"apiVersion.*\}"`)
)

// isCompared is false for the agent's annotations, and for the one that names the workspace, which kcp leaves out in dry runs.
func isCompared(annotation string) bool {
	return annotation != "kcp.io/cluster" && !strings.HasPrefix(annotation, agentapi.Prefix)
}

// withoutIncidentals also leaves out what a controller would add to a custom resource: the status and a finalizer.
func withoutIncidentals(content any) any {
	switch value := content.(type) {
	case string:
		return incidentalText.ReplaceAllString(value, "*")
	case []any:
		value = slices.DeleteFunc(value, func(element any) bool {
			entry, _ := element.(map[string]any)
			return element == v1alpha1.Finalizer || entry["manager"] == "krop" || entry["subresource"] == "status" ||
				element == agentapi.Finalizer || entry["manager"] == agentapi.Name || entry["manager"] == agentapi.Name+"-counter"
		})
		for i := range value {
			value[i] = withoutIncidentals(value[i])
		}
		return value
	case map[string]any:
		if annotations, _ := value["annotations"].(map[string]any); len(annotations) > 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(annotations)), isCompared) {
			delete(value, "annotations")
		}
		for name := range value {
			if value[name] = withoutIncidentals(value[name]); slices.Contains(incidentalFields, name) {
				value[name] = value[name] != ""
			}
		}
		if entries, ok := value["managedFields"].([]any); ok { // they come in the order of their times, in seconds
			slices.SortFunc(entries, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		}
		maps.DeleteFunc(value, func(name string, field any) bool {
			list, _ := field.([]any)
			return name == "status" && value["kind"] != "Status" || (name == "finalizers" || name == "managedFields") && len(list) == 0
		})
	}
	return content
}
