package agent

import (
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// settling is how long a finding waits before a binding shows it. The watch may yet tell of a deletion that has escaped the finalizer.
const settling = 3 * time.Second

// forgotten has the instances of a session that carry the cluster's mark in the workspace, and have no object in the cluster. Only the
// pass of an instance decides that, so it never overlaps with a create or a deletion.
type forgotten struct {
	mu       sync.Mutex
	findings map[instance.Key]finding
}

// finding is the zero value for an instance of the first list, until its pass.
type finding struct {
	uid   types.UID
	since time.Time
}

func (f *forgotten) get(key instance.Key) (finding, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	found, has := f.findings[key]
	return found, has
}

func (f *forgotten) set(key instance.Key, found finding) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.findings == nil {
		f.findings = map[instance.Key]finding{}
	}
	f.findings[key] = found
}

func (f *forgotten) remove(key instance.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.findings, key)
}

// list takes the empty namespace for all.
func (f *forgotten) list(name, namespace string) (all []api.ForgottenInstance, isKnown bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for key, found := range f.findings {
		switch {
		case namespace != "" && key.Namespace != namespace:
		case found.uid == "":
			return nil, false
		case time.Since(found.since) >= settling:
			all = append(all, api.ForgottenInstance{API: name, Namespace: key.Namespace, Name: key.Name, UID: found.uid})
		}
	}
	return all, true
}

func (s *session) needsObject(remote metav1.Object) bool {
	return s.kind.Owns(remote) && remote.GetDeletionTimestamp() == nil
}

// remoteListed is called after the cluster's instances are listed, and before the first pass.
func (s *session) remoteListed(remote metav1.Object) {
	if key, isMapped := s.kind.Mapper.ToCluster(s.kind.Resource.GroupResource(), keyOf(remote)); isMapped && s.needsObject(remote) && !s.queue.has(key) {
		s.forgotten.set(key, finding{})
		s.queue.add(key, instance.InWorkspace, remote)
	}
}

// remoteInstanceChanged also gives a pass to an instance without an object, if it may be forgotten or has been.
func (s *session) remoteInstanceChanged(remote metav1.Object) {
	s.remoteChanged(keyOf(remote), remote)
	key, isMapped := s.kind.Mapper.ToCluster(s.kind.Resource.GroupResource(), keyOf(remote))
	if _, was := s.forgotten.get(key); isMapped && (was || s.needsObject(remote)) {
		s.queue.add(key, instance.InWorkspace, remote)
	}
}

func (q *queue) has(key instance.Key) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.entries[key] != nil
}

// noteForgotten ends a pass, which fails if the workspace can't be read.
func (s *session) noteForgotten(key instance.Key, outcome instance.Outcome) instance.Outcome {
	if !outcome.Gone || s.key.workspace == nil {
		if outcome.Problem.Reason != api.ReasonSyncFailed && !outcome.Outdated {
			s.forgotten.remove(key)
		}
		return outcome
	}
	at := s.kind.Mapper.ToWorkspace(s.kind.Resource.GroupResource(), key)
	remote, err := s.kind.Workspace.Resource(s.kind.RemoteResource()).Namespace(at.Namespace).Get(s.ctx, at.Name, metav1.GetOptions{})
	switch before, was := s.forgotten.get(key); {
	case plane.IsGone(err), err == nil && !s.needsObject(remote):
		s.forgotten.remove(key)
	case err != nil:
		return instance.Outcome{Problem: api.ProblemOf(err, api.ReasonSyncFailed)}
	case was:
		s.forgotten.set(key, finding{remote.GetUID(), before.since})
	default:
		s.forgotten.set(key, finding{remote.GetUID(), time.Now()})
	}
	return outcome
}
