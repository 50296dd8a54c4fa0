package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/client/pkg/v3/logutil"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	etcddir "go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/storage/datadir"
)

// MemberName is the name of the only member of an embedded etcd.
const MemberName = "krop"

const (
	// quotaBytes is the largest database that etcd is tested with.
	quotaBytes = 8 << 30
	// hurryPeriod is how often a starting member is told to elect itself. It ignores that until it knows that it is a member.
	hurryPeriod = 10 * time.Millisecond
	// batchInterval is how often etcd looks for writes to put into its database. They are in its log before, so none is lost.
	batchInterval = time.Second
	// catchUpEntries is how many of the last writes stay in memory for slow members. There are none; 0 would mean thousands.
	catchUpEntries = 1
	// A start reads all files of the log, twice. snapshotWrites is after how many writes the earlier ones aren't needed any more. Then only
	// logFiles stay, each of some logFileBytes: a quarter of etcd's default.
	snapshotWrites, logFiles, logFileBytes = 1000, 1, 16 << 20
	// serverLogLevel: etcd's information and warnings (an apply that took 100 ms) would drown krop's log.
	serverLogLevel = "error"
	// longestSocketPath is what all platforms accept in a socket's address, with its closing zero.
	longestSocketPath = 103
	// socketName is that of the socket in the data directory, or of a link to it.
	socketName = "client.sock"
	// privateDir keeps other users of the machine away from the data and the socket.
	privateDir = 0o700
)

func init() { wal.SegmentSizeBytes = logFileBytes } // no server has another

// EmbeddedConfig configures an etcd server inside this process.
type EmbeddedConfig struct {
	// DataDir holds the database and nothing else. It is created if absent, and closed to other users.
	DataDir string
	// UnsafeNoFsync trades durability for speed. Only for tests.
	UnsafeNoFsync bool

	quota       int64                  // zero for quotaBytes
	reclaimable int64                  // zero for worthDefragmenting
	volume      func() (volume, error) // nil for that of DataDir
}

// Embedded is a running etcd server. It listens on a unix socket that only this user can reach, and
// on no port: anybody who could connect could read and write every tenant's objects.
type Embedded struct {
	server    *embed.Etcd
	calls     *calls
	volume    func() (volume, error)
	lock      *fileutil.LockedFile
	log       zap.AtomicLevel
	socket    string
	socketDir string // to be removed, if it isn't part of the data directory
}

// Start starts a server and waits until it serves. History is compacted by the backend's compactor
// only, as with an external server. The context bounds the start, not the server's life.
func Start(ctx context.Context, config EmbeddedConfig) (*Embedded, error) {
	if config.DataDir == "" {
		return nil, errors.New("an embedded etcd needs a data directory")
	}
	if err := datadir.CheckComplete(config.DataDir); err != nil {
		return nil, err
	}
	if err := makePrivate(config.DataDir); err != nil {
		return nil, err
	}
	logger, level, err := quietLogger(serverLogLevel)
	if err != nil {
		return nil, err
	}
	embedded := &Embedded{log: level, volume: config.volume}
	if embedded.volume == nil {
		embedded.volume = func() (volume, error) { return volumeOf(config.DataDir) }
	}
	if !embedded.hasRoomFor(leastRoom) { // etcd would panic
		return nil, fmt.Errorf("the volume of %s is full: enlarge it, or delete backups on it", config.DataDir)
	}
	// A second etcd would take the first one's socket away, and then wait for the database without end.
	if embedded.lock, err = datadir.Lock(config.DataDir); err != nil {
		return nil, err
	}
	if err := embedded.chooseSocket(config.DataDir); err != nil {
		embedded.release()
		return nil, err
	}
	// With a new database, a quick election has etcd log an error: no term is stored yet. In tests that doesn't matter.
	isQuick := config.UnsafeNoFsync || fileutil.Exist(etcddir.ToMemberDir(config.DataDir))
	server, err := embed.StartEtcd(serverConfig(config, embedded.socket, logger, isQuick))
	if err != nil {
		embedded.release()
		return nil, fmt.Errorf("starting etcd in %s: %w", config.DataDir, err)
	}
	embedded.server, embedded.calls = server, &calls{server: v3rpc.NewQuotaKVServer(server.Server)}
	if err := embedded.waitReady(ctx, isQuick); err != nil {
		embedded.Stop()
		return nil, fmt.Errorf("starting etcd in %s: %w", config.DataDir, err)
	}
	if err := embedded.recoverSpace(ctx, cmp.Or(config.reclaimable, worthDefragmenting)); err != nil { // it works as before
		klog.FromContext(ctx).Error(err, "the embedded etcd's database keeps its size")
	}
	return embedded, nil
}

// Client says how to reach the server. Reads and writes are calls within this process. Watches go over gRPC, since etcd's in-process
// client loses events under load.
func (e *Embedded) Client() ClientConfig {
	return ClientConfig{Endpoints: []string{"unix://" + e.socket}, embedded: e}
}

