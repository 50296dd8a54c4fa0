package testbed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"go.opendefense.cloud/krop/test/testbed/pki"
	"go.opendefense.cloud/krop/test/testbed/process"
)

const (
	// AgentNamespace is where a Cluster has its agent.
	AgentNamespace = "krop-agent"
	// AgentReplicas is the length of Cluster.Agents.
	AgentReplicas = 2

	agentChart = "charts/krop-agent"
)

// Cluster is an ordinary cluster of a consumer: a kube-apiserver with the controllers for owners, namespaces and roles. It has the kinds,
// the rights and the webhook of the chart krop-agent. Bed.Stop ends it.
type Cluster struct {
	// Admin may do everything there, with Bed.Kubectl and Bed.Config.
	Admin User
	// AgentKubeconfig is the file for the agent's ServiceAccount.
	AgentKubeconfig string
	// Agents are the replicas of krop agent. None runs at first. The webhook leads to the first.
	Agents []*Agent

	bed *Bed
	// servers are in the order of their start.
	servers  []*Server
	etcdPort int
}

// Agent is one replica of krop agent.
type Agent struct {
	*Server
	// WebhookAddress is where it serves the webhook. Probes and metrics are at Address.
	WebhookAddress string
}

// StartCluster starts a cluster, or continues with the data that the folder has of it. Calls must not overlap.
func (b *Bed) StartCluster(ctx context.Context, admin User) (*Cluster, error) {
	first, err := b.findFree(2 + 2*AgentReplicas)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Admin: admin, AgentKubeconfig: b.layout.config(string(admin) + "-agent.kubeconfig"), bed: b}
	for i := range AgentReplicas {
		c.Agents = append(c.Agents, c.describeAgent(i, first+2+2*i))
	}
	if err := c.startServers(ctx, first, first+1); err != nil {
		return nil, err
	}
	return c, c.InstallChart(ctx)
}

func (c *Cluster) startServers(ctx context.Context, port, etcdPort int) error {
	b, name := c.bed, string(c.Admin)
	admin := pki.Identity{Name: "cluster-admin", Groups: []string{mastersGroup}}
	agent := pki.Identity{Name: "system:serviceaccount:" + AgentNamespace + ":krop-agent"}
	err := errors.Join(
		b.writeKubeconfig(b.Kubeconfig(c.Admin), localhost(port), pki.HostClient, admin),
		b.writeKubeconfig(c.AgentKubeconfig, localhost(port), pki.HostClient, agent),
		b.startEtcdOf(ctx, name, name+"-etcd", etcdPort))
	if err != nil {
		return err
	}
	args, err := b.apiServerArgs(port, etcdPort)
	if err != nil {
		return err
	}
	server, err := b.newServer(name+"-apiserver", hostBinary, port, append(args, "--disable-admission-plugins=ServiceAccount"))
	if err != nil {
		return err
	}
	server.stateless = true // etcd has the data
	if err := b.startServer(ctx, server); err != nil {
		return err
	}
	controllers := &Server{stateless: true, ready: server.ready, spec: process.Spec{
		Name: name + "-controllers", Path: b.options.binary(controllerManagerBinary), Dir: b.Dir(), LogFile: b.layout.log(name + "-controllers"),
		Args: []string{
			"--kubeconfig=" + b.Kubeconfig(c.Admin), "--secure-port=0", "--leader-elect=false",
			"--controllers=garbage-collector-controller,namespace-controller,clusterrole-aggregation-controller",
		},
	}}
	c.servers, c.etcdPort = []*Server{server, controllers}, etcdPort
	return b.startServer(ctx, controllers)
}

// InstallChart applies what the agent needs of its chart. These templates use none of Helm's functions.
func (c *Cluster) InstallChart(ctx context.Context) error {
	chart := filepath.Join(c.bed.options.Checkout, agentChart)
	var manifests strings.Builder
	manifests.WriteString("apiVersion: v1\nkind: Namespace\nmetadata: {name: " + AgentNamespace + "}\n")
	for _, name := range []string{"rights.yaml", "webhook.yaml", "policies.yaml"} {
		parsed, err := template.ParseFiles(filepath.Join(chart, "templates", name))
		if err != nil {
			return err
		}
		manifests.WriteString("---\n")
		if err := parsed.Execute(&manifests, map[string]map[string]string{"Release": {"Namespace": AgentNamespace}, "Values": {}}); err != nil {
			return err
		}
	}
	// No pod runs here, so the webhook has the address of a process.
	service := fmt.Sprintf("service: {name: krop-agent, namespace: %q}", AgentNamespace)
	local := strings.ReplaceAll(manifests.String(), service, "url: https://"+c.Agents[0].WebhookAddress)
	_, err := c.Kubectl().Apply(ctx, local, "--server-side", "--force-conflicts", "-f", filepath.Join(chart, "crds"))
	return err
}

func (c *Cluster) describeAgent(number, port int) *Agent {
	name := fmt.Sprintf("%s-agent-%d", c.Admin, number)
	agent := &Agent{WebhookAddress: loopback(port + 1)}
	agent.Server = &Server{
		address: loopback(port),
		ready:   func(ctx context.Context) error { _, err := agent.get(ctx, "/readyz"); return err },
		spec: process.Spec{
			Name: name, Path: c.bed.options.binary(kropBinary), Dir: c.bed.Dir(), LogFile: c.bed.layout.log(name),
			Env: collectorOf(kropBinary),
			Args: []string{
				"agent", "--kubeconfig=" + c.AgentKubeconfig, "--replica=" + name,
				"--probe-address=" + loopback(port), "--webhook-address=" + agent.WebhookAddress,
			},
		},
	}
	return agent
}

// StartAgent starts a replica, which Bed.Stop ends. Later starts are those of its Server.
func (c *Cluster) StartAgent(ctx context.Context, number int) error {
	return c.bed.startServer(ctx, c.Agents[number].Server)
}

// Kubectl is the kubectl of the cluster's administrator.
func (c *Cluster) Kubectl() Kubectl { return c.bed.Kubectl(c.Admin) }

// Connect runs krop connect in a consumer's workspace, and applies its output in the cluster.
func (c *Cluster) Connect(ctx context.Context, consumer User, args ...string) error {
	printed, err := c.bed.Kubectl(consumer).Run(ctx, append([]string{"krop", "connect"}, args...)...)
	if err == nil {
		_, err = c.Kubectl().Apply(ctx, printed.Stdout)
	}
	return err
}

// Metric is the sum of all series of a counter or a gauge.
func (a *Agent) Metric(ctx context.Context, name string) (sum float64, _ error) {
	page, err := a.get(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(page))
	if err != nil {
		return 0, err
	}
	for _, series := range families[name].GetMetric() {
		sum += series.GetCounter().GetValue() + series.GetGauge().GetValue()
	}
	return sum, nil
}

func (a *Agent) get(ctx context.Context, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+a.address+path, nil)
	if err != nil {
		return "", err
	}
	request.Close = true // the next request may go to another process
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s: %s", path, response.Status, body)
	}
	return string(body), err
}
