package blueprintloop

import (
	"slices"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// order decides which of the due blueprints is reconciled next. A start or a changed kind can make all of them due, and each takes
// several calls to kcp. So those that a provider waits for take turns with the others, and in both lanes, workspaces take turns.
type order struct {
	// The workqueue's lock guards these.
	awaited, routine lane
	lastAwaited      bool

	mutex      sync.Mutex
	unfinished sets.Set[v1alpha1.InstanceKey]
}

func newOrder() *order { return &order{unfinished: sets.New[v1alpha1.InstanceKey]()} }

// setUnfinished says whether a provider waits for a blueprint. It takes effect when the key is added.
func (o *order) setUnfinished(key v1alpha1.InstanceKey, unfinished bool) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if unfinished {
		o.unfinished.Insert(key)
	} else {
		o.unfinished.Delete(key)
	}
}

func (o *order) isUnfinished(key v1alpha1.InstanceKey) bool {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	return o.unfinished.Has(key)
}

// Push implements workqueue.Queue.
func (o *order) Push(key v1alpha1.InstanceKey) {
	if o.isUnfinished(key) {
		o.awaited.push(key)
	} else {
		o.routine.push(key)
	}
}

// Touch implements workqueue.Queue.
func (o *order) Touch(key v1alpha1.InstanceKey) {
	if o.isUnfinished(key) && o.routine.remove(key) {
		o.awaited.push(key)
	}
}

// Len implements workqueue.Queue.
func (o *order) Len() int { return o.awaited.length + o.routine.length }

// Pop implements workqueue.Queue.
func (o *order) Pop() v1alpha1.InstanceKey {
	o.lastAwaited = o.routine.length == 0 || o.awaited.length > 0 && !o.lastAwaited
	if o.lastAwaited {
		return o.awaited.pop()
	}
	return o.routine.pop()
}

// lane is a queue in which workspaces take turns.
type lane struct {
	turns  []logicalcluster.Name // the workspaces that have keys
	keys   map[logicalcluster.Name][]v1alpha1.InstanceKey
	length int
}

func (l *lane) push(key v1alpha1.InstanceKey) {
	if l.keys == nil {
		l.keys = map[logicalcluster.Name][]v1alpha1.InstanceKey{}
	}
	if len(l.keys[key.Cluster]) == 0 {
		l.turns = append(l.turns, key.Cluster)
	}
	l.keys[key.Cluster] = append(l.keys[key.Cluster], key)
	l.length++
}

func (l *lane) pop() v1alpha1.InstanceKey {
	key := l.keys[l.turns[0]][0]
	l.turns = append(l.turns[1:], key.Cluster)
	l.remove(key)
	return key
}

func (l *lane) remove(key v1alpha1.InstanceKey) (found bool) {
	at := slices.Index(l.keys[key.Cluster], key)
	if at < 0 {
		return false
	}
	l.keys[key.Cluster] = slices.Delete(l.keys[key.Cluster], at, at+1)
	l.length--
	if len(l.keys[key.Cluster]) == 0 {
		delete(l.keys, key.Cluster)
		l.turns = slices.DeleteFunc(l.turns, func(workspace logicalcluster.Name) bool { return workspace == key.Cluster })
	}
	return true
}
