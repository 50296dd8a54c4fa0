package crossplane

import (
	"regexp"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// This file declares the connection Secrets of composites on the host. They need rights there, so it leaves out those that nothing reads.

const connectionSecretPath = "spec." + connectionSecretField

var secretNamePath = regexp.MustCompile(`(?i)secret\w*(\.\d+)?\.?name$`)

// addDetails returns the ids of the copies for nested composites.
func (b *builder) addDetails() map[slot]string {
	if !b.onHost(secretKind) || b.definition.namespaced() {
		return nil
	}
	namespace, isAsked := b.spec.Pipeline.Composite.ConnectionSecretsNamespace, b.isAskedForDetails()
	isRead := isAsked || b.mayReferToSecrets()
	mayObserve := b.anyStep(func(s step) bool { return s.found.observesDetails })
	isForParents := !b.claim // they may be imported later
	if b.scope() == v1alpha1.CompositeLegacyCluster && b.mayConnect() && (isAsked || namespace != "" && (isRead || mayObserve || isForParents)) {
		b.addDetailsSecret("details", composite.KeyDetails, namespace)
	}
	copies := map[slot]string{}
	for _, o := range b.producedObjects() {
		if at := o.slot(); isRead && b.Composites.Has(o.gvk.GroupKind()) && o.namesConnectionSecret() && copies[at] == "" {
			copies[at] = b.addDetailsSecret(identifier(at.key+"-details", "nested"), composite.NestedDetailsKey(at.key), o.connectionNamespace(namespace))
		}
	}
	return copies
}

func (b *builder) addDetailsSecret(name, key, namespace string) string {
	return b.add(name, v1alpha1.Resource{
		Produced: &v1alpha1.Produced{APIVersion: secretKind.Version, Kind: secretKind.Kind, Namespace: namespace, Keys: []string{key}},
	})
}

// mayConnect says whether a step may return connection details.
func (a *API) mayConnect() bool {
	return a.anyStep(func(s step) bool {
		return s.found.connects || a.scope() == v1alpha1.CompositeLegacyCluster && !s.found.complete
	})
}

// isAskedForDetails says whether a Composition names a connection Secret for this kind, and anything in the import is on the host.
func (b *builder) isAskedForDetails() bool {
	var isAsked, usesHost bool
	for _, other := range b.APIs {
		usesHost = usesHost || b.Target == v1alpha1.TargetHost || slices.ContainsFunc(other.kinds(), b.needsCluster)
		isAsked = isAsked || slices.ContainsFunc(other.producedObjects(), func(o *object) bool {
			return o.gvk.GroupKind() == b.GVK().GroupKind() && o.namesConnectionSecret()
		})
	}
	return isAsked && usesHost && b.scope() == v1alpha1.CompositeLegacyCluster
}

func (a *API) mayReferToSecrets() bool {
	return a.anyStep(func(s step) bool { return !s.found.complete }) || slices.ContainsFunc(a.producedObjects(), func(o *object) bool {
		return slices.ContainsFunc(o.values, func(v fieldValue) bool {
			return !strings.HasPrefix(v.path, connectionSecretPath) && (secretNamePath.MatchString(v.path) || strings.Contains(v.source, connectionSecretField))
		})
	})
}

func (o *object) namesConnectionSecret() bool { return len(o.get(connectionSecretPath+".name")) > 0 }

// connectionNamespace is empty unless the author has chosen it. own is that of the composite's Secret.
func (o *object) connectionNamespace(own string) string {
	const path = connectionSecretPath + ".namespace"
	if slices.ContainsFunc(o.get(path), func(v fieldValue) bool { return secretField.MatchString(v.source) }) {
		return own
	}
	return o.literal(path)
}
