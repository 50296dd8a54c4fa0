package ui

import (
	"context"
	"errors"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/client/offerings"
	"go.opendefense.cloud/krop/internal/client/servedkinds"
)

// catalog is what the user can bind and order.
type catalog struct {
	Providers []provider `json:"providers"`
	// Kinds are bound. The user may not be allowed to list their exports.
	Kinds    []servedkinds.Kind `json:"kinds"`
	Problems []string           `json:"problems,omitempty"`
}

// provider is what one workspace offers.
type provider struct {
	Workspace string               `json:"workspace"`
	Offerings []offerings.Offering `json:"offerings,omitempty"`
	Problem   string               `json:"problem,omitempty"`
}

// catalog lists the workspaces that the user has named, and those of existing bindings.
func (s *Server) catalog(r *http.Request) (*catalog, error) {
	client, err := offerings.New(s.rest, offerings.Options{})
	if err != nil {
		return nil, err
	}
	out := &catalog{Providers: []provider{}}
	if out.Kinds, err = s.kinds.Preferred(); err != nil {
		return nil, err
	}
	bound, err := client.Workspaces(r.Context())
	if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) { // a connected cluster has no bindings
		out.Problems = append(out.Problems, err.Error())
	}
	mayListBindings := !apierrors.IsForbidden(err)
	named := slices.Concat(r.URL.Query()["workspace"], s.catalogs)
	all := slices.Concat(named, bound)
	for i, workspace := range all {
		if slices.Contains(all[:i], workspace) {
			continue
		}
		found, err := client.List(r.Context(), workspace)
		if !mayListBindings {
			markServed(found, out.Kinds)
		}
		switch isNamed := i < len(named); {
		case err != nil && (isNamed || !apierrors.IsForbidden(err)):
			out.Providers = append(out.Providers, provider{Workspace: workspace, Problem: err.Error()})
		case isNamed || len(found) > 0:
			out.Providers = append(out.Providers, provider{Workspace: workspace, Offerings: found})
		}
	}
	return out, nil
}

// markServed takes an offering as bound if the workspace has its kind.
func markServed(offered []offerings.Offering, kinds []servedkinds.Kind) {
	for i, offering := range offered {
		offered[i].Bound = slices.ContainsFunc(kinds, func(kind servedkinds.Kind) bool {
			return kind.Group == offering.Group && kind.Resource == offering.Resource
		})
	}
}

// bindingPlan is what binding an offering would grant.
type bindingPlan struct {
	*offerings.Plan
	Digest string `json:"digest"`
	// Added has the result of Step.Added for each export.
	Added map[string][]string `json:"added"`
}

// bindRequest is the user's answer to a bindingPlan.
type bindRequest struct {
	Name   string `json:"name"`
	Digest string `json:"digest"`
}

// planBinding includes the claims of other providers. The page has the user confirm each of them.
func (s *Server) planBinding(ctx context.Context, offering string) (*offerings.Client, *offerings.Plan, error) {
	name, err := offerings.ParseName(offering)
	if err != nil {
		return nil, nil, err
	}
	client, err := offerings.New(s.rest, offerings.Options{Timeout: offerings.DefaultTimeout, Confirm: func(offerings.Step) bool { return true }})
	if err != nil {
		return nil, nil, err
	}
	plan, err := client.Plan(ctx, name)
	return client, plan, err
}

func (s *Server) claims(r *http.Request) (*bindingPlan, error) {
	_, plan, err := s.planBinding(r.Context(), r.URL.Query().Get("name"))
	if err != nil {
		return nil, err
	}
	out := &bindingPlan{Plan: plan, Digest: plan.Digest(), Added: map[string][]string{}}
	for _, step := range plan.Steps {
		out.Added[step.Export] = step.Added()
	}
	return out, nil
}

// bind accepts only the claims that the user has seen. It returns the warnings that are new.
func (s *Server) bind(ctx context.Context, given bindRequest) ([]string, error) {
	client, plan, err := s.planBinding(ctx, given.Name)
	if err != nil {
		return nil, err
	}
	if plan.Digest() != given.Digest {
		return nil, errors.New("nothing was bound, because the claims have changed: review them again")
	}
	seen := len(plan.Warnings)
	// Closing the page must not leave a binding half changed.
	if err := client.Apply(context.WithoutCancel(ctx), plan, nil); err != nil {
		return nil, err
	}
	return append([]string{}, plan.Warnings[seen:]...), nil
}
