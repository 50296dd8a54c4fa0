package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/proxy"
)

const vaultsBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: vaults}
spec:
  schema: {group: agent.example.org, apiVersion: v1, kind: Vault, spec: {text: string}}
  resources:
  - id: secret
    holdsData: true
    template: {apiVersion: v1, kind: Secret, metadata: {name: "${schema.metadata.name}", labels: {vault: "yes"}}, stringData: {text: "${schema.spec.text}"}}
`

// agentShare is the part of the time that rounds with the agent get, in addition.
const agentShare = 5

// agentRun is a test bed with a cluster whose users write instances while its agent suffers.
type agentRun struct {
	*run
	cluster *testbed.Cluster
	// between is the agent's way to kcp.
	between            *proxy.Proxy
	inCluster, inSpace dynamic.Interface
	users              []*vaultUser
}

// agentChaos has servers of its own: the checks of the other rounds know all instances of theirs.
func agentChaos(ctx context.Context, o options) (findings []string, err error) {
	r := &agentRun{run: &run{options: o, began: time.Now()}}
	if r.bed, err = testbed.Start(ctx, testbed.Options{WithoutHost: true}); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.bed.Stop()) }()
	if r.between, err = proxy.Listen("127.0.0.1:0", r.bed.KCP.Address()); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.between.Close()) }()
	err = r.prepareCluster(ctx)
	for round := 0; err == nil && len(r.findings) == 0 && (round < r.rounds || time.Since(r.began) < r.time/agentShare); round++ {
		err = r.agentRound(ctx, r.seed+uint64(round))
	}
	if err != nil || len(r.findings) > 0 {
		r.bed.Keep()
		r.say("logs are in %s", r.bed.Dir())
	}
	return r.findings, err
}

func (r *agentRun) prepareCluster(ctx context.Context) (err error) {
	if err := r.bed.Apply(ctx, testbed.Provider, vaultsBlueprint); err != nil {
		return err
	}
	if err := r.bed.Bind(ctx, testbed.Consumer, vaults.Resource, vaults.GroupResource().String()); err != nil {
		return err
	}
	if r.cluster, err = r.bed.StartCluster(ctx, "cluster"); err != nil {
		return err
	}
	for user, client := range map[testbed.User]*dynamic.Interface{r.cluster.Admin: &r.inCluster, testbed.Consumer: &r.inSpace} {
		config, err := r.bed.Config(user)
		if err != nil {
			return err
		}
		config.WarningHandler = rest.NoWarnings{} // each write during a fault has one
		if *client, err = dynamic.NewForConfig(config); err != nil {
			return err
		}
	}
	for number := range vaultUsers {
		r.users = append(r.users, newVaultUser(r, number))
	}
	if err := errors.Join(r.cluster.StartAgent(ctx, 0), r.cluster.StartAgent(ctx, 1), r.connect(ctx)); err != nil {
		return err
	}
	_, err = r.cluster.Kubectl().Run(ctx, "wait", "--for=condition=Ready", "clusterbinding/chaos", "--timeout=2m")
	return err
}

func (r *agentRun) connect(ctx context.Context, flags ...string) error {
	address := fmt.Sprintf("--workspace-url=https://localhost:%d/clusters/%s", r.between.Port(), testbed.Consumer.Workspace())
	return r.cluster.Connect(ctx, testbed.Consumer, append([]string{"chaos", address}, flags...)...)
}

// agentFault lasts as long as hold does.
type agentFault struct {
	name string
	do   func(ctx context.Context, hold func()) error
}

func (r *agentRun) agentFaults() []agentFault {
	during := func(begin, end func()) func(context.Context, func()) error {
		return func(_ context.Context, hold func()) error { begin(); hold(); end(); return nil }
	}
	return []agentFault{
		{"kill the leading agent", r.killLeader},
		{"kill the leading agent", r.killLeader},
		{"cut the agent's connection", during(r.between.Disconnect, r.between.Reconnect)},
		{"hang the agent's connection", during(r.between.Pause, r.between.Resume)},
		{"rotate the agent's credentials", func(ctx context.Context, _ func()) error { return r.connect(ctx, "--rotate") }},
		{"kill krop behind the agent", func(ctx context.Context, hold func()) error { r.bed.Krop.Kill(); hold(); return r.bed.Krop.Start(ctx) }},
	}
}

func (r *agentRun) killLeader(ctx context.Context, hold func()) error {
	leader := r.cluster.Agents[0]
	if leads, err := r.cluster.Agents[1].Metric(ctx, "krop_agent_leader"); err == nil && leads == 1 {
		leader = r.cluster.Agents[1]
	}
	leader.Kill()
	hold()
	return leader.Start(ctx)
}

// longestAgentFault is more than the agent takes to notice an outage, and than a Lease lasts.
const longestAgentFault = 20 * time.Second

// agentRound has each fault once, in an order and for times that follow from the seed. Most are short.
func (r *agentRun) agentRound(ctx context.Context, seed uint64) error {
	r.say("round of the agent with seed %d", seed)
	writing, stop := context.WithCancel(ctx)
	var users sync.WaitGroup
	for number, user := range r.users {
		users.Go(func() { user.write(ctx, writing.Done(), rand.New(rand.NewPCG(seed, uint64(number+1)))) })
	}
	random, faults := rand.New(rand.NewPCG(seed, 0)), r.agentFaults()
	var err error
	for _, next := range random.Perm(len(faults)) {
		share := random.Float64()
		lasts, quiet := time.Duration(share*share*float64(longestAgentFault)), time.Duration(1+random.IntN(4))*time.Second
		if fault := faults[next]; err == nil && !r.skips(fault.name) {
			waitFor(ctx, quiet)
			r.say("%s, for %s", fault.name, lasts.Round(time.Second/10))
			err = fault.do(ctx, func() { waitFor(ctx, lasts) })
		}
	}
	stop()
	users.Wait()
	if err == nil {
		r.report(r.settleAgent(ctx))
	}
	if err == nil && len(r.findings) == 0 && !r.skips(clusterRestore) {
		r.report(r.restoreCluster(ctx))
	}
	return errors.Join(err, ctx.Err())
}

func waitFor(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
}
