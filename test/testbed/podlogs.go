package testbed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
)

const (
	kwokLogs = "kwok-logs.yaml"

	simulatedLog = "This node is simulated, so no container runs.\nOn a real host, the container's output appears here.\n"
	previousLog  = "This simulated container has ended.\n"
)

// writePodLogs writes the logs that kwok serves, and its configuration for them.
func (b *Bed) writePodLogs() error {
	logs := map[string]string{"": simulatedLog} // kwok's default is the entry without containers
	maps.Copy(logs, b.options.ContainerLogs)
	previous := b.layout.config("previous-container.log")
	err := writeContainerLog(previous, previousLog)
	config := "apiVersion: kwok.x-k8s.io/v1alpha1\nkind: ClusterLogs\nmetadata: {name: all}\nspec:\n  logs:\n"
	for container, text := range logs {
		file := b.containerLog(container)
		err = errors.Join(err, writeContainerLog(file, text))
		config += fmt.Sprintf("  - {containers: [%s], logsFile: %q, previousLogsFile: %q}\n", container, file, previous)
	}
	return errors.Join(err, os.WriteFile(b.layout.config(kwokLogs), []byte(config+b.sessionsConfig()), 0o600))
}

func (b *Bed) containerLog(container string) string {
	return b.layout.config("container-" + container + ".log")
}

func writeContainerLog(file, text string) error {
	return os.WriteFile(file, asContainerLog(text), 0o600)
}

// asContainerLog uses the format of container runtimes.
func asContainerLog(text string) (log []byte) {
	for line := range strings.Lines(text) {
		log = fmt.Appendf(log, "%s stdout F %s", time.Now().UTC().Format(time.RFC3339Nano), line)
	}
	return log
}

// addressNodes makes kwok the kubelet of all nodes. They have no address but the loopback one, so the kube-apiserver dials no other.
// kwok leaves addresses alone if both types are there.
func (b *Bed) addressNodes(ctx context.Context, host *rest.Config) error {
	client, err := coreclient.NewForConfig(host)
	if err != nil {
		return fmt.Errorf("client of the host: %w", err)
	}
	nodes, err := client.Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list the host's nodes: %w", err)
	}
	patch := fmt.Appendf(nil, `{"status": {"daemonEndpoints": {"kubeletEndpoint": {"Port": %d}},
		"addresses": [{"type": "InternalIP", "address": "127.0.0.1"}, {"type": "Hostname", "address": "127.0.0.1"}]}}`, b.ports.kubelet)
	for _, node := range nodes.Items {
		if _, err := client.Nodes().Patch(ctx, node.Name, types.MergePatchType, patch, metav1.PatchOptions{}, "status"); err != nil {
			return fmt.Errorf("set the address of %s: %w", node.Name, err)
		}
	}
	return nil
}
