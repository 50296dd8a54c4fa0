package testbed

import (
	"context"
	"fmt"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

// exampleIssuer is that of examples/certificate/host.yaml. It is only ready once cert-manager has issued its certificate.
const exampleIssuer = "example-ca"

var clusterIssuers = schema.GroupVersionResource{Group: "cert-manager.io", Version: "v1", Resource: "clusterissuers"}

// startOperators installs and starts those of hack/operators, and returns when certificates can be issued.
func (b *Bed) startOperators(ctx context.Context) error {
	if !b.options.Operators {
		return b.startManagedResources(ctx)
	}
	b.say("installing cert-manager, a Crossplane provider, and CloudNativePG's CRDs: the test bed plays that operator, and no PostgreSQL runs")
	if err := b.installOperators(ctx); err != nil {
		return err
	}
	config, err := b.Config(Host)
	if err != nil {
		return err
	}
	host, err := dynamic.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("client of the host: %w", err)
	}
	return b.startHostClient(ctx, b.operatorsProcess(), func(ctx context.Context) error {
		issuer, err := host.Resource(clusterIssuers).Get(ctx, exampleIssuer, metav1.GetOptions{})
		if err != nil {
			return err
		}
		return ConditionIs(issuer, "Ready", "True")
	})
}

func (b *Bed) installOperators(ctx context.Context) error {
	crds := b.options.binary(operatorCRDs) + "/" // a link, which kubectl only follows with the slash
	forHost := func(example string) string {
		return filepath.Join(b.options.Checkout, "examples", example, "host.yaml")
	}
	if err := b.installKinds(ctx, crds); err != nil {
		return err
	}
	_, err := b.Kubectl(Host).Run(ctx, "apply", "-f", forHost("certificate"), "-f", forHost("postgres"))
	return err
}
