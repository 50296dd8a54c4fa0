package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
)

// The users, each with a workspace. Some of them the test bed has anyway.
var (
	providerUsers = []testbed.User{testbed.Provider, hostOwner}
	consumerUsers = []testbed.User{testbed.Consumer, testbed.Consumer2, "consumer3"}
)

// prepare makes the workspaces, offers gadgets in those of providers, and binds them in those of consumers.
func (r *run) prepare(ctx context.Context) (err error) {
	if r.admin, err = newClient(r.bed, testbed.Admin); err != nil {
		return err
	}
	r.home = &client{http: r.admin.http, url: r.admin.url + ":krop", timeout: requestTimeout}
	if r.onHost, err = newClient(r.bed, testbed.Host); err != nil {
		return err
	}
	for _, user := range providerUsers {
		p := &provider{user: user}
		if p.client, err = r.addUser(ctx, user); err != nil {
			return err
		}
		r.providers = append(r.providers, p)
	}
	for i, user := range consumerUsers {
		c := &consumer{user: user, history: &history{}, ledger: r.ledger, from: r.providers[i%len(r.providers)]}
		if c.client, err = r.addUser(ctx, user); err != nil {
			return err
		}
		r.consumers = append(r.consumers, c)
	}
	all, ctx := errgroup.WithContext(ctx)
	for _, p := range r.providers {
		all.Go(func() error { return r.open(ctx, p) })
	}
	return all.Wait()
}

func (r *run) addUser(ctx context.Context, user testbed.User) (*client, error) {
	if err := r.bed.AddUser(ctx, user); err != nil {
		return nil, err
	}
	return newClient(r.bed, user)
}

// open has a provider offer gadgets, and its consumers bind them.
func (r *run) open(ctx context.Context, p *provider) error {
	if err := r.addProvider(ctx, p); err != nil {
		return err
	}
	if err := r.publish(ctx, p, firstDesign()); err != nil {
		return err
	}
	for _, c := range r.consumers {
		if c.from != p {
			continue
		}
		if err := r.addConsumer(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// addProvider makes a provider's workspace, ready to publish, unless it is there.
func (r *run) addProvider(ctx context.Context, p *provider) error {
	return until(ctx, patience, func(ctx context.Context) error {
		if err := r.addWorkspace(ctx, p.user); err != nil {
			return err
		}
		for _, c := range r.consumers {
			if err := r.bed.AllowBinding(ctx, p.user, c.user); err != nil {
				return err
			}
		}
		if err := r.bed.PrepareProvider(ctx, p.user); err != nil {
			return err
		}
		return r.addHost(ctx, p)
	})
}

// addConsumer makes a consumer's workspace, unless it is there, and binds the gadgets of its provider.
func (r *run) addConsumer(ctx context.Context, c *consumer) error {
	return until(ctx, patience, func(ctx context.Context) error {
		if err := r.addWorkspace(ctx, c.user); err != nil {
			return err
		}
		if err := errors.Join(c.addNamespace(ctx), c.addQuota(ctx), c.addSettings(ctx, unset), c.bindUsages(ctx)); err != nil {
			return err
		}
		return until(ctx, patience, func(ctx context.Context) error { return c.bind(ctx, c.from) })
	})
}

// removeWorkspace deletes a user's workspace with all that is in it. kcp checks whether the content on another shard is gone only after
// a fifth of the workspace's age, up to five minutes. Annotating the Workspace makes it check at once.
func (r *run) removeWorkspace(ctx context.Context, user testbed.User) error {
	path := "/apis/tenancy.kcp.io/v1alpha1/workspaces/" + string(user)
	return until(ctx, patience, func(ctx context.Context) error {
		err := r.admin.delete(ctx, path)
		if err == nil {
			return nil
		}
		touch := annotated("chaos.example.org/asked", time.Now().Format(time.RFC3339))
		return errors.Join(err, r.admin.send(ctx, http.MethodPatch, path, mergePatch, touch).err)
	})
}

// addNamespace says what is wrong unless the namespace is there.
func (c *consumer) addNamespace(ctx context.Context) error {
	return c.add(ctx, namespaces, map[string]any{
		"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": passing},
	})
}

// quota is how many instances there may be in the namespace default.
const quota = 3

func (c *consumer) addQuota(ctx context.Context) error {
	return c.add(ctx, namespaces+"/default/resourcequotas", map[string]any{
		"apiVersion": "v1", "kind": "ResourceQuota", "metadata": map[string]any{"name": resource},
		"spec": map[string]any{"hard": map[string]any{"count/" + export: fmt.Sprint(quota)}},
	})
}

// bindUsages lets the consumer declare what is used.
func (c *consumer) bindUsages(ctx context.Context) error {
	return c.add(ctx, bindingsPath, map[string]any{
		"apiVersion": "apis.kcp.io/v1alpha2", "kind": "APIBinding", "metadata": map[string]any{"name": "usages"},
		"spec": map[string]any{"reference": map[string]any{"export": map[string]any{"path": "root:krop", "name": kcp.UsageExport}}},
	})
}

// add creates an object unless it is there. One that is still being deleted doesn't count.
func (c *consumer) add(ctx context.Context, path string, object map[string]any) error {
	a := c.send(ctx, http.MethodPost, path, jsonType, object)
	if a.code == http.StatusConflict && !strings.Contains(a.err.Error(), "object is being deleted") {
		return nil
	}
	return a.err
}
