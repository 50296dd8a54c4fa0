package gc

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// resourceOn is a resource on a plane of an instance that has this Host.
func resourceOn(target v1alpha1.Target, gvr schema.GroupVersionResource, host string) planeResource {
	if target != v1alpha1.TargetHost {
		host = ""
	}
	return planeResource{target: target, gvr: gvr, host: host}
}

// resourcesOf are those that a node's objects can be in: one for each of the program's hosts.
func resourcesOf(program *engine.Program, node engine.Node) (resources []planeResource) {
	for _, host := range program.HostKeys() {
		resources = append(resources, resourceOn(node.Target, node.GVR, host.Name))
	}
	return resources
}

// withHosts is the program with further hosts. An instance stays on its host, and reads there, even if its revision doesn't name it.
func withHosts(program *engine.Program, hosts []string) *engine.Program {
	wider := *program
	wider.Hosts = slices.Clone(hosts)
	for _, host := range program.HostKeys() {
		wider.Hosts = append(wider.Hosts, host.Name)
	}
	slices.Sort(wider.Hosts)
	wider.Hosts = slices.Compact(wider.Hosts)
	return &wider
}

// HostChanged asks for a pass over the instances on a Host, and for a look at its orphans. It is called when the Host has another
// connection, since changes may have been missed, and when it has none, so that their status says it.
func (l *InstanceController) HostChanged(host v1alpha1.HostKey) {
	for _, kind := range l.allKinds() {
		if kind.export.Cluster != host.Cluster {
			continue
		}
		for _, key := range kind.index.onHost(host.Name) {
			l.resetBackoff(key)
			l.enqueue(key, resync)
		}
	}
	l.checkRecords(func(of v1alpha1.ExportKey) bool { return of.Cluster == host.Cluster })
}

// HostReturned ends the backoff of the instances that may wait for the administrator's host. Watches tell the others what they have missed.
func (l *InstanceController) HostReturned() {
	for _, kind := range l.allKinds() {
		for _, key := range kind.index.onHost("") {
			if l.failures.NumRequeues(key)+l.rechecks.NumRequeues(key) > 0 {
				l.resetBackoff(key)
				l.enqueue(key, resync)
			}
		}
	}
	l.checkRecords(allExports)
}

func (x *index) onHost(host string) (keys []v1alpha1.InstanceKey) {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	for _, i := range x.instances {
		if i.host == host {
			keys = append(keys, i.key)
		}
	}
	return keys
}
