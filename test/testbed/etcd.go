package testbed

import (
	"context"
	"net/url"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"

	"go.opendefense.cloud/krop/test/testbed/etcdtest"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// etcdProgress is how often etcd tells idle watches where it is; kube-apiserver's cache waits for it.
const etcdProgress = 5 * time.Second

// startEtcd starts the host's etcd in this process. It ends with the process, however that ends.
func (b *Bed) startEtcd(ctx context.Context) error {
	return b.startEtcdOf(ctx, "host", "etcd", b.ports.hostEtcd)
}

// startEtcdOf starts the etcd of a cluster.
func (b *Bed) startEtcdOf(ctx context.Context, cluster, log string, port int) error {
	pair, err := b.pki.Server(pki.Etcd, "etcd")
	if err != nil {
		return err
	}
	if err := b.layout.privateLog(log); err != nil {
		return err
	}
	b.say("starting etcd for the %s", cluster)
	etcd, err := etcdtest.Start(ctx, b.layout.data(cluster), func(config *embed.Config) {
		config.ListenClientUrls = []url.URL{{Scheme: "https", Host: loopback(port)}}
		config.ClientTLSInfo = transport.TLSInfo{
			CertFile: pair.CertFile, KeyFile: pair.KeyFile, TrustedCAFile: b.pki.CAFile(pki.Etcd), ClientCertAuth: true,
		}
		config.WatchProgressNotifyInterval = etcdProgress
		config.UnsafeNoFsync = b.volatile()
		config.LogLevel = "warn"
		config.LogOutputs = []string{b.layout.log(log)}
	})
	if err != nil {
		return err
	}
	b.mu.Lock()
	b.etcds = append(b.etcds, etcd)
	b.mu.Unlock()
	return nil
}

// volatile says that nobody will want the data after this run.
func (b *Bed) volatile() bool { return b.options.Dir == "" }

func (b *Bed) stopEtcd() {
	for _, etcd := range b.etcds {
		etcd.Close()
	}
	b.etcds = nil
}
