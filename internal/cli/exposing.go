package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/transport/channel"
)

// exposing is an instance whose exposed children a command reaches.
type exposing struct {
	*resource.Info
	config *rest.Config
}

func findExposing(kubectl *genericclioptions.ConfigFlags, args []string) (exposing, error) {
	found, single, err := find(kubectl, args)
	if err != nil {
		return exposing{}, err
	}
	if !single || len(found) != 1 {
		return exposing{}, errors.New("name one instance, as TYPE/NAME")
	}
	instance := exposing{Info: found[0]}
	if !graph.IsInstance(instance.Object.(*unstructured.Unstructured)) {
		return exposing{}, fmt.Errorf("%s is not an instance of a blueprint", instance)
	}
	instance.config, err = kubectl.ToRESTConfig()
	return instance, err
}

// String names the instance in messages.
func (e exposing) String() string { return kindAndName(e.Object.(*unstructured.Unstructured)) }

func (e exposing) request(verb *rest.Request, subresource string, query url.Values) *rest.Request {
	request := verb.NamespaceIfScoped(e.Namespace, e.Namespaced()).Resource(e.Mapping.Resource.Resource).Name(e.Name).SubResource(subresource)
	for name, values := range query {
		for _, value := range values {
			request.Param(name, value)
		}
	}
	return request
}

// dial opens a WebSocket to a subresource. header may be nil.
func (e exposing) dial(ctx context.Context, subresource string, query url.Values, header http.Header) (*channel.Conn, error) {
	client, err := rest.HTTPClientFor(e.config)
	if err != nil {
		return nil, err
	}
	conn, err := channel.Dial(ctx, client, e.request(e.Client.Get(), subresource, query).URL(), channel.Protocol, header)
	if err != nil {
		return nil, err
	}
	const miscellaneous = 299 // the only code that API servers use
	for _, text := range conn.Warnings {
		e.config.WarningHandler.HandleWarningHeader(miscellaneous, "", text)
	}
	return conn, nil
}

// post reads the answer as a stream, since client-go logs other answers at a high verbosity, and this may be a ticket.
func post[Answer wire.Ticket | wire.Runs](ctx context.Context, to exposing, subresource string, options wire.AccessOptions) (answer Answer, _ error) {
	body, err := to.request(to.Client.Post(), subresource, options.Query()).Stream(ctx)
	switch {
	case apierrors.IsForbidden(err):
		return answer, fmt.Errorf("you may not do that with %s: you need the right to create %s/%s in its workspace", to, to.Mapping.Resource.Resource, subresource)
	case apierrors.IsNotFound(err):
		return answer, fmt.Errorf("%s is gone, or this server has no subresource %s: only its workspace serves that, and only with a recent krop", to, subresource)
	case err != nil:
		return answer, err
	}
	defer body.Close()
	if err := json.NewDecoder(body).Decode(&answer); err != nil {
		return answer, fmt.Errorf("reading the answer: %w", err)
	}
	return answer, nil
}

// openSession fetches a ticket, and spends it.
func (e exposing) openSession(ctx context.Context, subresource string, options wire.AccessOptions) (*channel.Conn, error) {
	ticket, err := post[wire.Ticket](ctx, e, subresource, options)
	if err != nil {
		return nil, err
	}
	return e.dial(ctx, subresource, options.Query(), http.Header{wire.TicketHeader: {ticket.Ticket}})
}

func startJobs(ctx context.Context, out io.Writer, instance exposing, id string) error {
	runs, err := post[wire.Runs](ctx, instance, wire.RunSubresource, wire.AccessOptions{Resource: id})
	for _, job := range runs.Jobs {
		done := "started"
		if job.IsRepeat {
			done = "will run again"
		}
		fmt.Fprintln(out, plainLine(fmt.Sprintf("job/%s of resource %s %s", job.Name, job.Resource, done)))
	}
	return err
}

// accessRules are in the roles edit and admin of an API, as pods/exec is in those of Kubernetes.
func accessRules(api schema.GroupResource) []rbacv1.PolicyRule {
	below, groups := api.Resource+"/", []string{api.Group}
	return []rbacv1.PolicyRule{
		{APIGroups: groups, Resources: []string{below + wire.ExecSubresource, below + wire.PortForwardSubresource}, Verbs: []string{"get", "create"}},
		{APIGroups: groups, Resources: []string{below + wire.RunSubresource}, Verbs: []string{"create"}},
	}
}
