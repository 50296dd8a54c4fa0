package integration

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// withAdmissionWebhook starts a webhook, and returns a file of testdata with its address.
func withAdmissionWebhook(t *testing.T, ip, file string) string {
	t.Helper()
	listener, err := net.Listen("tcp", ip+":0")
	must(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(answerAdmissionReview)}}
	server.StartTLS()
	t.Cleanup(server.Close)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return strings.NewReplacer("$URL", server.URL, "$CA", base64.StdEncoding.EncodeToString(authority)).Replace(readTestdata(t, file))
}

func answerAdmissionReview(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	response := &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	switch object := string(review.Request.Object.Raw); {
	case r.URL.Path == "/mutate" && strings.Contains(object, `"text":"hook"`):
		response.PatchType, response.Warnings = new(admissionv1.PatchTypeJSONPatch), []string{fmt.Sprint("dry run: ", *review.Request.DryRun)}
		response.Patch = []byte(`[{"op":"add","path":"/spec/note","value":"hooked"},{"op":"add","path":"/spec/unknown","value":1}]`)
	case r.URL.Path == "/validate" && strings.Contains(object, `"text":"veto"`):
		response.Allowed, response.Result = false, &metav1.Status{Code: http.StatusForbidden, Message: "vetoed"}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(admissionv1.AdmissionReview{TypeMeta: review.TypeMeta, Response: response})
}

// admissionAnswer is the code, spec or message, and warnings of an answer. The method APPLY is a server-side apply.
func (a actor) admissionAnswer(method, path, body string) string {
	a.t.Helper()
	config, err := bed.Config(a.user)
	must(a.t, err)
	client, err := rest.HTTPClientFor(config)
	must(a.t, err)
	response, err := client.Do(admissionRequest(a.t, method, config.Host+path, body))
	must(a.t, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	must(a.t, err)
	var said struct {
		Spec    json.RawMessage
		Message string
	}
	if json.Unmarshal(text, &said) != nil {
		said.Message = string(text)
	}
	return fmt.Sprintf("%d %s%s %s", response.StatusCode, []byte(said.Spec), said.Message, response.Header.Values("Warning"))
}

func admissionRequest(t *testing.T, method, target, body string) *http.Request {
	t.Helper()
	format := "application/json"
	switch method {
	case http.MethodPatch:
		format = "application/merge-patch+json"
	case "APPLY":
		method, format, target = http.MethodPatch, "application/apply-patch+yaml", target+"?fieldManager=test&force=true"
	}
	request, err := http.NewRequestWithContext(t.Context(), method, target, strings.NewReader(body))
	must(t, err)
	request.Header.Set("Content-Type", format)
	return request
}

func admissionSays(got, want string) error {
	if !strings.Contains(got, want) {
		return fmt.Errorf("got %s, want %s", got, want)
	}
	return nil
}

func (a actor) awaitAdmissionReason(blueprint, want string) {
	a.t.Helper()
	eventually(a.t, "the condition has the reason "+want, func() error {
		found := meta.FindStatusCondition(statusConditions(a.blueprint(blueprint)), v1alpha1.ConditionAdmissionEnforced)
		if found == nil && want == "" || found != nil && found.Reason == want {
			return nil
		}
		return fmt.Errorf("it is %+v", found)
	})
}

func valveConsumer(t *testing.T, name string) actor {
	t.Helper()
	consumer := as(t, bed.NewConsumer(t, name, "valves"))
	must(t, bed.Apply(t.Context(), consumer.user, readTestdata(t, "admission/bindings.yaml")))
	consumer.awaitBound("composed")
	consumer.awaitBound("ordinary")
	return consumer
}

func (a actor) askValves(group, version, method, path, body string) string {
	a.t.Helper()
	api := group + ".example.org/" + version
	got := a.admissionAnswer(method, "/apis/"+api+"/namespaces/default/valves"+path, strings.ReplaceAll(body, "$API", api))
	return strings.ReplaceAll(got, group, "GROUP")
}

func valve(name string, replicas int, text string) string {
	return fmt.Sprintf(`{"apiVersion":"$API","kind":"Valve","metadata":{"name":%q},"spec":{"replicas":%d,"text":%q}}`, name, replicas, text)
}

func TestTheProvidersAdmissionAppliesAsForAnOrdinaryExport(t *testing.T) {
	t.Parallel()
	provider := as(t, bed.NewProvider(t, "valves"))
	must(t, bed.Apply(t.Context(), provider.user, readTestdata(t, "admission/apis.yaml")))
	provider.kubectl("create", "configmap", "limit", "--from-literal=most=5")
	must(t, bed.Apply(t.Context(), provider.user, withAdmissionWebhook(t, "127.0.0.1", "admission/rules.yaml")))
	lax, strict := valveConsumer(t, "valves-lax"), valveConsumer(t, "valves-strict")
	strict.kubectl("label", "namespace", namespace, "strict=true")
	provider.awaitAdmissionReason("valves", v1alpha1.ReasonEnforced)
	const dry = "?dryRun=All"
	for _, group := range []string{"ordinary", "composed"} {
		for _, consumer := range []actor{lax, strict} {
			eventually(t, group+" valves are mutated", func() error {
				return admissionSays(consumer.askValves(group, "v2", "POST", dry, valve("a", 1, "fill")), "filled")
			})
		}
		eventually(t, "the last rule applies", func() error {
			return admissionSays(strict.askValves(group, "v2", "POST", dry, valve("a", 1, "veto")), "vetoed")
		})
	}

	for _, c := range []struct {
		who                      actor
		method, path, body, want string
	}{
		{lax, "POST", "", valve("a", 6, "x"), "at most 5"},
		{lax, "POST", dry, valve("a", 6, "x"), "at most 5"},
		{lax, "APPLY", "/a", valve("a", 6, "x"), "at most 5"},
		{lax, "POST", dry, valve("a", 1, "hook"), "dry run: true"},
		{lax, "POST", "", valve("a", 1, "hook"), `201 {"note":"hooked","replicas":1,"text":"hook"}`},
		{lax, "APPLY", "/b", valve("b", 1, "fill"), "filled"},
		{lax, "APPLY", "/a", valve("a", 6, "x"), "at most 5"},
		{lax, "PATCH", "/a", `{"spec":{"replicas":6}}`, "at most 5"},
		{lax, "PATCH", "/a", `{"spec":{"text":"odd"}}`, "Validation failed"},
		{lax, "PATCH", "/a/scale", `{"spec":{"replicas":6}}`, "at most 5"},
		{lax, "POST", dry, valve("c", 1, "lax"), "201"},
		{strict, "POST", "", valve("c", 1, "lax"), "422"},
		{lax, "POST", dry, valve("c", 1, "veto"), "201"},
		{strict, "POST", "", valve("c", 1, "veto"), "403"},
		{lax, "PATCH", "/a", `{"spec":{"text":"keep"}}`, "200"},
		{lax, "DELETE", "/a" + dry, "", "422"},
		{lax, "DELETE", "/a", "", "422"},
		{lax, "DELETE", "?fieldSelector=metadata.name=a", "", "422"},
	} {
		ordinary, composed := c.who.askValves("ordinary", "v2", c.method, c.path, c.body), c.who.askValves("composed", "v2", c.method, c.path, c.body)
		if composed != ordinary || !strings.Contains(composed, c.want) {
			t.Errorf("%s %s %s: want %s\nordinary: %s\ncomposed: %s", c.method, c.path, c.body, c.want, ordinary, composed)
		}
	}
	must(t, admissionSays(fmt.Sprint(lax.get(configMaps, "b").Object["data"]), "filled"))
	for _, group := range []string{"ordinary", "composed"} {
		eventually(t, "an update is rejected", func() error { // or meets a newer status
			stored, err := lax.get(schema.GroupVersionResource{Group: group + ".example.org", Version: "v2", Resource: "valves"}, "b").MarshalJSON()
			must(t, err)
			return admissionSays(lax.askValves(group, "v2", "PUT", "/b", strings.ReplaceAll(string(stored), `"replicas":1`, `"replicas":6`)), "at most 5")
		})
	}

	// Rules see the version that they name, and a mutation keeps the fields that its version lacks.
	for _, c := range []struct{ version, method, path, body, want string }{
		{"v1", "DELETE", "/a", "", "422"},
		{"v1", "PATCH", "/a", `{"spec":{"replicas":6}}`, "at most 5"},
		{"v1", "PATCH", "/a/scale", `{"spec":{"replicas":6}}`, "at most 5"},
		{"v1", "PATCH", "/a", `{"spec":{"word":"fill"}}`, `"word":"filled"`},
		{"v2", "PATCH", "/a", `{"spec":{"text":"early"}}`, `{"note":"hooked","replicas":1,"text":"late"}`},
		{"v2", "PATCH", "/a/scale", `{"spec":{"replicas":3}}`, `200 {"replicas":4}`},
		{"v1", "PATCH", "/b", `{"spec":{"word":"hook"}}`, "200"},
		{"v2", "GET", "/b", "", `"note":"hooked"`},
		{"v1", "POST", "", strings.Replace(valve("d", 1, "hook"), "text", "word", 1), "201"},
		{"v2", "GET", "/d", "", `"note":"hooked"`},
		{"v1", "DELETE", "/a", "", "200"},
	} {
		if err := admissionSays(lax.askValves("composed", c.version, c.method, c.path, c.body), c.want); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}

	provider.kubectl("patch", "validatingadmissionpolicy", "limit", "--type=merge", "-p", `{"spec":{"paramKind":{"kind":"ResourceQuota"}}}`)
	provider.awaitAdmissionReason("valves", v1alpha1.ReasonParamsNotReadable)
	must(t, admissionSays(lax.askValves("composed", "v2", "POST", dry, valve("e", 1, "x")), "params of the provider's admission policy can't be read"))
	_, metrics := ask(t, shardClient(t), bed.KropURL()+"/metrics")
	if !strings.Contains(metrics, "admission_webhook_request_total") || strings.Contains(metrics, "mutate.example.org") || strings.Contains(metrics, `"advice"`) {
		t.Error("the metrics lack the calls of webhooks, or have the names of a provider's rules")
	}
}

const admissionBundles = "/apis/test.example.org/v1alpha1/namespaces/default/bundles"

func admissionBundle(text string) string {
	return fmt.Sprintf(`{"apiVersion":"test.example.org/v1alpha1","kind":"Bundle","metadata":{"name":"ruled"},"spec":{"text":%q}}`, text)
}

func TestAdmissionRulesAreNeverSkippedSilently(t *testing.T) {
	alone(t)
	provider := newProvider(t, "ruling")
	consumer := newConsumerOf(t, "ruled", provider.user)
	try := func(text, want string) error {
		return admissionSays(consumer.admissionAnswer("POST", admissionBundles+"?dryRun=All", admissionBundle(text)), want)
	}
	denied := "system:krop:unknown is rude"
	namesUsers, err := bed.IsAfterV032(t.Context())
	must(t, err)
	if namesUsers {
		denied = "ruled is rude"
	}
	eventually(t, "there are no rules", func() error { return try("rude", "201 ") })

	must(t, bed.Apply(t.Context(), provider.user, withAdmissionWebhook(t, "127.0.0.2", "admission/webhook.yaml")))
	provider.awaitAdmissionReason("bundles", v1alpha1.ReasonWebhookNotAllowed)
	must(t, try("kind", "has not allowed this address"))
	provider.kubectl("delete", "validatingwebhookconfiguration", "validate")
	provider.awaitAdmissionReason("bundles", "")

	must(t, bed.Krop.Stop())
	must(t, bed.Apply(t.Context(), provider.user, readTestdata(t, "admission/bundles.yaml")))
	must(t, bed.Krop.Start(t.Context()))
	eventually(t, "the first answer is the policy's", func() error {
		err := try("rude", denied)
		if err != nil && strings.HasPrefix(err.Error(), "got 201") {
			t.Fatal("the policy was skipped after a restart")
		}
		return err
	})
	provider.awaitAdmissionReason("bundles", v1alpha1.ReasonEnforced)

	must(t, admissionSays(consumer.admissionAnswer("POST", admissionBundles, strings.Replace(admissionBundle("kind"), "ruled", "kept", 1)), "201 "))
	rights := provider.kubectl("get", "clusterrole", "krop-publisher", "-o", "jsonpath={.rules}")
	grant := func(rules string) {
		provider.kubectl("patch", "clusterrole", "krop-publisher", "--type=merge", "-p", `{"rules":`+rules+`}`)
	}
	grant(strings.ReplaceAll(rights, "admissionregistration.k8s.io", "example.org"))
	provider.kubectl("label", "validatingadmissionpolicy", "polite", "read=again")
	provider.awaitAdmissionReason("bundles", v1alpha1.ReasonRulesOutdated)
	must(t, try("rude", denied))
	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context()))
	eventually(t, "writes wait", func() error { return try("kind", "503 the provider's admission") })
	remove := func(path, want string) error {
		return admissionSays(consumer.admissionAnswer("DELETE", path, ""), want)
	}
	must(t, remove(admissionBundles, "503 the provider's admission"))
	must(t, remove(admissionBundles+"/kept", "503 the provider's admission"))
	consumer.kubectl("create", "namespace", "empty")
	must(t, remove(strings.Replace(admissionBundles, "default", "empty", 1), "200 "))
	grant(rights)
	eventually(t, "deletions work again", func() error { return remove(admissionBundles+"/kept", "20") })
	eventually(t, "writes work again", func() error { return try("kind", "201 ") })
	must(t, try("rude", denied))
}

