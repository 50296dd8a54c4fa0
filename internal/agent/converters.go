package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/conversion"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// conversionPrefix is followed by the API's name and the hash of its definition. That is no secret: a conversion only returns what
// the caller has sent.
const conversionPrefix = "/convert/"

// converters has the compiled conversions of each API. Every replica makes them from the cluster's definitions.
type converters struct {
	mu     sync.Mutex
	byName map[string]converter
}

type converter struct {
	*conversion.Converter
	// definition is the resourceVersion that it was made from, and hash the end of its webhook's path.
	definition, hash string
	generation       int64
	// webhook is nil if the API needs none.
	webhook *apiextensionsv1.WebhookClientConfig
}

// converterOf reads the definition if it has changed. An API server may know that before the directory does, and names the hash.
func (a *agent) converterOf(ctx context.Context, name, hash string) (converter, error) {
	a.converters.mu.Lock()
	known, isKnown := a.converters.byName[name]
	a.converters.mu.Unlock()
	if isKnown && (hash != "" && hash == known.hash || hash == "" && known.definition == a.directory.routeOf(name).definition) {
		return known, nil
	}
	crd, err := a.installerOf(name).read(ctx)
	switch {
	case err != nil:
		return converter{}, err
	case crd == nil:
		return converter{}, api.Problemf(api.ReasonNotServed, "this cluster has no CustomResourceDefinition %s", name)
	case crd.ResourceVersion == known.definition:
		return known, nil
	}
	made := converter{definition: crd.ResourceVersion, generation: crd.Generation}
	if made.Converter, err = conversion.New(crd); err != nil {
		return converter{}, err
	}
	if needsWebhook(crd) {
		webhook := crd.Spec.Conversion.Webhook.ClientConfig
		address := webhook.URL
		if webhook.Service != nil {
			address = webhook.Service.Path
		}
		if address != nil && strings.Contains(*address, conversionPrefix+name) { // one that was handed over may have another's webhook
			made.webhook, made.hash = webhook, path.Base(*address)
		}
	}
	a.converters.mu.Lock()
	defer a.converters.mu.Unlock()
	if a.converters.byName == nil {
		a.converters.byName = map[string]converter{}
	}
	a.converters.byName[name] = made
	return made, nil
}

func needsWebhook(crd *apiextensionsv1.CustomResourceDefinition) bool {
	return crd.Spec.Conversion != nil && crd.Spec.Conversion.Strategy == apiextensionsv1.WebhookConverter
}

func (a *agent) reviewConversion(w http.ResponseWriter, r *http.Request) {
	var review apiextensionsv1.ConversionReview
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxReviewBytes)).Decode(&review); err != nil || review.Request == nil {
		http.Error(w, "expected a ConversionReview", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), admissionTimeout)
	defer cancel()
	name, hash, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, conversionPrefix), "/")
	response := &apiextensionsv1.ConversionResponse{UID: review.Request.UID, Result: metav1.Status{Status: metav1.StatusSuccess}}
	found, err := a.converterOf(ctx, name, hash)
	if err == nil {
		response.ConvertedObjects, err = found.convertAll(ctx, review.Request)
	}
	if err != nil {
		response.Result = metav1.Status{Status: metav1.StatusFailure, Message: err.Error()}
	}
	review.Request, review.Response = nil, response
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	if err := json.NewEncoder(w).Encode(review); err != nil {
		klog.FromContext(ctx).V(1).Info("the API server has not waited for a conversion", "err", err)
	}
}

func (c converter) convertAll(ctx context.Context, request *apiextensionsv1.ConversionRequest) (converted []runtime.RawExtension, _ error) {
	for _, raw := range request.Objects {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		object := &unstructured.Unstructured{}
		if err := object.UnmarshalJSON(raw.Raw); err != nil {
			return nil, fmt.Errorf("reading an instance: %w", err)
		}
		object, err := c.Convert(object, path.Base(request.DesiredAPIVersion))
		if err != nil {
			return nil, err
		}
		converted = append(converted, runtime.RawExtension{Object: object})
	}
	return converted, nil
}
