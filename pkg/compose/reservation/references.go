package reservation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/plane"
)

// ConnectionSecret returns the Secret that a provider writes for a child, which may be nil.
func (s Site) ConnectionSecret(child *unstructured.Unstructured) (Secret, bool) {
	if child == nil {
		return Secret{}, false
	}
	spec, _ := child.Object["spec"].(map[string]any)
	reference, _ := spec["writeConnectionSecretToRef"].(map[string]any)
	return s.secretIn(reference, child)
}

// secretIn returns false for names that no Secret can have.
func (s Site) secretIn(reference map[string]any, child *unstructured.Unstructured) (Secret, bool) {
	secret := Secret{Site: s, Namespace: cmp.Or(text(reference, "namespace"), child.GetNamespace()), Name: text(reference, "name")}
	return secret, secret.Name != "" && len(validation.IsDNS1123Label(secret.Namespace))+len(validation.IsDNS1123Subdomain(secret.Name)) == 0
}

// ReferencedSecrets returns the Secrets in fields of a child's spec such as passwordSecretRef, secretName and writeConnectionSecretToRef.
func (s Site) ReferencedSecrets(child *unstructured.Unstructured) []Secret {
	return s.secretsBelow("spec", child.Object["spec"], child)
}

func (s Site) secretsBelow(field string, value any, child *unstructured.Unstructured) (found []Secret) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			found = append(found, s.secretsBelow(field, item, child)...)
		}
	case map[string]any:
		if isSecretReference(field) {
			if secret, is := s.secretIn(value, child); is {
				found = append(found, secret)
			}
		}
		if name := text(value, "secretName"); name != "" {
			namespace := cmp.Or(text(value, "secretNamespace"), text(value, "namespace"))
			if secret, is := s.secretIn(map[string]any{"name": name, "namespace": namespace}, child); is {
				found = append(found, secret)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(value)) {
			found = append(found, s.secretsBelow(name, value[name], child)...)
		}
	}
	return found
}

func isSecretReference(field string) bool {
	field = strings.TrimSuffix(strings.ToLower(field), "s")
	return slices.ContainsFunc([]string{"secret", "secretref", "secretkeyref", "secrettoref"}, func(end string) bool { return strings.HasSuffix(field, end) })
}

// CheckReference fails with ErrTaken if a Secret is another consumer's child, or is reserved for one. It reserves nothing: all may refer
// to the provider's Secrets.
func CheckReference(ctx context.Context, store Store, at plane.Plane, secret Secret, consumer logicalcluster.Name) error {
	found, err := look(ctx, at, secret)
	if err != nil && !apierrors.IsForbidden(err) {
		return err
	}
	if found.live != nil && !slices.Contains([]logicalcluster.Name{"", consumer, secret.Provider}, ownerOf(found.live)) {
		return ErrTaken
	}
	_, err = Check(ctx, store, at, Request{Secret: secret, Consumer: consumer, Unread: true})
	return err
}
