package apiserver

import (
	"net/http"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// minWatch is the shortest time after which a watch is ended; the longest is twice that. It is kube-apiserver's default.
const minWatch = 30 * time.Minute

// patchTypes are those of any custom resource; strategic merge needs Go types.
var patchTypes = []string{string(types.JSONPatchType), string(types.MergePatchType), string(types.ApplyYAMLPatchType)}

// verbs are in the order of discovery. A handler is nil if the storage doesn't implement the verb. The admission may be nil.
var verbs = []struct {
	name    string
	handler func(rest.Storage, *handlers.RequestScope, admission.Interface) http.HandlerFunc
}{
	{"delete", handle(func(s rest.GracefulDeleter, scope *handlers.RequestScope, admit admission.Interface) http.HandlerFunc {
		return handlers.DeleteResource(s, true, scope, admit)
	})},
	{"deletecollection", handle(collectionDeleteHandler)},
	{"get", handle(func(s rest.Getter, scope *handlers.RequestScope, _ admission.Interface) http.HandlerFunc {
		return handlers.GetResource(s, scope)
	})},
	{"list", handle(listHandler)},
	{"patch", handle(func(s rest.Patcher, scope *handlers.RequestScope, admit admission.Interface) http.HandlerFunc {
		return handlers.PatchResource(kind.Patcher{Patcher: s}, scope, admit, patchTypes)
	})},
	{"create", handle(func(s rest.Creater, scope *handlers.RequestScope, admit admission.Interface) http.HandlerFunc {
		return handlers.CreateResource(s, scope, admit)
	})},
	{"update", handle(func(s rest.Updater, scope *handlers.RequestScope, admit admission.Interface) http.HandlerFunc {
		return handlers.UpdateResource(s, scope, admit)
	})},
	{"watch", handle(func(s rest.Watcher, scope *handlers.RequestScope, _ admission.Interface) http.HandlerFunc {
		lister, ok := s.(rest.Lister)
		if !ok {
			return nil
		}
		return handlers.ListResource(lister, s, scope, true, minWatch)
	})},
}

// handle makes a handler for storage that implements S.
func handle[S any](handler func(S, *handlers.RequestScope, admission.Interface) http.HandlerFunc) func(rest.Storage, *handlers.RequestScope, admission.Interface) http.HandlerFunc {
	return func(storage rest.Storage, scope *handlers.RequestScope, admit admission.Interface) http.HandlerFunc {
		if s, ok := storage.(S); ok {
			return handler(s, scope, admit)
		}
		return nil
	}
}

// handlerOf is nil if the storage doesn't implement the verb.
func handlerOf(name string, storage rest.Storage, scope *handlers.RequestScope, admit admission.Interface) http.HandlerFunc {
	for _, verb := range verbs {
		if verb.name == name {
			return verb.handler(storage, scope, admit)
		}
	}
	return nil
}

// verbsOf are the verbs that the storage implements.
func verbsOf(storage rest.Storage, scope *handlers.RequestScope) (names metav1.Verbs) {
	for _, verb := range verbs {
		if verb.handler(storage, scope, nil) != nil {
			names = append(names, verb.name)
		}
	}
	return names
}