// The test asks as a shard of kcp v0.33 does, which names the user.
func TestAnApplyThatCreatesNeedsTheVerbCreate(t *testing.T) {
	t.Parallel()
	consumer := newConsumer(t, "patching")
	target, client := theEndpoint(t)+"/clusters/"+consumer.cluster()+admissionBundles+"/ruled", shardClient(t)
	apply := func(user, target, body, query, want string) error {
		request := admissionRequest(t, "APPLY", target, body)
		request.URL.RawQuery += query
		request.Header.Set("X-Remote-User", user)
		request.Header.Set("X-Remote-Group", "system:authenticated")
		code, text := send(t, client, request)
		return admissionSays(fmt.Sprintf("code %d: %s", code, text), want)
	}
	const dry = "&dryRun=All"
	instance := admissionBundle("x")
	eventually(t, "without the claim, krop can't ask", func() error { return apply("patcher", target, instance, dry, "code 201") })
	consumer.acceptReviews()
	eventually(t, "the user may not create", func() error { return apply("patcher", target, instance, dry, "needs the verb create") })
	eventually(t, "the owner may", func() error { return apply(string(consumer.user), target, instance, "", "code 201") })
	must(t, apply("patcher", target, admissionBundle("y"), "", "code 200"))

	provider := theOffers(t)
	home := provider.kubectl("get", "apibindings.apis.kcp.io", "krop.opendefense.cloud", "-o", "jsonpath={.status.apiExportClusterName}/{.spec.reference.export.name}")
	path, err := bed.ShardPath(t.Context(), home)
	must(t, err)
	target = bed.KropURL() + path + "/clusters/" + provider.cluster() + blueprintsPath + "/patcheds"
	blueprint := strings.NewReplacer("bundles", "patcheds", "Bundle", "Patched").Replace(readTestdata(t, "bundles.yaml"))
	must(t, apply("patcher", target, blueprint, dry, "needs the verb create"))
	must(t, apply(string(provider.user), target, blueprint, dry, "code 201"))
}

// docs/reference/differences.md says so. Once this fails, krop can pass on the warnings about children.
func TestKcpDropsTheWarningsAboutClaimedObjects(t *testing.T) {
	t.Parallel()
	consumer := newConsumer(t, "child-warnings")
	must(t, bed.Apply(t.Context(), consumer.user, readTestdata(t, "admission/children.yaml")))
	const path, child = "/api/v1/namespaces/default/configmaps?dryRun=All", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"child"}}`
	eventually(t, "the workspace warns", func() error { return admissionSays(consumer.admissionAnswer("POST", path, child), "Validation failed") })
	config, err := bed.Config(offers)
	must(t, err)
	client, err := rest.HTTPClientFor(config)
	must(t, err)
	server, _, _ := strings.Cut(config.Host, "/clusters/")
	target := server + "/services/apiexport/" + theOffers(t).cluster() + "/bundles.test.example.org/clusters/" + consumer.cluster() + path
	eventually(t, "the export's virtual workspace does not", func() error {
		response, err := client.Do(admissionRequest(t, "POST", target, child))
		must(t, err)
		must(t, response.Body.Close())
		return admissionSays(fmt.Sprint(response.StatusCode, response.Header.Values("Warning")), "201 []")
	})
}
