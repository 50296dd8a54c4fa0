package instance

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/consent"
)

// travels says whether a label or annotation is the user's, and has a meaning on the other side.
func travels(key string) bool {
	domain, _, _ := strings.Cut(key, "/")
	switch {
	case strings.HasPrefix(key, krop.Prefix):
		return slices.Contains(krop.OwnAnnotations(), key)
	case strings.HasPrefix(key, api.Prefix), strings.HasPrefix(key, api.KubeBindPrefix), key == corev1.LastAppliedConfigAnnotation:
		return false
	default:
		return domain != "kcp.io" && !strings.HasSuffix(domain, ".kcp.io")
	}
}

func travelling(values map[string]string) map[string]string {
	kept := maps.Clone(values)
	maps.DeleteFunc(kept, func(key, _ string) bool { return !travels(key) })
	if len(kept) == 0 {
		return nil
	}
	return kept
}

// counterpart is the source as the other side should have it: its type, its labels and annotations, and some fields, which it shares
// with the source.
func counterpart(source *unstructured.Unstructured, key Key, fields ...string) *unstructured.Unstructured {
	out := &unstructured.Unstructured{}
	out.SetGroupVersionKind(source.GroupVersionKind())
	out.SetNamespace(key.Namespace)
	out.SetName(key.Name)
	out.SetLabels(travelling(source.GetLabels()))
	out.SetAnnotations(travelling(source.GetAnnotations()))
	for _, field := range fields {
		if value, has := source.Object[field]; has {
			out.Object[field] = value
		}
	}
	return out
}

// desired is the remote instance that a local one asks for.
func (p *pass) desired() *unstructured.Unstructured {
	out := counterpart(p.local, p.remoteKey, "spec")
	krop.Annotate(out, api.AnnotationClusterUID, string(p.UID))
	krop.Annotate(out, api.AnnotationObjectUID, string(p.local.GetUID()))
	once := consent.Asked(out) // it is no part of the state, since it only stays until it has arrived
	krop.Annotate(out, api.AnnotationHash, Hash(out.Object))
	if once != "" {
		krop.Annotate(out, consent.DataLoss.OnceKey, once)
	}
	return out
}

// Hash identifies a value that was decoded from JSON.
func Hash[T any](value T) string {
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(value) // it fails only for types that JSON doesn't have
	return hex.EncodeToString(hash.Sum(nil)[:12])
}

func hashOf(object metav1.Object) string { return object.GetAnnotations()[api.AnnotationHash] }

// covers says whether all that is wanted is there. The workspace may have added defaults.
func covers(has, wanted any) bool {
	switch wanted := wanted.(type) {
	case map[string]any:
		fields, isObject := has.(map[string]any)
		for name, value := range wanted {
			if !covers(fields[name], value) {
				return false
			}
		}
		return isObject
	case []any:
		items, isList := has.([]any)
		return isList && slices.EqualFunc(items, wanted, covers)
	default:
		return reflect.DeepEqual(has, wanted)
	}
}
