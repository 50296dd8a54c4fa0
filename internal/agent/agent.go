// Package agent makes an ordinary cluster a consumer of krop's APIs, through a workspace.
//
// Every replica follows the agent's kinds (directory), keeps a client for each Connection (connections), and answers the webhook. The
// leader also runs the controller, which has one syncer for each API. A syncer installs the API's definition, and runs a session:
// watches, a queue and workers that stay the same until something that they depend on changes. Package instance does the work for
// one instance.
package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/record"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// Config is what the agent is run with.
type Config struct {
	// Cluster is the agent's user in its cluster.
	Cluster *rest.Config
	// Namespace has the kubeconfigs of Connections, the Lease and the webhook's certificate.
	Namespace string
	// Replica tells this process from the other replicas.
	Replica string
	// WebhookAddress is where HTTPS is served, and ProbeAddress where plain HTTP is, for probes and metrics.
	WebhookAddress, ProbeAddress string
	// Mapper is instance.Identity if it is nil.
	Mapper instance.Mapper
}

// agent is what all parts share.
type agent struct {
	Config
	local       *client
	typed       kubernetes.Interface
	cluster     instance.Cluster
	directory   *directory
	connections *connections
	converters  converters
	// changed fires when anything changes that a loop of the agent depends on.
	changed  *concurrent.Signal
	election *leaderelection.HealthzAdaptor
}

// Run runs the agent until ctx ends. It fails if the replica loses the leadership, or can't serve.
func Run(ctx context.Context, config Config) error {
	registerMetrics()
	a, err := newAgent(ctx, config)
	if err != nil {
		return err
	}
	events := record.NewBroadcaster(record.WithContext(ctx))
	defer events.Shutdown()
	events.StartRecordingToSink(&coreclient.EventSinkImpl{Interface: a.typed.CoreV1().Events("")})
	a.cluster.Events = events.NewRecorder(scheme.Scheme, corev1.EventSource{Component: api.Name})

	// The caches are filled even if a server fails at once, since reportStop needs them.
	caching, stopCaches := context.WithCancel(ctx)
	defer stopCaches()
	parts, ctx := errgroup.WithContext(ctx)
	parts.Go(func() error { return serve(ctx, &http.Server{Addr: a.ProbeAddress, Handler: a.probes()}) })
	parts.Go(func() error { return serve(ctx, a.webhookServer()) })
	if a.directory.start(caching) {
		parts.Go(func() error { a.connections.run(ctx); return nil })
		parts.Go(func() error { return a.runAsLeader(ctx, newController(a)) })
	}
	return parts.Wait()
}

func newAgent(ctx context.Context, config Config) (*agent, error) {
	if config.Mapper == nil {
		config.Mapper = instance.Identity{}
	}
	local, err := newClient(config.Cluster, instance.InCluster)
	if err != nil {
		return nil, err
	}
	typed, err := kubernetes.NewForConfig(local.config)
	if err != nil {
		return nil, err
	}
	system, err := typed.CoreV1().Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("identifying the cluster: %w", err)
	}
	a := &agent{
		Config: config, local: local, typed: typed, changed: &concurrent.Signal{}, election: leaderelection.NewLeaderHealthzAdaptor(leaseDuration),
		cluster: instance.Cluster{UID: system.UID, Objects: local.objects, Mapper: config.Mapper},
	}
	if a.directory, err = newDirectory(config.Cluster, config.Namespace, a.changed); err != nil {
		return nil, err
	}
	a.connections = &connections{directory: a.directory, changed: a.changed, states: board[connectionState]{changed: a.changed}}
	return a, nil
}

// serve lets requests finish after ctx has ended.
func serve(ctx context.Context, server *http.Server) error {
	server.ReadHeaderTimeout = admissionTimeout
	failed := make(chan error, 1)
	go func() {
		if server.TLSConfig != nil {
			failed <- server.ListenAndServeTLS("", "")
		} else {
			failed <- server.ListenAndServe()
		}
	}()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), admissionTimeout)
	defer cancel()
	if err := server.Shutdown(ending); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return server.Close()
}
