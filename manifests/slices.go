package manifests

import "strings"

// Partition keeps kcp from adding addresses to krop's endpoint slices. Each workspace with such slices has it.
const Partition = "provider/20-partition.yaml"

// fileOf is where a manifest is. Some are named as a provider's, but providers no longer apply them.
func fileOf(name string) string {
	switch name {
	case CachedResource, ClusterCachedResource:
		return "krop/" + strings.TrimPrefix(name, "provider/")
	default:
		return name
	}
}
