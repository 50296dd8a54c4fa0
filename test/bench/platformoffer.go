package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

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
	for _, command := range [][]string{
		{"apply", "-f", platformCRD},
		{"wait", "--for=condition=Established", "-f", platformCRD},
		{"create", "clusterrole", "engines", "--verb=get,list,watch,create,update,patch,delete", "--resource=" + engines.GroupResource().String()},
		{"create", "clusterrolebinding", "engines", "--clusterrole=engines", "--user=krop"},
	} {
		if _, err := host.Run(ctx, command...); err != nil {
			return err
		}
	}
	text, err := os.ReadFile(filepath.Join(folder, "blueprint.yaml"))
	if err == nil {
		text, err = withAdditions(text)
	}
	if err != nil {
		return err
	}
	return b.offer(ctx, testbed.Provider, string(text), apps)
}

func withAdditions(blueprint []byte) ([]byte, error) {
	var imported, additions unstructured.Unstructured
	if err := errors.Join(yaml.Unmarshal(blueprint, &imported.Object), yaml.Unmarshal([]byte(platformAdditions), &additions.Object)); err != nil {
		return nil, err
	}
	own, _, errOwn := unstructured.NestedSlice(imported.Object, "spec", "resources")
	more, _, errMore := unstructured.NestedSlice(additions.Object, "resources")
	imported.SetName(apps.Resource)
	err := errors.Join(errOwn, errMore, unstructured.SetNestedSlice(imported.Object, append(own, more...), "spec", "resources"),
		unstructured.SetNestedField(imported.Object, additions.Object["hosts"], "spec", "hosts"))
	if err != nil {
		return nil, err
	}
	return json.Marshal(imported.Object)
}
