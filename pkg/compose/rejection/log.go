package rejection

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// logInterval is how long an error that continues is not logged again: the controller tries again about once a minute.
	logInterval = time.Hour
	// maxLogged bounds the memory of logged errors, at some 500 bytes each.
	maxLogged = 4096
	// maxLogBytes bounds one entry, since tenants can cause many. API servers quote whole values.
	maxLogBytes = 16 << 10
)

// Log keeps errors that continue from filling krop's log. Safe for concurrent use.
type Log struct {
	// logged are the errors that were logged in the last logInterval.
	logged *cache.LRUExpireCache
}

// NewLog returns a Log that has seen no error.
func NewLog() *Log { return &Log{logged: cache.NewLRUExpireCache(maxLogged)} }

// Report logs a finding and returns it in words for the instance's user.
func (l *Log) Report(ctx context.Context, of pass.Instance, f Finding) *Problem {
	reported := Classify(of, f)
	log := of.Logger(ctx)
	if !l.isNews(of, f, reported) {
		log = log.V(2)
	}
	text := f.Err.Error()
	if len(text) > maxLogBytes {
		head, tail := budget.Ends(text, maxLogBytes)
		text = head + "…" + tail
	}
	node := v1alpha1.NodeID("")
	if f.Node != nil {
		node = f.Node.ID
	}
	log.Info("child failed", "node", node, "target", f.Key.Target, "child", pass.ChildName(f.Key), "err", text)
	return reported
}

// isNews says whether to log the finding: only if the user does not see all of it, and it was not logged in the last hour. If a
// plane can't be reached, that is logged once for all instances of an export.
func (l *Log) isNews(of pass.Instance, f Finding, p *Problem) bool {
	about := fmt.Sprint(of.Program.Export, f.Key.Target, p.Message)
	switch {
	case p.withheld:
		about += fmt.Sprint(of.Object.GetUID(), f.Key)
	case !plane.IsTransient(f.Err):
		return false
	}
	return l.Allow(about)
}

// Allow says whether to log an error now. It is true once an hour for each key.
func (l *Log) Allow(about string) bool {
	if _, known := l.logged.Get(about); known {
		return false
	}
	l.logged.Add(about, struct{}{}, logInterval)
	return true
}
