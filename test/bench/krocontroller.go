package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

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

	// kroFlags lift what would hold kro back: by default it has one worker, and limits the rate of requests and of its queue. It
	// logs as its chart has it, and opens no port.
	kroFlags = []string{
		"--dynamic-controller-concurrent-reconciles=16", "--client-qps=-1",
		"--dynamic-controller-rate-limiter-rate-limit=100000", "--dynamic-controller-rate-limiter-burst-limit=100000",
		"--zap-log-level=info", "--metrics-bind-address=0", "--health-probe-bind-address=0",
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
func (b *bench) startKro(ctx context.Context, program string) (*process.Process, error) {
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
	controller, err := process.Start(process.Spec{
		Name: kroBinary, Path: program, Args: kroFlags, Env: []string{"KUBECONFIG=" + b.bed.Kubeconfig(kroUser)},
		LogFile: filepath.Join(filepath.Dir(b.bed.Krop.LogFile()), kroBinary+".log"),
	})
	if err != nil {
		return nil, err
	}
	if err := b.awaitCondition(ctx, kroUser, kroBlueprints, layers.Resource, "Ready"); err != nil {
		controller.Kill()
		return nil, fmt.Errorf("%w; then %w", err, controller.Failure())
	}
	return controller, nil
}
