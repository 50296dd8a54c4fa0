package members_test

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"golang.org/x/sync/errgroup"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
	"go.opendefense.cloud/krop/test/testbed/proxy"
)

var eventually = poll.Within(time.Minute)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// member is a server that clients reach through a proxy.
type member struct {
	*embed.Etcd
	front *proxy.Proxy
}

func (m member) address() string { return m.Clients[0].Addr().String() }

func (m member) isLeader() bool { return m.Server.Leader() == m.Server.MemberID() }

// cutOff takes its peers from it. Clients still reach it.
func (m member) cutOff() { m.Server.PauseSending() }

func listen(t *testing.T, server string) *proxy.Proxy {
	t.Helper()
	front, err := proxy.Listen("127.0.0.1:0", server)
	must(t, err)
	t.Cleanup(func() { _ = front.Close() })
	return front
}

func urlOf(front *proxy.Proxy) string { return fmt.Sprint("http://127.0.0.1:", front.Port()) }

func startOne(t *testing.T) member {
	t.Helper()
	one := member{Etcd: etcdtest.Run(t)}
	one.front = listen(t, one.address())
	return one
}

// startThree returns the leader first.
func startThree(t *testing.T) []member {
	t.Helper()
	all := make([]member, 3)
	var peers []*proxy.Proxy
	var initial []string
	for i := range all {
		peers = append(peers, listen(t, "127.0.0.1:1"))
		peers[i].Disconnect()
		initial = append(initial, fmt.Sprintf("m%d=%s", i, urlOf(peers[i])))
	}
	var starting errgroup.Group
	for i := range all {
		config := embed.NewConfig()
		config.Name, config.InitialCluster = fmt.Sprint("m", i), strings.Join(initial, ",")
		config.Dir, config.LogLevel, config.UnsafeNoFsync = t.TempDir(), "fatal", true
		config.WarningUnaryRequestDuration = embed.DefaultWarningUnaryRequestDuration
		config.ListenPeerUrls = []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
		config.ListenClientUrls = []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
		config.AdvertisePeerUrls = []url.URL{{Scheme: "http", Host: strings.TrimPrefix(urlOf(peers[i]), "http://")}}
		starting.Go(func() (err error) {
			if all[i].Etcd, err = embed.StartEtcd(config); err == nil {
				peers[i].Lead(all[i].Peers[0].Addr().String())
				peers[i].Reconnect()
			}
			return err
		})
	}
	must(t, starting.Wait())
	for i := range all {
		t.Cleanup(func() { all[i].Server.HardStop(); all[i].Close() })
	}
	for i := range all {
		<-all[i].Server.ReadyNotify()
		all[i].front = listen(t, all[i].address())
	}
	for i := range all {
		if all[i].isLeader() {
			return append(append([]member{}, all[i:]...), all[:i]...)
		}
	}
	return all
}

func connect(t *testing.T, fronts ...*proxy.Proxy) *etcd.Backend {
	t.Helper()
	var config etcd.BackendConfig
	for _, front := range fronts {
		config.Client.Endpoints = append(config.Client.Endpoints, urlOf(front))
	}
	backend, err := etcd.Connect(t.Context(), config)
	must(t, err)
	t.Cleanup(backend.Close)
	awaitWorking(t, backend, len(fronts))
	return backend
}

func awaitWorking(t *testing.T, backend *etcd.Backend, want int) {
	t.Helper()
	eventually.Holds(t, fmt.Sprint(want, " addresses work"), func() bool {
		_, working := backend.Members().Count()
		return working == want
	})
}

// ofRequest is the context of an API request.
func ofRequest(t *testing.T) context.Context {
	return request.WithRequestInfo(t.Context(), &request.RequestInfo{})
}
