package main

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

	"go.opendefense.cloud/krop/internal/datadir"
	"go.opendefense.cloud/krop/internal/encryption"
	"go.opendefense.cloud/krop/internal/storageformat"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
)

// storage is etcd: krop's own, or a cluster.
type storage struct {
	*etcd.Backend
	embedded   *etcd.Embedded // nil unless etcd runs in this process
	encryption encryption.Config
	// since is when it was used for the first time. Orphans older than that may be the children of
	// instances that were lost with another storage: nothing is proven about them.
	since time.Time
	// installation identifies it among those of other krops.
	installation string
	// startedEmpty says that it had no API object when it was opened.
	startedEmpty bool

	closers []func() // in the order of opening
}

// installationKey is where etcd has the identity of this krop, below the prefix.
const installationKey = "/installation"

// clientOf says how to reach an etcd cluster.
func clientOf(options apiserver.Etcd) etcd.ClientConfig {
	return etcd.ClientConfig{
		Endpoints: options.Servers, TrustedCAFile: options.CAFile, CertFile: options.CertFile, KeyFile: options.KeyFile,
	}
}

// embeddedDir is where the data of an embedded etcd is.
func embeddedDir(options apiserver.Etcd) string { return filepath.Join(options.DataDir, "etcd") }

// openStorage opens the storage for a server. It writes only after it has found that it can read all data.
func openStorage(ctx context.Context, options apiserver.Etcd) (_ *storage, err error) {
	s := &storage{}
	defer s.closeOnError(&err)
	config := etcd.BackendConfig{Client: clientOf(options)}
	if len(options.Servers) == 0 {
		if config.Client, err = s.embed(ctx, etcd.EmbeddedConfig{DataDir: embeddedDir(options)}); err != nil {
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

// readStorage opens the storage for a command that only reads: the cluster, the etcd of a running krop, or a copy of a stopped one's.
func readStorage(ctx context.Context, options apiserver.Etcd) (_ *storage, err error) {
	if err := errors.Join(options.Validate()...); err != nil {
		return nil, err
	}
	s := &storage{}
	defer s.closeOnError(&err)
	config := etcd.BackendConfig{Client: clientOf(options), CompactionInterval: math.MaxInt64} // compacting is left to the server
	if len(options.Servers) == 0 {
		if config.Client, err = s.runningOrCopy(ctx, embeddedDir(options)); err != nil {
			return nil, err
		}
	}
	if err := s.connect(ctx, config, options); err != nil {
		return nil, err
	}
	return s, nil
}

// runningOrCopy starts etcd on a copy if none runs. The newest writes may be only in etcd's log, and replaying that changes the files.
func (s *storage) runningOrCopy(ctx context.Context, dir string) (etcd.ClientConfig, error) {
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

func (s *storage) embed(ctx context.Context, config etcd.EmbeddedConfig) (_ etcd.ClientConfig, err error) {
	if s.embedded, err = etcd.Start(ctx, config); err != nil {
		return etcd.ClientConfig{}, err
	}
	s.onClose(s.embedded.Stop)
	return s.embedded.Client(), nil
}

func (s *storage) connect(ctx context.Context, config etcd.BackendConfig, options apiserver.Etcd) (err error) {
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
func (s *storage) verify(ctx context.Context) error {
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
	s.startedEmpty, err = s.isEmpty(ctx)
	return err
}

func (s *storage) checkFormat(ctx context.Context) error {
	return storageformat.Check(ctx, s.Client().KV, s.Prefix())
}

// isEmpty says whether no API object is stored. It fails if any of them can't be decrypted.
func (s *storage) isEmpty(ctx context.Context) (bool, error) {
	empty := true
	err := s.Each(ctx, func(key string, _ []byte) {
		if _, is := etcd.ParseKey(key); is {
			empty = false
		}
	})
	return empty, err
}

// identify stores the current format, and reads the age and the identity of the storage.
func (s *storage) identify(ctx context.Context) error {
	marker, err := storageformat.Upgrade(ctx, s.Client().KV, s.Prefix())
	if err != nil {
		return err
	}
	s.since = marker.Since
	s.installation, err = gc.Installation(ctx, s.Client().Client, s.Prefix()+installationKey)
	return err
}

// maintain starts the work that goes on until the storage is closed.
func (s *storage) maintain(ctx context.Context) {
	var running sync.WaitGroup
	s.onClose(running.Wait)
	ctx = s.untilClosed(ctx)
	running.Go(func() { s.ReportSize(ctx) })
	running.Go(func() { s.encryption.Rotate(ctx, s.Backend) })
}

// Check fails while objects can't be read or stored.
func (s *storage) Check(ctx context.Context) error {
	return errors.Join(s.Backend.Check(ctx), s.encryption.Check(ctx))
}

// failed gives the error that an embedded server dies of, and is closed when it stops; a cluster's never ends.
func (s *storage) failed() <-chan error {
	if s.embedded == nil {
		return nil
	}
	return s.embedded.Err()
}

// untilClosed returns a context that outlasts the signal to stop: requests are still answered after that.
func (s *storage) untilClosed(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.onClose(cancel)
	return ctx
}

func (s *storage) onClose(closer func()) { s.closers = append(s.closers, closer) }

func (s *storage) closeOnError(err *error) {
	if *err != nil {
		s.close()
	}
}

func (s *storage) close() {
	for _, closer := range slices.Backward(s.closers) {
		closer()
	}
	s.closers = nil
}
