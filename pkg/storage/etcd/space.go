package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// ErrFull is returned while an embedded server rejects writes because its database has reached the quota.
var ErrFull = errors.New("the embedded etcd is full: restart krop to free the space of old versions")

const (
	// worthDefragmenting is how many bytes must be reclaimable for a start to spend time on it.
	worthDefragmenting = 256 << 20
	// leastRoom is for the writes of a start.
	leastRoom = 1 << 20
)

// volume is the file system of the data directory, in bytes.
type volume struct{ size, available int64 }

// hasRoomFor is also true if that is not known.
func (e *Embedded) hasRoomFor(bytes int64) bool {
	now, err := e.volume()
	return err != nil || now.available >= bytes
}

// spaceAlarms are stored in the database. They last until they are cleared, however much space there is.
func (e *Embedded) spaceAlarms() []*pb.AlarmMember {
	return slices.DeleteFunc(e.server.Server.Alarms(), func(alarm *pb.AlarmMember) bool { return alarm.Alarm != pb.AlarmType_NOSPACE })
}

// recoverSpace gives free pages back if they have so many bytes, and makes a full server accept writes again. The compactor can't, since
// it begins with a write.
func (e *Embedded) recoverSpace(ctx context.Context, reclaimable int64) error {
	server, alarms := e.server.Server, e.spaceAlarms()
	if len(alarms) == 0 {
		if server.Backend().Size()-server.Backend().SizeInUse() < reclaimable {
			return nil
		}
		return e.defragment()
	}
	if err := e.shrink(ctx); err != nil {
		return err
	}
	if server.Backend().Size() >= server.Cfg.QuotaBackendBytes {
		return errors.New("current objects fill the database: move it to an etcd cluster with a larger quota")
	}
	for _, alarm := range alarms {
		if _, err := server.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: alarm.MemberID, Alarm: alarm.Alarm}); err != nil {
			return fmt.Errorf("clearing etcd's alarm: %w", err)
		}
	}
	return nil
}

// shrink drops all history, and writes the database to a new file. Requests wait meanwhile.
func (e *Embedded) shrink(ctx context.Context) error {
	server := e.server.Server
	_, err := server.Compact(ctx, &pb.CompactionRequest{Revision: server.KV().Rev(), Physical: true})
	if err != nil && !errors.Is(err, mvcc.ErrCompacted) {
		return fmt.Errorf("compacting etcd: %w", err)
	}
	server.Backend().ForceCommit() // only then do the pages count as free
	return e.defragment()
}

// defragment leaves room for the log: etcd ends the process if it can't write that.
func (e *Embedded) defragment() error {
	server := e.server.Server
	if needed := server.Backend().SizeInUse() + 2*logFileBytes; !e.hasRoomFor(needed) {
		return fmt.Errorf("defragmenting needs %d MiB of room for a copy: enlarge the volume, and restart krop", needed>>20)
	}
	if err := server.Defragment(); err != nil {
		return fmt.Errorf("defragmenting etcd: %w", err)
	}
	return nil
}
