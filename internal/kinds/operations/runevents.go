package operations

import (
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
)

// runEvents tells followers of the runs that requests have created or deleted. A request may have reached another replica.
type runEvents struct{ followers *kinds.Controller[*follower] }

var _ informer.Index = runEvents{}

func (e runEvents) Added(run *unstructured.Unstructured) {
	if run.GetLabels()[v1alpha1.LabelParentRun] != "" {
		return
	}
	name, _, _ := unstructured.NestedString(run.Object, "spec", "operation")
	if f, isFollowed := e.followers.Get(kinds.Key{Cluster: logicalcluster.From(run), Name: name}); isFollowed {
		f.notices.add(notice{run: run.GetName(), isDeleted: run.GetDeletionTimestamp() != nil})
		f.loop.Wake()
	}
}

func (e runEvents) Modified(run *unstructured.Unstructured) {
	if run.GetDeletionTimestamp() != nil {
		e.Added(run)
	}
}

func (runEvents) Deleted(*unstructured.Unstructured) {}
func (runEvents) Interrupted()                       {}
func (runEvents) Listed()                            {}

// notice says that a run is stored.
type notice struct {
	run       string
	isDeleted bool
}

// notices are those since the last pass. Safe for concurrent use.
type notices struct {
	mutex sync.Mutex
	all   []notice
}

func (n *notices) add(next notice) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.all = append(n.all, next)
}

func (n *notices) take() (all []notice) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	all, n.all = n.all, nil
	return all
}

// isNews is false for the runs that the follower has created itself.
func (w *workers) isNews(n notice) bool {
	known := w.known[n.run]
	return known == nil || n.isDeleted && known.DeletionTimestamp == nil
}
