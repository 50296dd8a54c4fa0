package crossplane

import (
	"slices"
	"strings"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// addConnection declares the Secret for the consumer. Without connection details, consumers need not accept a claim on Secrets.
func (b *builder) addConnection() {
	keys := []string{v1alpha1.KeyConnectionSecret}
	for _, o := range b.producedObjects() {
		switch {
		case o.gvk != secretKind || !b.onHost(o.gvk) || !b.isForConsumer(o) || slices.Contains(keys, o.key):
		case strings.Contains(o.slot().key, anyText): // a pattern could also match a Secret that consumers must not see
			b.notePipeline("the %s stays on the host: if it is for the consumer, give it a constant key and import again", o.title())
		default:
			keys = append(keys, o.key)
		}
	}
	isLegacy := b.scope() == v1alpha1.CompositeLegacyCluster
	if len(keys) == 1 && !b.mayConnect() {
		return
	}
	b.add("connection", v1alpha1.Resource{
		Target: v1alpha1.TargetConsumer, Produced: &v1alpha1.Produced{APIVersion: secretKind.Version, Kind: secretKind.Kind, Keys: keys},
	})
	if b.Isolate && b.onHost(secretKind) {
		b.addDetailsSecret("connectionOnHost", composite.KeyClaimSecret, "")
	} else if b.Isolate && b.Target == "" && slices.ContainsFunc(b.APIs, b.usesHost) {
		b.notePipeline("the connection Secret stays in the workspace: if the children of other claims read it, import with --target host")
	}
	// A workload may mount the Secret that the function makes of the details.
	if produced := b.producedKinds(); !isLegacy && b.onHost(secretKind) && !slices.Contains(produced, secretKind) && slices.ContainsFunc(produced, builtin.NeedsCluster) {
		b.addProducedIn(plural(secretKind.Kind), secretKind, "")
	}
}

func (b *builder) usesHost(api *API) bool { return slices.ContainsFunc(api.kinds(), b.needsCluster) }

// isForConsumer says whether a Secret has credentials that the composite's user could read in Crossplane.
func (a *API) isForConsumer(secret *object) bool {
	return slices.ContainsFunc(secret.values, func(v fieldValue) bool {
		return v.path == "metadata.name" && strings.Contains(v.source, "writeConnectionSecretToRef") ||
			a.definition.namespaced() && strings.Contains(strings.ToLower(v.source), "connectiondetails")
	})
}
