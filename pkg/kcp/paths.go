package kcp

import "github.com/kcp-dev/logicalcluster/v3"

// PathOf returns the path that kcp has noted on a workspace's bindings. It does not ask kcp. If the path is empty, known says that the
// workspace has no binding to an export of krop's.
func (b *Bindings) PathOf(cluster logicalcluster.Name) (path logicalcluster.Path, known bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	known = true
	for _, tracked := range b.exports {
		for _, binding := range tracked.clusters[cluster] {
			if !binding.path.Empty() {
				return binding.path, true
			}
			known = false
		}
		known = known && tracked.knows(cluster)
	}
	return path, known
}
