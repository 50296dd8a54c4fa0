package trial

import (
	"context"
	"net/http"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/client/discovered"
)

// A missing kind is never pending: discovery is asked only once krop answers for a kind, and kcp needs nothing more for it.

// instanceVerbs are those of any custom resource. kcp deletes a namespace's instances only if it finds delete and list.
var instanceVerbs = []string{"create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"}

func (s *server) discoveryOf(w *workspace) (rest.Interface, error) {
	config := &rest.Config{Host: s.address.String() + "/clusters/" + w.path}
	client, err := discovery.NewDiscoveryClientForConfigAndClient(config, &http.Client{Transport: s, Timeout: requestTimeout})
	if err != nil {
		return nil, err
	}
	return client.RESTClient(), nil
}

func (s *site) findKropsKinds(ctx context.Context) error {
	client, err := s.server.discoveryOf(s.provider)
	if err != nil {
		return err
	}
	return undiscovered(s.FindKinds(ctx, client))
}

func (c *consumer) findKind(ctx context.Context, b blueprint) error {
	client, err := c.from.server.discoveryOf(c.workspace)
	if err != nil {
		return err
	}
	group, err := discovered.Read(ctx, client, c.from.group)
	if err == nil {
		_, err = group.Find(b.plural, instanceVerbs...)
	}
	return undiscovered(err)
}

// undiscovered gives an error of discovery its own advice, in whichever step it happens.
func undiscovered(err error) error {
	if err == nil {
		return nil
	}
	return diagnosedError{err, discovered.Repair}
}

func (o *order) discover(ctx context.Context) (success, error) {
	return success{message: "discovery has the new kind, with all verbs"}, o.await(ctx,
		func() error { return o.first.findKind(ctx, trials) },
		func() error { return o.second.findKind(ctx, trials) },
	)
}
