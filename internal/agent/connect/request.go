package connect

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// Request is one call of krop connect, whose flags describe the fields. What is nil or empty stays as it was.
type Request struct {
	Name      string
	Add, Drop Scope
	// Revoke are dropped APIs on which the agent needs no rights any more.
	Revoke                 []string
	AllAPIs, Adopt, Roles  *bool
	AgentNamespace, Server *string
	Duration               *time.Duration
	AllNamespaces, Rotate  bool
}

// Scope is what bindings cover.
type Scope struct {
	APIs []string `json:"apis,omitempty"`
	// Namespaces get a Binding each. A connection without any has a ClusterBinding.
	Namespaces []string              `json:"namespaces,omitempty"`
	Related    []api.RelatedResource `json:"send,omitempty"`
}

// names are as --drop takes them.
func (s Scope) names() (names []string) {
	for _, name := range s.APIs {
		names = append(names, "api/"+name)
	}
	for _, name := range s.Namespaces {
		names = append(names, "namespace/"+name)
	}
	for _, related := range s.Related {
		names = append(names, strings.TrimSuffix(related.Resource, "s")+"/"+related.Name)
	}
	return names
}

// applyTo returns the options after this call. bound are the APIs that the workspace serves now. One that is missing there stays
// connected, since krop may be down.
func (r Request) applyTo(before Options, bound []string) (Options, error) {
	if err := r.check(before); err != nil {
		return Options{}, err
	}
	o := r.withSettings(before)
	o.AllAPIs = ptr.Deref(r.AllAPIs, o.AllAPIs && len(r.Drop.APIs) == 0) // or the next call would add them again
	if r.addsAllTo(before) {
		o.APIs = union(o.APIs, bound)
	}
	o.APIs = without(union(o.APIs, r.Add.APIs), r.Drop.APIs)
	o.Dropped = without(union(o.Dropped, r.Drop.APIs), union(o.APIs, r.Revoke))
	o.Readable = without(union(o.Readable, bound), o.granted())
	o.Related = without(slices.Concat(o.Related, without(r.Add.Related, o.Related)), r.Drop.Related)
	o.Namespaces = without(union(o.Namespaces, r.Add.Namespaces), r.Drop.Namespaces)
	if r.AllNamespaces || len(o.Namespaces) > 0 {
		o.AssumedSince = ""
	}
	if r.AllNamespaces {
		o.Namespaces = nil
	} else if len(o.Namespaces) == 0 && len(before.Namespaces) > 0 {
		return Options{}, errors.New("--drop would leave no namespace: add another with --namespaces, or drop the APIs")
	}
	return o, o.validate()
}

// addsAllTo says whether this call adds all APIs that the workspace has bound.
func (r Request) addsAllTo(before Options) bool {
	return ptr.Deref(r.AllAPIs, before.AllAPIs && len(r.Add.APIs) == 0 && len(r.Drop.APIs) == 0)
}

func (r Request) withSettings(o Options) Options {
	o.Adopt, o.Roles = ptr.Deref(r.Adopt, o.Adopt), ptr.Deref(r.Roles, o.Roles)
	o.AgentNamespace, o.Server = ptr.Deref(r.AgentNamespace, o.AgentNamespace), ptr.Deref(r.Server, o.Server)
	o.Duration.Duration = ptr.Deref(r.Duration, o.Duration.Duration)
	return o
}

// check rejects contradictions, and names that may be typing errors.
func (r Request) check(before Options) error {
	var errs []error
	if r.AllNamespaces && len(r.Add.Namespaces) > 0 {
		errs = append(errs, errors.New("pass either --namespaces or --all-namespaces"))
	}
	if ptr.Deref(r.AllAPIs, false) && len(r.Drop.APIs) > 0 {
		errs = append(errs, errors.New("pass either --all-apis or --drop with an API"))
	}
	for _, name := range r.Drop.names() {
		if slices.Contains(r.Add.names(), name) {
			errs = append(errs, fmt.Errorf("%s is both added and dropped", name))
		} else if !slices.Contains(before.names(), name) {
			errs = append(errs, fmt.Errorf("--drop: %s has no %s. If it is dropped already, leave the flag out", r.Name, name))
		}
	}
	for _, name := range without(r.Revoke, without(before.Dropped, r.Add.APIs)) {
		errs = append(errs, fmt.Errorf("--revoke: %s is no dropped API of %s. First drop it, and delete its CustomResourceDefinition in the cluster", name, r.Name))
	}
	return errors.Join(errs...)
}

// union is sorted.
func union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

func without[T comparable](all, unwanted []T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return slices.Contains(unwanted, one) })
}
