package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

// onBed measures on a test bed of its own, on which nothing is published yet. krop has its default flags, unless the options add some.
func onBed(ctx context.Context, much size, options testbed.Options, do func(*bench) ([]result, error)) (_ []result, err error) {
	fmt.Println("\nStarting kcp and krop, in a temporary folder.")
	// A folder of our own, so that kcp's and the host's storage is flushed to disk as krop's is.
	if options.Dir, err = os.MkdirTemp("", "krop-bench-"); err != nil {
		return nil, fmt.Errorf("a folder for the test bed: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(options.Dir)) }()
	options.BasePort = much.port
	bed, err := testbed.Start(ctx, options)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, bed.Stop()) }()
	b := &bench{bed: bed}
	b.describeStock()
	for user, client := range map[testbed.User]*dynamic.Interface{testbed.Provider: &b.provider, testbed.Consumer: &b.consumer, testbed.Consumer2: &b.other} {
		if *client, err = b.client(user); err != nil {
			return nil, err
		}
	}
	if much.profile != "" {
		defer inBackground(ctx, func(ctx context.Context) { b.profile(ctx, much.profile) })()
	}
	results, err := do(b)
	return results, b.withLogs(err)
}

// withLogs keeps the servers' logs if there is an error, and adds to it where.
func (b *bench) withLogs(failure error) error {
	if failure == nil {
		return nil
	}
	kept := filepath.Join(filepath.Dir(latest), "logs", time.Now().Format("20060102-150405.000"))
	if err := os.CopyFS(kept, os.DirFS(filepath.Dir(b.bed.Krop.LogFile()))); err != nil {
		return errors.Join(failure, err)
	}
	return fmt.Errorf("%w (logs are in %s)", failure, kept)
}

// inBackground runs something until stop is called, which waits for its end.
func inBackground(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// withServers does something on a test bed with everything published and bound.
func withServers(ctx context.Context, much size, do func(*bench)) error {
	_, err := onBed(ctx, much, testbed.Options{}, func(b *bench) ([]result, error) {
		err := b.prepare(ctx)
		if err == nil {
			do(b)
		}
		return nil, err
	})
	return err
}

// client is a user's, in the user's workspace.
func (b *bench) client(user testbed.User) (dynamic.Interface, error) {
	config, err := b.bed.Config(user)
	if err != nil {
		return nil, err
	}
	return dynamic.NewForConfig(config)
}

const (
	// Servers are calm if kcp and krop together use at most calmCPU in calmTime.
	calmTime, calmCPU = 500 * time.Millisecond, 60 * time.Millisecond
	// calmTries end the wait on a test bed that is never that calm.
	calmTries = 30
)

// calm waits until the servers have ended what the last turn has caused, so that the next does not pay for it.
func (b *bench) calm(ctx context.Context) error {
	for range calmTries {
		var s sample
		if err := b.measure(&s, func() ([]time.Duration, error) { return nil, pause(ctx, calmTime) }); err != nil {
			return err
		}
		if used := s.whole(); used.kcp+used.krop <= calmCPU {
			break
		}
	}
	return nil
}
