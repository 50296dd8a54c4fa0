package trial

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/client/offerings"
)

// consumer is a workspace that orders one instance from the provider of a site.
type consumer struct {
	*workspace
	from *site
	// api and namespace are those of the instance.
	api       blueprint
	namespace string
	// instanceName differs between the consumers of an order, so that a list says whose instances it has.
	instanceName string
	// recordName is that of the child in the provider's workspace. It is known once the instance is ready.
	recordName string
}

func newConsumer(w *workspace, from *site) *consumer {
	return &consumer{workspace: w, from: from, api: trials, namespace: metav1.NamespaceDefault, instanceName: w.name}
}

// ordering is the same workspace with another instance. The suffix keeps the names of its children apart.
func (c *consumer) ordering(api blueprint, suffix string) *consumer {
	other := newConsumer(c.workspace, c.from)
	other.api = api
	other.instanceName += "-" + suffix
	return other
}

func (c *consumer) instancesOf(b blueprint) resource {
	return c.from.server.kropsResource(c.path, "/apis/"+c.from.group+"/v1/namespaces/"+c.namespace+"/"+b.plural)
}

func (c *consumer) instances() resource { return c.instancesOf(c.api) }

func (c *consumer) instance() resource { return c.instances().named(c.instanceName) }

// note is the child in the consumer's workspace.
func (c *consumer) note() resource {
	return c.from.server.resource(c.path, configMapsIn(c.namespace)).named(c.instanceName + "." + c.from.group)
}

// record is the child in the provider's workspace.
func (c *consumer) record() resource {
	return c.from.server.resource(c.from.provider.path, configMapsIn(metav1.NamespaceDefault)).named(c.recordName)
}

// bind does what krop bind does. Failures are pending, since the export reaches another shard only through kcp's cache.
func (c *consumer) bind(ctx context.Context, b blueprint, options offerings.Options) error {
	export := c.from.exportOf(b)
	options.BindingName, options.SkipNeeds = export, true
	client, err := offerings.New(c.from.configFor(c.workspace), options)
	if err != nil {
		return err
	}
	plan, err := client.Plan(ctx, offerings.Name{Path: c.from.provider.path, Name: export})
	if err != nil {
		return err
	}
	return pending(client.Apply(ctx, plan, nil))
}

func (c *consumer) checkBound(ctx context.Context, b blueprint) error {
	name := c.from.exportOf(b)
	return checkReady(ctx, c.from.server.resource(c.path, bindingsPath).named(name), "the APIBinding "+name)
}

// checkServed waits, since kcp calls a binding ready before it knows where its kinds are served.
func (c *consumer) checkServed(ctx context.Context, b blueprint) error {
	return pending(discard(c.instancesOf(b).open(ctx)))
}

func (c *consumer) manifest(text string) string {
	return fmt.Sprintf("apiVersion: %s/v1\nkind: %s\nmetadata: {name: %q}\nspec: {text: %q}", c.from.group, c.api.kind, c.instanceName, text)
}

// checkAccepts makes a dry run, which fails until kcp shows krop what the binding has accepted.
func (c *consumer) checkAccepts(ctx context.Context) error {
	return c.instances().dryRun().Create(ctx, c.manifest(orderedText))
}

func (c *consumer) create(ctx context.Context, text string) error {
	return c.instances().Create(ctx, c.manifest(text))
}

// checkComposed wants the instance to be ready, and both children to have the text.
func (c *consumer) checkComposed(ctx context.Context, text string) error {
	found, err := get[instance](ctx, c.instance())
	if err != nil {
		return err
	}
	if err := found.Status.Conditions.checkReady("the instance"); err != nil {
		return err
	}
	c.recordName = found.Status.Record
	if err := checkText(ctx, c.note(), "consumer", text); err != nil {
		return err
	}
	return checkText(ctx, c.record(), "provider", text)
}

// deleteInstance is pending until the instance and its children are gone.
func (c *consumer) deleteInstance(ctx context.Context) error {
	if err := c.instance().Delete(ctx, nil); err != nil {
		return err
	}
	if err := c.instance().checkGone(ctx, "the instance"); err != nil {
		return err
	}
	return c.checkChildrenGone(ctx)
}

func (c *consumer) checkChildrenGone(ctx context.Context) error {
	if err := c.note().checkGone(ctx, "the child in the consumer's workspace"); err != nil {
		return err
	}
	return c.record().checkGone(ctx, "the child in the provider's workspace")
}

func checkText(ctx context.Context, child resource, owner, want string) error {
	found, err := get[corev1.ConfigMap](ctx, child)
	if err != nil {
		return err
	}
	if got := found.Data["text"]; got != want {
		return pending(fmt.Errorf("the child in the %s's workspace has the text %q instead of %q", owner, got, want))
	}
	return nil
}
