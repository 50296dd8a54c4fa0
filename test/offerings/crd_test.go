package offerings

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	queues    = "queues.mq.example.org"
	queuesCRD = "testdata/queues.yaml"
)

// queueScene plays the operator of queuesCRD.
type queueScene struct{ *testing.T }

func (s queueScene) run(user testbed.User, command string, more ...string) string {
	s.Helper()
	output, err := bed.Kubectl(user).Run(s.Context(), append(strings.Fields(command), more...)...)
	must(s.T, err)
	return output.Stdout
}

func (s queueScene) shows(user testbed.User, command, want string) {
	s.Helper()
	poll.Within(patience).Contains(s, want, func() string { return fmt.Sprint(bed.Kubectl(user).Run(s.Context(), strings.Fields(command)...)) })
}

func (s queueScene) order(user testbed.User, spec string) error {
	_, err := bed.Kubectl(user).Apply(s.Context(), "apiVersion: mq.example.org/v1\nkind: Queue\nmetadata: {name: jobs}\nspec: "+spec)
	return err
}

func (s queueScene) rejects(user testbed.User, spec, want string) {
	s.Helper()
	if err := s.order(user, spec); !strings.Contains(fmt.Sprint(err), want) {
		s.Errorf("%s: got %v, want %q", spec, err, want)
	}
}

// install applies the CRD. Edits are pairs of a text and its replacement.
func (s queueScene) install(edits ...string) {
	crd, err := os.ReadFile(queuesCRD)
	must(s.T, err)
	_, err = bed.Kubectl(testbed.Host).Apply(s.Context(), strings.NewReplacer(edits...).Replace(string(crd)))
	must(s.T, err)
}

// startWebhook denies the classes floppy and tape. Only for tape does it name the field, without which consumers see no text of a host.
func (s queueScene) startWebhook() {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		review.Response = &admissionv1.AdmissionResponse{
			UID: review.Request.UID, Allowed: !strings.Contains(string(review.Request.Object.Raw), "floppy"), Result: &metav1.Status{Message: "no such drive"},
		}
		if strings.Contains(string(review.Request.Object.Raw), `"tape"`) {
			cause := field.Invalid(field.NewPath("spec", "disk", "class"), "tape", "too slow")
			review.Response.Allowed, review.Response.Result = false, &apierrors.NewInvalid(schema.GroupKind{Kind: "Queue"}, "jobs", field.ErrorList{cause}).ErrStatus
		}
		_ = json.NewEncoder(w).Encode(review) // the API server reports a broken answer
	}))
	s.Cleanup(server.Close)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	_, err := bed.Kubectl(testbed.Host).Apply(s.Context(), fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: queues}
webhooks:
- name: mq.example.org
  clientConfig: {url: %q, caBundle: %s}
  rules: [{apiGroups: [mq.example.org], apiVersions: [v1], resources: [queues], operations: [CREATE, UPDATE]}]
  sideEffects: None
  failurePolicy: Ignore
  admissionReviewVersions: [v1]`, server.URL, base64.StdEncoding.EncodeToString(authority)))
	must(s.T, err)
}

func TestAnImportedCRDIsAnOfferingThatItsUpgradesDoNotWiden(t *testing.T) {
	t.Parallel()
	s, folder := queueScene{t}, filepath.Join(t.TempDir(), "queue")
	s.install()
	s.startWebhook()
	provider := bed.NewProvider(t, "queues")
	first, second := bed.NewConsumer(t, "first", provider), bed.NewConsumer(t, "second", provider)
	s.run(provider, "krop import --fields size,disk --set image=small --secret {metadata.name}-login -f "+queuesCRD+" --output-dir", folder)
	s.run(testbed.Host, "apply -f", filepath.Join(folder, "host-role.yaml"))
	s.run(testbed.Host, "create clusterrolebinding queues --user=krop --clusterrole=krop-"+queues)
	must(t, bed.OfferFile(t.Context(), provider, filepath.Join(folder, "blueprint.yaml"), first, second))

	t.Log("The host's rules reject at apply. A denial without a field may depend on the namespace, and so counts only once the consumer has one.")
	s.rejects(first, "{image: large}", `unknown field "spec.image"`)
	s.rejects(first, "{size: 7}", "too large for the image")
	s.rejects(first, "{disk: {class: tape}}", "too slow")
	must(t, s.order(first, "{disk: {class: floppy}}"))
	s.shows(first, "get queue jobs -o jsonpath={.status.conditions}", "400 Bad Request")

	t.Log("Two consumers use one name, and each gets its own status and Secret.")
	for i, user := range []testbed.User{first, second} {
		must(t, s.order(user, fmt.Sprintf("{size: %d}", i+1)))
		namespace := s.run(testbed.Host, fmt.Sprintf("get %s -A -o jsonpath={.items[?(@.spec.size==%d)].metadata.namespace}", queues, i+1))
		s.run(testbed.Host, "create secret generic jobs-login --from-literal=user="+string(user), "-n", namespace)
		s.run(testbed.Host, "patch "+queues+" jobs --subresource=status --type=merge", "-n", namespace, "-p",
			fmt.Sprintf(`{"status": {"state": "Open", "url": %q, "conditions": [{"type": "Ready", "status": "True"}, {"type": "Mirrored", "status": "True"}]}}`, user))
		s.shows(user, `get queue jobs -o jsonpath={.status.url},{.status.conditions[?(@.type=="Mirrored")].status}`, string(user)+",True")
		s.shows(user, "get secret jobs-login -o yaml", base64.StdEncoding.EncodeToString([]byte(user)))
		s.shows(user, "get queues", "Open")
	}
	s.rejects(first, "{disk: {class: tape}}", "too slow")
	s.rejects(first, "{disk: {class: floppy}}", "400 Bad Request")

	t.Log("A new subfield is not published.")
	const compiled = "get rgd " + queues + ` -o jsonpath={.status.revision},{.status.conditions[?(@.type=="Compiled")]['status','message']}`
	s.install("{class:", "{hostPath: {type: string}, class:")
	s.shows(provider, compiled, "new subfields: spec.disk.hostPath")
	s.rejects(first, "{disk: {hostPath: /}}", `unknown field "spec.disk.hostPath"`)

	t.Log("A narrower field needs the provider's consent.")
	s.install("maximum: 9", "maximum: 5")
	s.shows(provider, compiled, "breaks existing instances")
	s.shows(provider, compiled, "1,False")
	must(t, s.order(first, "{size: 4}"))
	s.run(provider, "annotate rgd "+queues, v1alpha1.AnnotationAllowBreakingOnce+"=true")
	s.shows(provider, compiled, "2,True")

	t.Log("It does so too behind an edit that waits for the end of a pause.")
	s.run(provider, "annotate rgd "+queues, v1alpha1.AnnotationPaused+"=true")
	s.run(provider, "patch rgd "+queues+" --type=merge -p", `{"spec": {"schema": {"description": "edited"}}}`)
	s.install("maximum: 9", "maximum: 4")
	s.shows(provider, "annotate --dry-run=server rgd "+queues+" "+v1alpha1.AnnotationPaused+"-", "breaks existing instances")
	s.run(provider, "annotate rgd "+queues, v1alpha1.AnnotationPaused+"-", v1alpha1.AnnotationAllowBreaking+"=true")
	s.shows(provider, compiled, "3,True")
}
