package crossplane

import (
	"fmt"
	"slices"
	"strings"
)

// namespacedConfig is the kind that namespaced managed resources look for beside themselves. Their default is a ClusterProviderConfig.
const namespacedConfig = "ProviderConfig"

// warnOfProviderConfigs names the objects that need a ProviderConfig in a namespace that krop creates empty.
func (b *builder) warnOfProviderConfigs(c *composition) {
	var at, titles []string
	for _, o := range c.objects {
		if b.onHost(o.gvk) && !b.isShared(o) && c.lacksConfigFor(o) && !slices.Contains(titles, o.title()) {
			at, titles = append(at, o.at), append(titles, o.title())
		}
	}
	if len(at) > 0 {
		b.note(c.object, at[0], fmt.Sprintf("a new isolated namespace has no ProviderConfig for %s: use a ClusterProviderConfig, "+
			`or add one to spec.hosts.namespaceObjects (see "Set up isolated namespaces" in docs/kinds/host.md)`, strings.Join(titles, ", ")))
	}
}

func (c *composition) lacksConfigFor(o *object) bool {
	mayBeNamespaced := func(kind fieldValue) bool { return overlap(kind.text, namespacedConfig) }
	isItsConfig := func(other *object) bool {
		return other.gvk.Kind == namespacedConfig && strings.HasSuffix(o.gvk.Group, other.gvk.Group)
	}
	return slices.ContainsFunc(o.get("spec.providerConfigRef.kind"), mayBeNamespaced) && !slices.ContainsFunc(c.objects, isItsConfig)
}
