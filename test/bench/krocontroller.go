package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

const (
	// kroUser has the workspace in which kro's controller runs, as it would in a cluster.
	kroUser testbed.User = "kro"
	// kroBinary is in bin/, beside a folder with its CRDs.
	kroBinary = "kro-controller"
)

var (
	kroBlueprints = schema.GroupVersionResource{Group: "kro.run", Version: "v1alpha1", Resource: blueprint.Resource}

	// kroFlags lift what would hold kro back: by default it has one worker, limits the rate of requests and of its queue, and may wait
	// three seconds for a compiled blueprint. It logs as its chart has it.
	kroFlags = []string{
		"--dynamic-controller-concurrent-reconciles=16", "--client-qps=-1",
		"--dynamic-controller-rate-limiter-rate-limit=100000", "--dynamic-controller-rate-limiter-burst-limit=100000",
		"--zap-log-level=info", "--rgd-progress-requeue-delay=100ms", "--health-probe-bind-address=0",
	}
)

// kroProgram is the path of kro's controller.
func kroProgram() (string, error) {
	checkout, err := process.Checkout()
	if err != nil {
		return "", err
	}
	program := filepath.Join(checkout, "bin", kroBinary)
	if _, err := os.Stat(program); err != nil {
		return "", fmt.Errorf("%w: make kro-binary puts it there", err)
	}
	return program, nil
}

// startKro returns when kro's controller serves the blueprint of layers. The caller ends it.
func (b *bench) startKro(ctx context.Context, program string) (*kroController, error) {
	if err := b.bed.AddUser(ctx, kroUser); err != nil {
		return nil, err
	}
	kubectl := b.bed.Kubectl(kroUser)
	if _, err := kubectl.Run(ctx, "create", "-f", program+".crds/"); err != nil {
		return nil, err
	}
	if _, err := kubectl.Run(ctx, "wait", "--for=condition=Established", "crd", "--all", "--timeout=2m"); err != nil {
		return nil, err
	}
	if err := b.bed.Apply(ctx, kroUser, strings.Replace(layersBlueprint, blueprint.Group, kroBlueprints.Group, 1)); err != nil {
		return nil, err
	}
	controller := &kroController{bench: b, spec: process.Spec{
		Name: kroBinary, Path: program, Env: []string{"KUBECONFIG=" + b.bed.Kubeconfig(kroUser)},
		LogFile: filepath.Join(filepath.Dir(b.bed.Krop.LogFile()), kroBinary+".log"),
	}}
	if err := controller.start(); err != nil {
		return nil, err
	}
	if err := b.awaitCondition(ctx, kroUser, kroBlueprints, layers.Resource, "Ready"); err != nil {
		controller.Kill()
		return nil, fmt.Errorf("%w; then %w", err, controller.Failure())
	}
	return controller, nil
}

// kroController is the present run of kro's controller.
type kroController struct {
	*process.Process
	bench *bench
	spec  process.Spec
	// address has its metrics.
	address string
}

func (k *kroController) start() error {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	k.address = free.Addr().String()
	if err := free.Close(); err != nil {
		return err
	}
	k.spec.Args = append([]string{"--metrics-bind-address=" + k.address}, kroFlags...)
	started, err := process.Start(k.spec)
	if err == nil {
		k.Process = started
	}
	return err
}

// startAndReconcile counts only kro's first reconciliation of each instance, and not those that the first events of children add.
func (k *kroController) startAndReconcile(ctx context.Context, instances int) (time.Duration, error) {
	k.Kill()
	began := time.Now()
	if err := k.start(); err != nil {
		return 0, err
	}
	return timeUntil(ctx, began, patience, func(ctx context.Context) (bool, error) {
		families, err := k.bench.metrics(ctx, "http://"+k.address)
		if errors.Is(err, syscall.ECONNREFUSED) && k.Running() {
			return false, nil
		}
		return min(sum(families["instance_reconcile_total"]), sum(families["instance_graph_resolution_success_total"])) >= instances, err
	})
}
