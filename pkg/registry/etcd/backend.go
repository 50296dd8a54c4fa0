// Package etcd makes k8s.io/apiserver's storage aware of logical clusters: keys, watch cache, the
// embedded server and the client.
package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"google.golang.org/grpc/grpclog"
	"k8s.io/apiserver/pkg/storage/etcd3"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/utils/clock"
)

const (
	// DefaultPrefix is where all of krop's keys are, except for compactionKey.
	DefaultPrefix = "/krop"
	// DefaultCompactionInterval is how long history is kept at least: as long as kube-apiserver keeps it, so that
	// resourceVersions work for as long as clients expect.
	DefaultCompactionInterval = storagebackend.DefaultCompactInterval
	// healthKey, below the prefix, is read, and never written, to see whether etcd answers.
	healthKey = "/health"
)

// BackendConfig configures what all kinds share.
type BackendConfig struct {
	Client ClientConfig
	// Prefix of all keys; empty for DefaultPrefix.
	Prefix string
	// CompactionInterval is how long history is kept at least; zero for DefaultCompactionInterval.
	CompactionInterval time.Duration
	// Encryption encrypts API objects, but not Values; nil for none.
	Encryption value.ResourceTransformers
}

// Backend is the one client and the one compactor that all kinds share: a client per kind would
// cost 29 goroutines and its own connections. Safe for concurrent use.
type Backend struct {
	client    *kubernetes.Client
	compactor etcd3.Compactor
	stop      func() // of the compactor
	prefix    string

	encryption value.ResourceTransformers // may be nil
	embedded   *Embedded                  // nil unless the server runs in this process
}

// Connect connects to etcd and starts compacting. It fails if etcd can't be read.
func Connect(ctx context.Context, config BackendConfig) (*Backend, error) {
	if config.Prefix == "" {
		config.Prefix = DefaultPrefix
	}
	config.Prefix = path.Join("/", config.Prefix)
	client, err := config.Client.dial(ctx, config.Prefix+healthKey)
	if isDenied(err) {
		return nil, prefixDenied(config.Prefix, err)
	}
	if err != nil {
		return nil, err
	}
	return newBackend(client, config), nil
}

func newBackend(client *kubernetes.Client, config BackendConfig) *Backend {
	if config.CompactionInterval == 0 {
		config.CompactionInterval = DefaultCompactionInterval
	}
	compactor := etcd3.NewCompactor(client.Client, config.CompactionInterval, clock.RealClock{}, nil)
	return &Backend{
		client: client, compactor: compactor, stop: compactor.Stop, prefix: config.Prefix,
		encryption: config.Encryption, embedded: config.Client.embedded,
	}
}

// Client is the shared client, for what isn't an API object: the leases by which replicas share the consumers.
func (b *Backend) Client() *kubernetes.Client { return b.client }

// Prefix is where all of krop's keys are.
func (b *Backend) Prefix() string { return b.prefix }

// Check reads from etcd, consistently: it fails while there is no quorum. It fails with ErrFull while an embedded server is full.
func (b *Backend) Check(ctx context.Context) error {
	if _, err := b.client.KV.Get(ctx, b.prefix+healthKey); err != nil {
		return fmt.Errorf("reading from etcd: %w", err)
	}
	if b.embedded != nil && len(b.embedded.spaceAlarms()) > 0 {
		return ErrFull
	}
	return nil
}

// Close stops compacting and closes the client. Destroy the stores first.
func (b *Backend) Close() {
	b.stop()
	_ = b.client.Close()
}

const (
	// A dead server is noticed within keepaliveTime+keepaliveTimeout; the same bounds as kube-apiserver's.
	keepaliveTime    = 30 * time.Second
	keepaliveTimeout = 10 * time.Second
	// dialTimeout bounds each try to connect. TLS handshakes on loaded machines were seen to take over 10 s.
	dialTimeout = 20 * time.Second
	// clientLogLevel keeps the client's retries, which it reports as warnings, out of the log.
	clientLogLevel = "error"
)

// init keeps gRPC's retries out of the log too. k8s.io/apiserver, whose init is earlier, logs them as warnings: one at each start,
// when gRPC replaces its first connection.
func init() {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, os.Stderr))
}

// ClientConfig says which etcd servers to talk to, and how.
type ClientConfig struct {
	// Endpoints of the servers; several are members of one etcd cluster.
	Endpoints []string
	// CertFile and KeyFile are the client's certificate; both or neither.
	CertFile, KeyFile string
	// TrustedCAFile verifies the servers.
	TrustedCAFile string

	embedded *Embedded // nil unless the server is embedded in this process
}

