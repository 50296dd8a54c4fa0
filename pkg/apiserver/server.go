package apiserver

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"k8s.io/apiserver/pkg/endpoints/discovery"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/healthz"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget/seats"
	"go.opendefense.cloud/krop/pkg/transport/certexpiry"
)

// New makes the server and its health checks.
func (c *Config) New(needs Dependencies) (*Server, error) {
	if needs.Seats == nil {
		needs.Seats = seats.New(c.Options.Limits, seats.OneShard)
	}
	served := &exports{
		access:    access{catalog: needs.Catalog, bindings: needs.Bindings, reviewer: needs.Reviewer, providerReviewer: needs.ProviderReviewer, policies: needs.Policies, kcp: needs.Kcp},
		asked:     needs.Asked,
		deletions: needs.Deletions,
		addresses: discovery.DefaultAddresses{DefaultAddress: c.Generic.ExternalAddress},
		version:   versionHandler(c.Generic),
		limits:    c.Options.Limits,
		watches:   newWatchCounts(c.Options.Limits, needs.Seats),
		redirects: redirector{to: c.Options.WatchRedirect, tickets: needs.Tickets, kcp: needs.Kcp},
		tickets:   needs.Tickets,
		documents: map[v1alpha1.ExportKey]*exportDocuments{},
	}
	fairness := newFairness(c.Options.Limits, needs.Catalog.Height, needs.Seats)
	certificates := certexpiry.NewMonitor(c.Options.certificates())
	limited := withAddress(fairness.limit(withCertificates(served, certificates)), needs.Catalog, needs.Addresses)
	limited = withTicketLimits(limited, cmp.Or(c.watchLifetime, minWatch))
	c.Generic.BuildHandlerChainFunc = surfaces{export: withStorage(limited, needs.Storage), forwarder: c.forwarder}.buildHandlerChain
	if needs.Tickets != nil { // also without --watch-redirect, which other replicas may have
		c.Generic.Authentication.Authenticator = ticketAuthenticator{tickets: needs.Tickets, others: c.Generic.Authentication.Authenticator}
	}
	generic, err := c.Generic.Complete(nil).New("krop", genericapiserver.NewEmptyDelegate())
	if err != nil {
		return nil, fmt.Errorf("API server: %w", err)
	}
	ready := append([]healthz.HealthChecker{catalogSynced(needs.Catalog)}, needs.Ready...)
	if err := generic.AddReadyzChecks(ready...); err != nil {
		return nil, fmt.Errorf("readyz: %w", err)
	}
	if err := generic.AddHealthChecks(needs.Live...); err != nil { // livez, healthz and readyz
		return nil, fmt.Errorf("livez: %w", err)
	}
	// Exports are loaded with the catalog. This is no check of /readyz, so that ?exclude=catalog still excludes both.
	healthz.InstallPathHandler(generic.Handler.NonGoRestfulMux, "/readyz/exports", catalogSynced(needs.Catalog))
	return &Server{generic: generic, certificates: certificates}, nil
}

func versionHandler(generic *genericapiserver.Config) http.Handler {
	info := generic.EffectiveVersion.Info()
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		responsewriters.WriteRawJSON(http.StatusOK, info, w)
	})
}

// Server serves exports.
type Server struct {
	generic      *genericapiserver.GenericAPIServer
	certificates *certexpiry.Monitor
}

// Run serves until ctx ends, and returns once the requests in flight are answered.
func (s *Server) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go s.certificates.Run(ctx)
	if err := s.generic.PrepareRun().RunWithContext(ctx); err != nil {
		return fmt.Errorf("serving: %w", err)
	}
	return nil
}
