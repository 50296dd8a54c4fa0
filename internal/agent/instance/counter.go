package instance

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// The agent numbers each state of an instance: first in the cluster, and then in the workspace. So no crash leaves the cluster with the
// lower number, and only a restore does. The generation won't do: annotations don't raise it, and edits after a restore catch up with it.

// stamp is a state with its number.
type stamp struct {
	Counter int64  `json:"counter"`
	State   string `json:"state"`
}

func (s stamp) annotation() string { return fmt.Sprintf("%d/%s", s.Counter, s.State) }

// stampOf takes an annotation that can't be read as the oldest.
func stampOf(local *unstructured.Unstructured) (_ stamp, has bool) {
	text, has := local.GetAnnotations()[api.AnnotationCounter]
	number, state, _ := strings.Cut(text, "/")
	counter, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return stamp{}, has
	}
	return stamp{counter, state}, has
}

// receipt is the value of api.AnnotationSent.
type receipt struct {
	stamp
	// Spec is the hash of the spec before any mutation.
	Spec string `json:"spec"`
	// Orphan says that the deletion policy, which doesn't travel, keeps the instance.
	Orphan bool `json:"orphan,omitempty"`
	// Exclusive says that the spec had no foreign fields. Those that come later are reverted without a confirmation.
	Exclusive bool `json:"exclusive,omitempty"`
	// Recreated says that the instance replaces a lost one, which nobody has acknowledged yet.
	Recreated bool `json:"recreated,omitempty"`
	// Claimed says that the owner came as an older copy, and has sent nothing yet.
	Claimed bool `json:"claimed,omitempty"`
}

func (r receipt) encoded() string {
	text, _ := json.Marshal(r) // it has only plain values
	return string(text)
}

// lastReceipt is zero if the remote instance is absent, or was written by a user or an earlier release.
func (p *pass) lastReceipt() (last receipt) {
	if p.remote == nil || json.Unmarshal([]byte(p.remote.GetAnnotations()[api.AnnotationSent]), &last) != nil {
		return receipt{}
	}
	return last
}

// state includes the confirmation, so that acting on one raises the counter, and thereby uses it up.
func (p *pass) state() string {
	return Hash([]string{hashOf(p.desired()), strconv.FormatBool(asksToKeep(p.local)), p.local.GetAnnotations()[api.AnnotationConfirm]})
}

// isOlder says whether the workspace has got a state that the local instance never had.
func (p *pass) isOlder() bool {
	last := p.lastReceipt().stamp
	local, isStamped := stampOf(p.local)
	switch {
	case last.Counter == 0:
		return false
	case p.ownsRemote() && p.lastReceipt().Claimed:
		return true
	case !p.ownsRemote() && p.local.GetAnnotations()[api.AnnotationInstance] != "" && !p.namesRemote():
		return true // its counter is that of an earlier instance of this name
	case isStamped:
		return local.Counter <= last.Counter && local != last
	case !p.ownsRemote():
		return false // a manifest has no age
	case saysHeld(p.local):
		return true
	default: // kubectl replace drops the stamp, and keeps the status. A backup from before the first stamp has an older status.
		return p.knownCounter != last.Counter && kropsCounter(p.local) < kropsCounter(p.remote)
	}
}

func kropsCounter(instance *unstructured.Unstructured) int64 {
	composition, _ := engine.CompositionOf(instance) // empty if it can't be read
	return composition.Counter
}

// nextStamp is that of the present state. It stays the same while the workspace rejects that.
func (p *pass) nextStamp() stamp {
	last, state := p.lastReceipt().stamp, p.state()
	switch local, _ := stampOf(p.local); {
	case last.State == state && last.Counter >= local.Counter:
		return last
	case local.State == state && local.Counter > last.Counter:
		return local
	default:
		return stamp{max(local.Counter, last.Counter) + 1, state}
	}
}

// counterManager is not the agent's name, whose entry in managedFields tells Escaped when the finalizer was added.
const counterManager = api.Name + "-counter"

// announce gives the local instance its stamp and the finalizer, in one write.
func (p *pass) announce(ctx context.Context) error {
	next := p.nextStamp()
	// Putting a dropped stamp back at once would fight a controller that drops it.
	if local, isStamped := stampOf(p.local); p.hasFinalizer() && (local == next || !isStamped && next == p.lastReceipt().stamp) {
		return nil
	}
	return p.writeStamp(ctx, next)
}

func (p *pass) writeStamp(ctx context.Context, next stamp) error {
	change := metadataPatch{Annotations: map[string]*string{api.AnnotationCounter: new(next.annotation())}, manager: counterManager}
	if !p.hasFinalizer() {
		change.Finalizers, change.manager = new(append(p.local.GetFinalizers(), api.Finalizer)), api.Name
	}
	return p.gotLocal(patch(ctx, p.locals(), p.local, change))
}