// Err yields an error if the server fails, and is closed once it has stopped.
func (e *Embedded) Err() <-chan error { return e.server.Err() }

// Stop stops the server and waits for it. Close the clients first: open watches delay it by seconds.
func (e *Embedded) Stop() {
	e.log.SetLevel(zap.FatalLevel) // that its listeners are closed is no error now
	e.calls.stop()
	e.server.Close()
	e.release()
}

// waitReady waits until the member has elected itself. With hurry, it doesn't wait for the election timeout.
func (e *Embedded) waitReady(ctx context.Context, hurry bool) error {
	var hurries <-chan time.Time
	if hurry {
		hurries = time.Tick(hurryPeriod)
	}
	for self := uint64(e.server.Server.MemberID()); ; {
		select {
		case <-hurries: // the message of a leadership transfer; if it fails, the election timeout still applies
			_ = e.server.Server.Process(ctx, raftpb.Message{Type: raftpb.MsgTimeoutNow, From: self, To: self})
		case <-e.server.Server.ReadyNotify():
			return nil
		case err := <-e.server.Err():
			return err
		case <-e.server.Server.StopNotify():
			return errors.New("it stopped before it was ready")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// makePrivate creates the directory, or takes the rights of other users away from an existing one.
func makePrivate(dir string) error {
	if err := os.MkdirAll(dir, privateDir); err != nil {
		return fmt.Errorf("creating the data directory: %w", err)
	}
	if err := os.Chmod(dir, privateDir); err != nil {
		return fmt.Errorf("closing the data directory to others: %w", err)
	}
	return nil
}

// chooseSocket puts the socket into the data directory, or into a directory of its own if that path
// is longer than an address may be. Then there is a link, by which Running finds it.
func (e *Embedded) chooseSocket(dataDir string) error {
	absolute, err := filepath.Abs(dataDir)
	if err != nil {
		return fmt.Errorf("resolving the data directory: %w", err)
	}
	wanted := filepath.Join(absolute, socketName)
	if e.socket = wanted; len(wanted) <= longestSocketPath {
		return nil
	}
	if e.socketDir, err = os.MkdirTemp("", "krop-etcd-"); err != nil {
		return fmt.Errorf("creating a directory for etcd's socket: %w", err)
	}
	e.socket = filepath.Join(e.socketDir, socketName)
	_ = os.Remove(wanted) // of an earlier run
	if err = os.Symlink(e.socket, wanted); err != nil {
		return fmt.Errorf("linking etcd's socket: %w", err)
	}
	return nil
}

func (e *Embedded) release() {
	if e.socketDir != "" {
		_ = os.RemoveAll(e.socketDir)
	}
	_ = e.lock.Close()
}

func serverConfig(config EmbeddedConfig, socket string, logger *zap.Logger, isQuick bool) *embed.Config {
	cfg := embed.NewConfig()
	cfg.Name = MemberName
	cfg.Dir = config.DataDir
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(tolerateEarlyCompaction(logger))
	cfg.QuotaBackendBytes = cmp.Or(config.quota, quotaBytes)
	cfg.UnsafeNoFsync = config.UnsafeNoFsync
	cfg.SnapshotCatchUpEntries, cfg.MaxWalFiles = catchUpEntries, logFiles
	if !config.UnsafeNoFsync { // a snapshot waits for the disk all the same
		cfg.SnapshotCount = snapshotWrites
	}
	cfg.EnableGRPCGateway = false

	// A single member never talks to a peer: it advertises an address, and listens on none.
	cfg.ListenPeerUrls = nil
	cfg.InitialCluster = cfg.InitialClusterFromName(cfg.Name)
	cfg.ListenClientUrls = []url.URL{{Scheme: "unix", Path: socket}}
	if isQuick {
		cfg.BackendBatchInterval = batchInterval
	}
	return cfg
}

// quietLogger logs to stderr what is at least this bad; the level can be changed later.
func quietLogger(level string) (*zap.Logger, zap.AtomicLevel, error) {
	config := logutil.DefaultZapLoggerConfig
	config.Level = zap.NewAtomicLevelAt(logutil.ConvertToZapLevel(level))
	logger, err := config.Build()
	if err != nil {
		return nil, config.Level, fmt.Errorf("making etcd's logger: %w", err)
	}
	return logger, config.Level, nil
}

// Running says how to reach the server that another process of this user has embedded with the data directory. It fails if
// none runs.
func Running(dataDir string) (ClientConfig, error) {
	socket, err := filepath.Abs(filepath.Join(dataDir, socketName))
	if err != nil {
		return ClientConfig{}, fmt.Errorf("resolving the data directory: %w", err)
	}
	if linked, err := os.Readlink(socket); err == nil {
		socket = linked
	}
	connection, err := net.Dial("unix", socket)
	if err != nil {
		return ClientConfig{}, fmt.Errorf("no krop of this user runs on the data directory %s: %w", dataDir, err)
	}
	return ClientConfig{Endpoints: []string{"unix://" + socket}}, connection.Close()
}
