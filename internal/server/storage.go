package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/storage/datadir"
	"go.opendefense.cloud/krop/pkg/storage/encryption"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/storageformat"
	"go.opendefense.cloud/krop/pkg/storage/storageid"
)

// Storage is etcd: krop's own, or a cluster.
type Storage struct {
	*etcd.Backend
	embedded   *etcd.Embedded // nil unless etcd runs in this process
	encryption encryption.Config
	// Since is when it was used for the first time. Orphans older than that may be the children of
	// instances that were lost with another storage: nothing is proven about them.
	Since time.Time
	// Installation identifies it among those of other krops.
	Installation string
	// StartedEmpty says that it had no API object when it was opened.
	StartedEmpty bool

	closers []func() // in the order of opening
}

// installationKey is where etcd has the identity of this krop, below the prefix.
const installationKey = storageid.Key

// clientOf says how to reach an etcd cluster.
func clientOf(options apiserver.Etcd) etcd.ClientConfig {
	return etcd.ClientConfig{
		Endpoints: options.Servers, TrustedCAFile: options.CAFile, CertFile: options.CertFile, KeyFile: options.KeyFile,
	}
}

// EmbeddedDir is where the data of an embedded etcd is.
func EmbeddedDir(options apiserver.Etcd) string { return filepath.Join(options.DataDir, "etcd") }

// OpenStorage opens the storage for a server. It writes only after it has found that it can read all data.
func OpenStorage(ctx context.Context, options apiserver.Etcd) (_ *Storage, err error) {
	s := &Storage{}
	defer s.closeOnError(&err)
	config := etcd.BackendConfig{Client: clientOf(options)}
	if len(options.Servers) == 0 {
		if config.Client, err = s.embed(ctx, etcd.EmbeddedConfig{DataDir: EmbeddedDir(options)}); err != nil {
			return nil, err
		}
	}
	if err := s.connect(ctx, config, options); err != nil {
		return nil, err
	}
	if err := s.verify(ctx); err != nil {
		return nil, err
	}
	if err := s.identify(ctx); err != nil {
		return nil, err
	}
	s.maintain(ctx)
	return s, nil
}

// ReadStorage opens the storage for a command that only reads: the cluster, the etcd of a running krop, or a copy of a stopped one's.
func ReadStorage(ctx context.Context, options apiserver.Etcd) (_ *Storage, err error) {
	if err := errors.Join(options.Validate()...); err != nil {
		return nil, err
	}
	s := &Storage{}
	defer s.closeOnError(&err)
	config := etcd.BackendConfig{Client: clientOf(options), CompactionInterval: math.MaxInt64} // compacting is left to the server
	if len(options.Servers) == 0 {
		if config.Client, err = s.runningOrCopy(ctx, EmbeddedDir(options)); err != nil {
			return nil, err
		}
	}
	if err := s.connect(ctx, config, options); err != nil {
		return nil, err
	}
	return s, nil
}

// runningOrCopy starts etcd on a copy if none runs. The newest writes may be only in etcd's log, and replaying that changes the files.
func (s *Storage) runningOrCopy(ctx context.Context, dir string) (etcd.ClientConfig, error) {
	if client, err := etcd.Running(dir); err == nil {
		return client, nil
	}
	copied, err := os.MkdirTemp("", "krop-copy-")
	if err != nil {
		return etcd.ClientConfig{}, fmt.Errorf("creating a folder in $TMPDIR for a copy of the stopped data directory: %w", err)
	}
	s.onClose(func() { _ = os.RemoveAll(copied) })
	if err := datadir.Copy(dir, copied); err != nil {
		return etcd.ClientConfig{}, err
	}
	return s.embed(ctx, etcd.EmbeddedConfig{DataDir: copied})
}

func (s *Storage) embed(ctx context.Context, config etcd.EmbeddedConfig) (_ etcd.ClientConfig, err error) {
	if s.embedded, err = etcd.Start(ctx, config); err != nil {
		return etcd.ClientConfig{}, err
	}
	s.onClose(s.embedded.Stop)
	return s.embedded.Client(), nil
}

func (s *Storage) connect(ctx context.Context, config etcd.BackendConfig, options apiserver.Etcd) (err error) {
	if s.encryption, err = encryption.Load(s.untilClosed(ctx), options.EncryptionConfig); err != nil {
		return err
	}
	config.Prefix, config.Encryption = options.Prefix, s.encryption.Transformers()
	if s.Backend, err = etcd.Connect(ctx, config); err != nil {
		return err
	}
	s.onClose(s.Backend.Close)
	return nil
}

// verify checks the format of the data, krop's rights, and that it has the keys of all objects.
func (s *Storage) verify(ctx context.Context) error {
	if err := s.checkFormat(ctx); err != nil {
		return err
	}
	warnings, err := s.CheckRights(ctx)
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		klog.FromContext(ctx).Error(warning, "a right in etcd is missing")
	}
	s.StartedEmpty, err = s.isEmpty(ctx)
	return err
}

func (s *Storage) checkFormat(ctx context.Context) error {
	return storageformat.Check(ctx, s.Client().KV, s.Prefix())
}

// isEmpty says whether no API object is stored. It fails if any of them can't be decrypted.
func (s *Storage) isEmpty(ctx context.Context) (bool, error) {
	empty := true
	err := s.Each(ctx, func(key string, _ []byte) {
		if _, is := etcd.ParseKey(key); is {
			empty = false
		}
	})
	return empty, err
}

// identify stores the current format, and reads the age and the identity of the storage.
func (s *Storage) identify(ctx context.Context) error {
	marker, err := storageformat.Upgrade(ctx, s.Client().KV, s.Prefix())
	if err != nil {
		return err
	}
	s.Since = marker.Since
	s.Installation, err = storageid.Installation(ctx, s.Client().Client, s.Prefix()+installationKey)
	return err
}

// maintain starts the work that goes on until the storage is closed.
func (s *Storage) maintain(ctx context.Context) {
	var running sync.WaitGroup
	s.onClose(running.Wait)
	ctx = s.untilClosed(ctx)
	running.Go(func() { s.ReportSize(ctx) })
	running.Go(func() { s.encryption.Rotate(ctx, s.Backend) })
}

// Check fails while objects can't be read or stored.
func (s *Storage) Check(ctx context.Context) error {
	return errors.Join(s.Backend.Check(ctx), s.encryption.Check(ctx))
}

// failed gives the error that an embedded server dies of, and is closed when it stops; a cluster's never ends.
func (s *Storage) failed() <-chan error {
	if s.embedded == nil {
		return nil
	}
	return s.embedded.Err()
}

// endOfData returns an error once an etcd cluster has come back empty or older. The caches are ahead of it then, and only a start
// knows what to do after a restore.
func (s *Storage) endOfData(ctx context.Context) error {
	err := s.Members().AwaitLoss(ctx)
	if err == nil {
		return nil
	}
	klog.FromContext(ctx).Error(err, "the storage has gone back; krop ends, to start again as after a restore")
	return fmt.Errorf("storage: %w", err)
}

// untilClosed returns a context that outlasts the signal to stop: requests are still answered after that.
func (s *Storage) untilClosed(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.onClose(cancel)
	return ctx
}

func (s *Storage) onClose(closer func()) { s.closers = append(s.closers, closer) }

func (s *Storage) closeOnError(err *error) {
	if *err != nil {
		s.Close()
	}
}

// Close ends the connection, and stops an embedded etcd.
func (s *Storage) Close() {
	for _, closer := range slices.Backward(s.closers) {
		closer()
	}
	s.closers = nil
}