// Validate says what is wrong with the configuration, without connecting.
func (c ClientConfig) Validate() error {
	if len(c.Endpoints) == 0 {
		return errors.New("no etcd endpoint")
	}
	if (c.CertFile == "") != (c.KeyFile == "") {
		return errors.New("an etcd client certificate needs both a certificate and a key file")
	}
	return nil
}

// dial makes the one client that all kinds share, and proves, by reading a key, that the servers answer.
func (c ClientConfig) dial(ctx context.Context, key string) (*kubernetes.Client, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	config, err := c.clientv3()
	if err != nil {
		return nil, err
	}
	client, err := kubernetes.New(config)
	if err != nil {
		return nil, fmt.Errorf("making an etcd client: %w", err)
	}
	if c.embedded != nil {
		client.KV = clientv3.NewKVFromKVClient(c.embedded.calls, client.Client)
	}
	client.KV = etcd3.NewETCDLatencyTracker(client.KV)

	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if _, err := client.KV.Get(ctx, key); err != nil {
		_ = client.Close()
		return nil, fmt.Errorf("reading from etcd at %v: %w", c.Endpoints, err)
	}
	return client, nil
}

func (c ClientConfig) clientv3() (clientv3.Config, error) {
	logger, _, err := quietLogger(clientLogLevel)
	if err != nil {
		return clientv3.Config{}, err
	}
	config := clientv3.Config{
		Endpoints:            c.Endpoints,
		DialTimeout:          dialTimeout,
		DialKeepAliveTime:    keepaliveTime,
		DialKeepAliveTimeout: keepaliveTimeout,
		Logger:               logger,
	}
	if c.CertFile == "" && c.TrustedCAFile == "" {
		return config, nil // the client takes a nil TLS configuration for plain text
	}
	tls := transport.TLSInfo{CertFile: c.CertFile, KeyFile: c.KeyFile, TrustedCAFile: c.TrustedCAFile}
	if config.TLS, err = tls.ClientConfig(); err != nil {
		return clientv3.Config{}, fmt.Errorf("reading the etcd client's TLS files: %w", err)
	}
	return config, nil
}

// Values are bytes under names, beside the API objects. They can't be watched. Safe for concurrent use, also by several replicas.
type Values struct {
	backend *Backend
	folder  string
}

// Values are those in a folder of their own, which must not have the form of a logical cluster's name. ParseKey must not
// accept their keys. They are not encrypted.
func (b *Backend) Values(folder string) *Values {
	return &Values{backend: b, folder: path.Join(b.prefix, folder)}
}

// Get reads a value and its version; nil and 0 if there is none.
func (v *Values) Get(ctx context.Context, name string) (value []byte, version int64, err error) {
	answer, err := v.backend.client.KV.Get(ctx, v.key(name))
	if err != nil {
		return nil, 0, fmt.Errorf("reading %s from etcd: %w", name, err)
	}
	if len(answer.Kvs) == 0 {
		return nil, 0, nil
	}
	return answer.Kvs[0].Value, answer.Kvs[0].ModRevision, nil
}

// Put writes a value. It has a new version then, even if it is the same.
func (v *Values) Put(ctx context.Context, name string, value []byte) error {
	if _, err := v.backend.client.KV.Put(ctx, v.key(name), string(value)); err != nil {
		return fmt.Errorf("writing %s to etcd: %w", name, err)
	}
	return nil
}

// Touch gives a value a new version, as Put of the same would, but doesn't send it again. It returns false if there is none.
func (v *Values) Touch(ctx context.Context, name string) (found bool, err error) {
	_, err = v.backend.client.KV.Put(ctx, v.key(name), "", clientv3.WithIgnoreValue())
	if errors.Is(err, rpctypes.ErrKeyNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("writing %s to etcd: %w", name, err)
	}
	return true, nil
}

// Delete deletes a value if it still has the version. That it hasn't, or is gone, is no error.
func (v *Values) Delete(ctx context.Context, name string, version int64) error {
	key := v.key(name)
	_, err := v.backend.client.KV.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", version)).Then(clientv3.OpDelete(key)).Commit()
	if err != nil {
		return fmt.Errorf("deleting %s from etcd: %w", name, err)
	}
	return nil
}

func (v *Values) key(name string) string { return path.Join(v.folder, name) }
