// Package defaulted finds out whether a PUT changes a spec by leaving out a field that has a default. Its author may have sent the same
// file as ever, after the provider has changed that default. So such a write asks for the deletion of no data.
package defaulted

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"reflect"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"
	"sigs.k8s.io/yaml"
)

// put is one request. The library's decoder fills in the defaults, so only the body shows what was sent.
type put struct {
	body       bytes.Buffer
	byDefaults atomic.Bool
}

type key struct{}

// ChangesSpec says whether the request of ctx is such a PUT.
func ChangesSpec(ctx context.Context) bool {
	request, isPut := ctx.Value(key{}).(*put)
	return isPut && request.byDefaults.Load()
}

// Handler serves PUTs with the handler that serve makes for a storage.
func Handler(storage rest.Updater, serve func(rest.Updater) http.HandlerFunc) http.HandlerFunc {
	next := serve(updater{storage})
	return func(w http.ResponseWriter, r *http.Request) {
		request := &put{}
		r = r.WithContext(context.WithValue(r.Context(), key{}, request))
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.TeeReader(r.Body, &request.body), r.Body}
		next(w, r)
	}
}

type updater struct{ rest.Updater }

// Update implements rest.Updater.
func (u updater) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc,
	updateValidation rest.ValidateObjectUpdateFunc, forceAllowCreate bool, options *metav1.UpdateOptions,
) (runtime.Object, bool, error) {
	if request, isPut := ctx.Value(key{}).(*put); isPut {
		info = comparing{info, request}
	}
	return u.Updater.Update(ctx, name, info, createValidation, updateValidation, forceAllowCreate, options)
}

// comparing sees both objects in the client's version.
type comparing struct {
	rest.UpdatedObjectInfo
	request *put
}

// UpdatedObject implements rest.UpdatedObjectInfo.
func (c comparing) UpdatedObject(ctx context.Context, old runtime.Object) (runtime.Object, error) {
	updated, err := c.UpdatedObjectInfo.UpdatedObject(ctx, old)
	was, is := specOf(old), specOf(updated)
	if err != nil || reflect.DeepEqual(was, is) {
		return updated, err
	}
	var sent struct {
		Spec map[string]any `json:"spec"`
	}
	isUnreadable := yaml.Unmarshal(c.request.body.Bytes(), &sent) != nil
	c.request.byDefaults.Store(isUnreadable || changesUnsent(sent.Spec, was, is))
	return updated, nil
}

func specOf(object runtime.Object) map[string]any {
	content, _ := object.(*unstructured.Unstructured)
	if content == nil {
		return nil
	}
	spec, _ := content.Object["spec"].(map[string]any)
	return spec
}

// changesUnsent says whether a JSON value that was not sent differs from the stored one. Items of lists are compared by position.
func changesUnsent(sent, was, is any) bool {
	switch value := is.(type) {
	case map[string]any:
		sentFields, _ := sent.(map[string]any)
		oldFields, _ := was.(map[string]any)
		for name, field := range value {
			if changesUnsent(sentFields[name], oldFields[name], field) {
				return true
			}
		}
		return false
	case []any:
		sentItems, isSent := sent.([]any)
		oldItems, _ := was.([]any)
		if !isSent {
			break
		}
		for i := range min(len(value), len(sentItems), len(oldItems)) {
			if changesUnsent(sentItems[i], oldItems[i], value[i]) {
				return true
			}
		}
		return false
	}
	return sent == nil && was != nil && !reflect.DeepEqual(was, is)
}
