package agent

import (
	"cmp"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

const (
	// admissionTimeout is less than the chart's timeoutSeconds, so that the user learns why a write was not checked.
	admissionTimeout = 20 * time.Second
	// maxReviewBytes is room for two of the largest objects that an API server takes.
	maxReviewBytes = 7 << 20
)

func (a *agent) webhookServer() *http.Server {
	return &http.Server{
		Addr: a.WebhookAddress, Handler: http.HandlerFunc(a.review),
		TLSConfig: &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return a.certificate() }},
	}
}

func (a *agent) review(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, conversionPrefix) {
		a.reviewConversion(w, r)
		return
	}
	key := a.directory.secretValue(certificateSecret, corev1.TLSPrivateKeyKey)
	answer := a.answer
	if r.URL.Path == protectionPath {
		answer = a.answerProtected
	} else if key == nil || subtle.ConstantTimeCompare([]byte(r.URL.Path), []byte(webhookPath(key))) != 1 {
		http.NotFound(w, r)
		return
	}
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxReviewBytes)).Decode(&review); err != nil || review.Request == nil {
		http.Error(w, "expected an AdmissionReview", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), admissionTimeout)
	defer cancel()
	review.Request, review.Response = nil, answer(ctx, review.Request)
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	if err := json.NewEncoder(w).Encode(review); err != nil {
		klog.FromContext(ctx).V(1).Info("the API server has not waited for the webhook", "err", err)
	}
}

// answer accepts what can't be checked, and says so. The syncer reports a rejection later.
func (a *agent) answer(ctx context.Context, request *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
	ctx, collected := withWarnings(withRetries(ctx))
	rejection, unchecked := a.admit(ctx, request)
	response := &admissionv1.AdmissionResponse{UID: request.UID, Allowed: rejection == nil, Result: rejection, Warnings: slices.Compact(collected.texts)}
	result := "allowed"
	switch {
	case rejection != nil:
		result = "rejected"
	case unchecked != nil:
		result = "unchecked"
		// An API server drops a warning that has control characters.
		response.Warnings = append(response.Warnings, quote.Printable("accepted, but not checked by the provider: "+unchecked.Error()))
	}
	admissions.WithLabelValues(result).Inc()
	return response
}

func (a *agent) admit(ctx context.Context, request *admissionv1.AdmissionRequest) (rejection *metav1.Status, unchecked error) {
	resource := schema.GroupVersionResource(request.Resource)
	route := a.directory.routeOf(resource.GroupResource().String())
	if !route.isManaged {
		return nil, nil
	}
	kind := instance.Kind{Cluster: a.cluster, Resource: resource, Bindings: route.bindings}
	if workspace, problem := a.connections.workspaceOf(route.connection); workspace != nil {
		kind.Workspace = workspace.objects
	} else if kind.Problem = problem; !problem.Exists() {
		kind.Problem = api.Problem{Reason: api.ReasonNotConnected, Message: "the agent is still connecting"}
	}
	object, err := decode(request.Object)
	old, oldErr := decode(request.OldObject)
	if err := errors.Join(err, oldErr); err != nil || object == nil && old == nil {
		return nil, err
	}
	if request.SubResource == scale {
		if object, old, err = a.scaled(ctx, resource, object); err != nil {
			return nil, err
		}
	}
	// The workspace is asked about what the sync will send.
	versions, err := a.converterOf(ctx, resource.GroupResource().String(), "")
	if err != nil {
		return nil, err
	}
	if err := versions.CheckWrite(object, old); err != nil {
		causes := field.ErrorList{field.Invalid(field.NewPath("spec"), field.OmitValueType{}, err.Error())}
		return new(apierrors.NewInvalid(object.GroupVersionKind().GroupKind(), object.GetName(), causes).Status()), nil
	}
	object, err = versions.Stored(object)
	old, oldErr = versions.Stored(old)
	if err := errors.Join(err, oldErr); err != nil {
		return nil, err
	}
	kind.RemoteVersion = cmp.Or(object, old).GroupVersionKind().Version
	kind.Resource.Version = kind.RemoteVersion
	return kind.Admit(ctx, instance.Request{Object: object, Old: old, DryRun: request.DryRun != nil && *request.DryRun})
}

func decode(raw runtime.RawExtension) (*unstructured.Unstructured, error) {
	if len(raw.Raw) == 0 {
		return nil, nil
	}
	object := &unstructured.Unstructured{}
	return object, object.UnmarshalJSON(raw.Raw)
}
