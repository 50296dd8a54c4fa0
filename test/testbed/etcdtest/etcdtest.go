// Package etcdtest starts etcd inside the process of a test.
package etcdtest

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
)

// readyTimeout is many times what etcd takes on a busy machine.
const readyTimeout = time.Minute

// Start starts an etcd that keeps its data in a folder, and returns when it is ready. Unless configured otherwise it
// listens at a free port, without TLS, and its data may not survive a crash of the machine.
func Start(ctx context.Context, dir string, configure ...func(*embed.Config)) (*embed.Etcd, error) {
	config := embed.NewConfig()
	config.Dir = dir
	config.LogLevel = "fatal" // closing logs errors
	config.UnsafeNoFsync = true
	config.ListenPeerUrls = nil // it is the only member
	config.ListenClientUrls = []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	// Without a threshold, etcd describes every request as a slow one.
	config.WarningUnaryRequestDuration = embed.DefaultWarningUnaryRequestDuration
	for _, change := range configure {
		change(config)
	}
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		return nil, fmt.Errorf("start etcd: %w", err)
	}
	if err := awaitReady(ctx, etcd); err != nil {
		etcd.Close()
		return nil, fmt.Errorf("start etcd: %w", err)
	}
	return etcd, nil
}

func awaitReady(ctx context.Context, etcd *embed.Etcd) error {
	select {
	case <-etcd.Server.ReadyNotify():
		return nil
	case err := <-etcd.Err():
		return err
	case <-time.After(readyTimeout):
		return errors.New("it is not ready after " + readyTimeout.String())
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// URL is where clients reach an etcd that was started without TLS.
func URL(etcd *embed.Etcd) string { return "http://" + etcd.Clients[0].Addr().String() }
