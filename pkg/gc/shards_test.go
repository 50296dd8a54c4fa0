package gc

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

func TestALowerVersionIsNewAfterAMove(t *testing.T) {
	t.Parallel()
	key := testKey("c", "a")
	for moved, wantEcho := range map[logicalcluster.Name]bool{key.Cluster: false, key.Export.Cluster: false, "another": true} {
		controller := &InstanceController{observed: newObservedVersions(), config: InstanceConfig{Orphans: orphan.NewLedger()}}
		controller.observed.add(key, version{"child", "900"})
		controller.BindingChanged(testExport, moved, false)
		if got := controller.observed.has(key, version{"child", "7"}); got != wantEcho {
			t.Errorf("%s has moved: the event is skipped: %t", moved, got)
		}
	}
}

// returningShard proves absence once it is back.
type returningShard struct {
	unknownKcp
	isBack atomic.Bool
}

func (s *returningShard) ProvesAbsence(context.Context, logicalcluster.Name) bool {
	return s.isBack.Load()
}

func TestTheGracePeriodBeginsWhenAMissingShardIsBack(t *testing.T) {
	t.Parallel()
	b, shard := newBed(), &returningShard{}
	b.config.Kcp, b.config.OrphanGracePeriod = shard, time.Hour
	b.stored.put(instance("c", "c", "c"))
	b.bindings.bound.Insert(cluster("c"))
	b.start(t, testProgram("v1"))
	b.idle(t)
	b.bindings.set(cluster("c"), false)
	record := func() *v1alpha1.Orphan { return b.config.Orphans.Get(orphan.ID{Export: testExport, UID: uidOf("c")}) }
	eventually(t, "it has been an orphan for a second", func() bool { return record() != nil && time.Since(record().Spec.Since.Time) > time.Second })
	missed := record().Spec.Since
	shard.isBack.Store(true)
	b.BindingChanged(testExport, cluster("c"), false)
	eventually(t, "it has a deadline", func() bool { return record().Spec.DeleteAfter != nil })
	if deadline := record().Spec.DeleteAfter; !deadline.After(missed.Add(time.Hour)) {
		t.Errorf("missed at %v, deleted after %v", missed, deadline)
	}
}

// unlistedShard has the consumer "unlisted".
type unlistedShard struct{ Bindings }

func (s unlistedShard) LastingAmong(ctx context.Context, export v1alpha1.ExportKey, consumers sets.Set[logicalcluster.Name]) (holders map[logicalcluster.Name]bool, unknown, doubtful sets.Set[logicalcluster.Name]) {
	holders, unknown, _ = s.Bindings.LastingAmong(ctx, export, consumers)
	return holders, unknown, sets.New(cluster("unlisted"))
}

func TestAnUnlistedShardConfirmsNoUnbinding(t *testing.T) {
	t.Parallel()
	b, names := newBed(), []string{"unlisted", "listed"}
	b.config.Kcp, b.config.Bindings = unknownKcp{}, unlistedShard{b.bindings}
	for _, name := range names {
		b.stored.put(instance(name, name, name))
		b.bindings.bound.Insert(cluster(name))
	}
	b.start(t, testProgram("v1"))
	b.idle(t)
	for _, name := range names {
		b.bindings.set(cluster(name), false)
		b.BindingDeleting(testExport, cluster(name), "only", false)
	}
	eventually(t, "the instance on the listed shard goes", func() bool { return b.gone(testKey("listed", "listed")) })
	if b.idle(t); b.gone(testKey("unlisted", "unlisted")) {
		t.Error("the instance on the unlisted shard is gone")
	}
}
