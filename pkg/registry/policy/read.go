package policy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	v1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	admissionclient "k8s.io/client-go/kubernetes/typed/admissionregistration/v1"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const (
	// readTimeout leaves time for a write that waits for the first read. resolveTimeout is the part of it that DNS may take.
	readTimeout    = 10 * time.Second
	resolveTimeout = 3 * time.Second
	// maxListBytes bounds the memory for the rules of one kind, and maxRules the programs and calls of one write.
	maxListBytes = 4 << 20
	maxRules     = 256
)

var errTooLarge = fmt.Errorf("this workspace has more than %d admission policies and webhooks, or more than %d MiB of one kind: delete some", maxRules, maxListBytes>>20)

// reading is one read of a workspace's rules.
type reading struct {
	client rest.Interface
	rules  *rules
	// versions are the resourceVersions of the lists, by resource.
	versions map[string]string
	// previous stands in for lookups that fail now.
	previous rules
}

func readRules(ctx context.Context, config Config, cluster logicalcluster.Name, previous rules) (*reading, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	user, err := config.Planes.Config(ctx, v1alpha1.TargetProvider, v1alpha1.ExportKey{Cluster: cluster}, "")
	if err != nil {
		return nil, err
	}
	r, err := listRules(ctx, user)
	if err != nil || r.rules.count() == 0 {
		return r, err
	}
	r.previous = previous
	if r.rules.namesUsers, err = config.NamesUsers(ctx, cluster); err != nil {
		return nil, err
	}
	r.findParams(ctx)
	r.checkAddresses(ctx, config.Allowed.For(cluster))
	return r, nil
}

func listRules(ctx context.Context, workspace *rest.Config) (*reading, error) {
	client, err := admissionclient.NewForConfig(workspace)
	if err != nil {
		return nil, err
	}
	r := &reading{client: client.RESTClient(), rules: &rules{}, versions: map[string]string{}}
	return r, r.listAll(ctx)
}

func (r *reading) listAll(ctx context.Context) error {
	for _, kind := range []struct {
		resource   string
		into       any
		isOptional bool // a feature gate of kcp can switch it off
	}{
		{"validatingadmissionpolicies", &r.rules.validatingPolicies, false},
		{"validatingadmissionpolicybindings", &r.rules.validatingBindings, false},
		{"mutatingadmissionpolicies", &r.rules.mutatingPolicies, true},
		{"mutatingadmissionpolicybindings", &r.rules.mutatingBindings, true},
		{"validatingwebhookconfigurations", &r.rules.validatingWebhooks, false},
		{"mutatingwebhookconfigurations", &r.rules.mutatingWebhooks, false},
	} {
		list := struct {
			Metadata metav1.ListMeta `json:"metadata"`
			Items    any             `json:"items"`
		}{Items: kind.into}
		if err := decode(ctx, r.get().Resource(kind.resource), &list); err == nil {
			r.versions[kind.resource] = list.Metadata.ResourceVersion
		} else if !kind.isOptional || !apierrors.IsNotFound(err) {
			return err
		}
	}
	if r.rules.count() > maxRules {
		return errTooLarge
	}
	return nil
}

func (r *reading) get() *rest.Request {
	return r.client.Get().SetHeader("Accept", runtime.ContentTypeJSON).MaxRetries(0)
}

func decode[T any](ctx context.Context, request *rest.Request, into *T) error {
	body, err := request.Stream(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	text, err := io.ReadAll(io.LimitReader(body, maxListBytes+1))
	if err != nil {
		return err
	}
	if len(text) > maxListBytes {
		return errTooLarge
	}
	return json.Unmarshal(text, into)
}

func (r *reading) findParams(ctx context.Context) {
	r.rules.params = map[v1.ParamKind]paramResource{}
	for _, kind := range r.rules.paramKinds() {
		found := r.findParam(ctx, kind)
		if known, isKnown := r.previous.params[kind]; found.isTransient && isKnown && (found.scope == nil || known.scope != nil) {
			found = known
		}
		r.rules.params[kind] = found
	}
}

// checkAddresses checks all at once, so that a name that doesn't resolve takes no time from the others.
func (r *reading) checkAddresses(ctx context.Context, guard dialer.Dialer) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	hooks := r.rules.webhooks()
	errs := make([]error, len(hooks))
	var checks sync.WaitGroup
	for i, hook := range hooks {
		checks.Go(func() { errs[i] = guard.Check(ctx, addressOf(hook.GetClientConfig())) })
	}
	checks.Wait()
	r.rules.addresses = map[string]addressState{}
	for i, err := range errs {
		address := addressOf(hooks[i].GetClientConfig())
		r.rules.addresses[address] = r.previous.addresses[address].after(err)
	}
}

// addressState is what the allow list says about an address. It is not certain until the name was resolved, if that is needed.
type addressState struct{ isRefused, isCertain bool }

// after takes the result of a check. A name that stops resolving keeps its state: older blueprints would skip its webhook.
func (s addressState) after(check error) addressState {
	isRefused := errors.Is(check, dialer.ErrNotAllowed)
	switch {
	case !errors.Is(check, dialer.ErrUnreachable):
		return addressState{isRefused: isRefused, isCertain: true}
	case s.isCertain:
		return s
	default:
		return addressState{isRefused: isRefused || s.isRefused}
	}
}

// awaitChange returns nil when a rule has changed or another read is due, which it asks at an interval. It fails if a watch does.
func (r *reading) awaitChange(ctx context.Context, interval time.Duration, isDue func() bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, len(r.versions))
	for resource, version := range r.versions {
		go func() {
			ended <- informer.AwaitEvent(r.get().Resource(resource).Param("watch", "true").Param("resourceVersion", version).Watch(ctx))
		}()
	}
	for {
		select {
		case err := <-ended:
			return err
		case <-time.After(interval):
			if isDue() {
				return nil
			}
		}
	}
}
