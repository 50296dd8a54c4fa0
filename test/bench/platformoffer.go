package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	platformCRD = "test/bench/platformcrd.yaml"
	// platformAdditions are what the provider adds to the import: a host name that consumers choose, and the setup of examples/regions.
	platformAdditions = `
hosts:
  namespaces: Isolated
  namespaceObjects:
  - {apiVersion: v1, kind: ResourceQuota, metadata: {name: tenant}, spec: {hard: {pods: "50"}}}
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: tenant}, spec: {podSelector: {}}}
resources:
- id: route
  target: host
  template:
    apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata: {name: "${schema.metadata.name}"}
    spec:
      rules: [{host: "${schema.metadata.name}.example.org"}]
`
)

var apps = bares.GroupVersion().WithResource("apps")

// offerApps imports the CRD as a provider would, and publishes it with the additions.
func (b *bench) offerApps(ctx context.Context) error {
	folder, host := filepath.Join(b.bed.Dir(), "imported"), b.bed.Kubectl(testbed.Host)
	_, err := b.bed.Kubectl(testbed.Provider).Run(ctx, "krop", "import", "-f", platformCRD, "--output-dir", folder,
		"--api", apps.GroupVersion().String()+"/App", "--fields", "text", "--status", "endpoint")
	if err != nil {
		return err
	}
	if _, err := host.Run(ctx, "apply", "-f", platformCRD, "-f", filepath.Join(folder, "host-role.yaml")); err != nil {
		return err
	}
	if _, err := host.Run(ctx, "wait", "--for=condition=Established", "-f", platformCRD); err != nil {
		return err
	}
	var imported v1alpha1.ResourceGraphDefinition
	var additions v1alpha1.ResourceGraphDefinitionSpec
	text, err := os.ReadFile(filepath.Join(folder, "blueprint.yaml"))
	if err := errors.Join(err, yaml.Unmarshal(text, &imported), yaml.Unmarshal([]byte(platformAdditions), &additions)); err != nil {
		return err
	}
	imported.Name, imported.Spec.Hosts, imported.Spec.Resources = apps.Resource, additions.Hosts, append(imported.Spec.Resources, additions.Resources...)
	if text, err = json.Marshal(imported); err != nil {
		return err
	}
	return b.offer(ctx, testbed.Provider, string(text), apps)
}
