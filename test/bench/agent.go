package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// agentMemory is the anonymous memory that the agent may have.
	agentMemory = 100 << 20
	// agentPoll is how often its memory is read while it works.
	agentPoll = 500 * time.Millisecond
	// agentPatience is when an agent is taken for stuck.
	agentPatience = 30 * time.Minute
)

// connected is a test bed with a cluster that consumes through the consumer's workspace.
type connected struct {
	*bench
	agent   *testbed.Agent
	cluster dynamic.Interface
	// mostMemory is the most anonymous memory that the agent was seen to have.
	mostMemory int64
}

// agents has servers of its own, so that the cluster's don't slow the other measures.
func agents(ctx context.Context, much size) (results []result, err error) {
	ended := withServers(ctx, much, func(b *bench) {
		var c *connected
		if c, err = b.connectCluster(ctx); err != nil {
			return
		}
		for _, measure := range []func(context.Context, size) ([]result, error){c.applyToReady, c.manyInstances} {
			more, failed := measure(ctx, much)
			results, err = append(results, more...), errors.Join(err, failed)
		}
	})
	return results, errors.Join(err, ended)
}

func (b *bench) connectCluster(ctx context.Context) (*connected, error) {
	cluster, err := b.bed.StartCluster(ctx, "cluster")
	if err != nil {
		return nil, err
	}
	if err := cluster.StartAgent(ctx, 0); err != nil {
		return nil, err
	}
	if err := cluster.Connect(ctx, testbed.Consumer, "bench", fives.GroupResource().String(), bares.GroupResource().String()); err != nil {
		return nil, err
	}
	if _, err := cluster.Kubectl().Run(ctx, "wait", "--for=condition=Ready", "clusterbinding/bench", "--timeout=2m"); err != nil {
		return nil, err
	}
	config, err := b.bed.Config(cluster.Admin)
	if err != nil {
		return nil, err
	}
	client, err := dynamic.NewForConfig(config)
	return &connected{bench: b, agent: cluster.Agents[0], cluster: client}, err
}

// applyToReady compares an instance with five ConfigMaps in the cluster, which includes the webhook and the copies, to one in the workspace.
func (c *connected) applyToReady(ctx context.Context, much size) ([]result, error) {
	in := func(client dynamic.Interface, where string) operation {
		return operation{what: "in the " + where, do: func(i int) error {
			return applyAndWait(ctx, client.Resource(fives).Namespace(namespace), instance("Five", fmt.Sprintf("%s-%d", where, i)))
		}}
	}
	samples, err := c.repeat(much.operations, in(c.cluster, "cluster"), in(c.consumer, "workspace"))
	if err != nil {
		return nil, err
	}
	report("From apply to Ready, with five children", samples...)
	return []result{samples[0].against(samples[1], "agent", 2.5, p50)}, nil
}

// applyAndWait needs no watch if the answer is ready, as in a workspace.
func applyAndWait(ctx context.Context, in dynamic.ResourceInterface, object *unstructured.Unstructured) error {
	applied, err := in.Apply(ctx, object.GetName(), object, metav1.ApplyOptions{FieldManager: "bench"})
	if err != nil || testbed.ConditionIs(applied, "Ready", "True") == nil {
		return err
	}
	changes, err := in.Watch(ctx, metav1.ListOptions{
		FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, applied.GetName()).String(), ResourceVersion: applied.GetResourceVersion(), TimeoutSeconds: new(int64(60)),
	})
	if err != nil {
		return err
	}
	defer changes.Stop()
	for event := range changes.ResultChan() {
		if changed, is := event.Object.(*unstructured.Unstructured); is && testbed.ConditionIs(changed, "Ready", "True") == nil {
			return nil
		}
	}
	return fmt.Errorf("%s has not become ready", applied.GetName())
}

// manyInstances measures the agent while it gets its instances, while nothing happens, and after a crash. It then passes over all of
// them, as its backstop does.
func (c *connected) manyInstances(ctx context.Context, much size) ([]result, error) {
	known, err := c.agent.Metric(ctx, "krop_agent_instances")
	if err != nil {
		return nil, err
	}
	filled := make(chan error, 1)
	go func() {
		_, err := together(int(known), much.idle, stockClients, func(i int) error {
			return applyAndWait(ctx, c.cluster.Resource(bares).Namespace(namespace), instance("Bare", fmt.Sprintf("many-%d", i)))
		})
		filled <- err
	}()
	if err := errors.Join(c.watchMemory(ctx, func() bool { return len(filled) > 0 }), <-filled); err != nil {
		return nil, err
	}
	writes, err := c.idleWrites(ctx, much)
	return []result{
		newResult("agent-memory", 1, fmt.Sprintf("%.0f MiB", float64(c.mostMemory)/(1<<20)), atMost("100 MiB"), float64(c.mostMemory)/agentMemory),
		newResult("agent-writes", 0, fmt.Sprintf("%.0f", writes), atMost("0"), writes),
	}, err
}

func (c *connected) idleWrites(ctx context.Context, much size) (float64, error) {
	const writes = "krop_agent_writes_total"
	before, err := c.agent.Metric(ctx, writes)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if err := c.watchMemory(ctx, func() bool { return time.Since(began) > much.rest }); err != nil {
		return 0, err
	}
	after, err := c.agent.Metric(ctx, writes)
	if err != nil {
		return 0, err
	}
	c.agent.Kill()
	began = time.Now()
	if err := c.agent.Start(ctx); err != nil {
		return 0, err
	}
	err = c.watchMemory(ctx, func() bool {
		passed, err := c.agent.Metric(ctx, "krop_agent_instances")
		return err == nil && int(passed) >= much.idle
	})
	fmt.Printf("\nA new agent has passed over %d instances after %s.\n", much.idle, time.Since(began).Round(time.Second))
	again, failed := c.agent.Metric(ctx, writes)
	return after - before + again, errors.Join(err, failed)
}

func (c *connected) watchMemory(ctx context.Context, isDone func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, agentPatience)
	defer cancel()
	for done := false; !done; {
		done = isDone()
		used, err := c.agent.Usage()
		if err := errors.Join(err, pause(ctx, agentPoll)); err != nil {
			return err
		}
		c.mostMemory = max(c.mostMemory, used.Anonymous)
	}
	return nil
}
