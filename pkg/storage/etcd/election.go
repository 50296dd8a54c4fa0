package etcd

import (
	"strings"

	"go.etcd.io/raft/v3"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// tolerateEarlyCompaction returns a logger with which a member can campaign while it replays its log.
//
// Before a campaign, raft looks for changes of membership in the entries that it counts as unapplied. etcd may compact applied entries
// before it reports them to raft, and raft then has its logger panic. If the logger returns instead, raft concludes that there is no such
// change. That is right, since the only member never changes.
//
// A large catchUpEntries would also avoid the panic, but each entry can take 1.5 MiB of memory.
func tolerateEarlyCompaction(logger *zap.Logger) *zap.Logger {
	return logger.WithOptions(
		zap.WrapCore(func(core zapcore.Core) zapcore.Core { return compactionFilter{core} }),
		zap.WithPanicHook(compactionFilter{}))
}

func isEarlyCompaction(entry zapcore.Entry) bool {
	return strings.HasPrefix(entry.Message, "error scanning unapplied entries") && strings.HasSuffix(entry.Message, raft.ErrCompacted.Error())
}

// compactionFilter neither logs an early compaction nor panics for it.
type compactionFilter struct{ zapcore.Core }

// With implements zapcore.Core.
func (f compactionFilter) With(fields []zapcore.Field) zapcore.Core {
	return compactionFilter{f.Core.With(fields)}
}

// Check implements zapcore.Core.
func (f compactionFilter) Check(entry zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if isEarlyCompaction(entry) {
		return checked
	}
	return f.Core.Check(entry, checked)
}

// OnWrite implements zapcore.CheckWriteHook.
func (compactionFilter) OnWrite(checked *zapcore.CheckedEntry, fields []zapcore.Field) {
	if !isEarlyCompaction(checked.Entry) {
		zapcore.WriteThenPanic.OnWrite(checked, fields)
	}
}
