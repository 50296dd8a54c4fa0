package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// receiptsOperation writes one receipt per run, which outlasts the history. Its retries outlast each fault of the function.
const receiptsOperation = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: receipts}
spec:
  watch: {apiVersion: v1, kind: ConfigMap, namespace: default, selector: {matchLabels: {order: "true"}}}
  backoffLimit: 20
  parallelism: 32
  writes: [{apiVersion: v1, kind: Secret, namespace: default}]
  steps:
  - name: confirm
    function: templating
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          {{- $order := (index .requiredResources "ops.crossplane.io/watched-resource" "items" 0).resource }}
          apiVersion: v1
          kind: Secret
          metadata:
            annotations: { {{ setResourceNameAnnotation "receipt" }}, order: {{ $order.metadata.name }} }
`

// orderPause gives each fault of the function some triggers.
const orderPause = 2 * time.Second

// orders are the triggers of receiptsOperation: each is a new object, so that no two can count as one change.
type orders struct {
	provider *client
	placed   []string
}

func newOrders(ctx context.Context, bed *testbed.Bed) (*orders, error) {
	if err := bed.Apply(ctx, testbed.Provider, receiptsOperation); err != nil {
		return nil, err
	}
	if _, err := bed.Kubectl(testbed.Provider).Run(ctx, "wait", "--for=condition=Ready", "operation/receipts", "--timeout=2m"); err != nil {
		return nil, err
	}
	provider, err := newClient(bed, testbed.Provider)
	return &orders{provider: provider}, err
}

// place lets its last request finish when writing ends, so that its result is known.
func (o *orders) place(ctx, writing context.Context) error {
	for sleep(writing, orderPause) {
		order := &unstructured.Unstructured{}
		order.SetAPIVersion("v1")
		order.SetKind("ConfigMap")
		order.SetName(fmt.Sprintf("order-%03d", len(o.placed)))
		order.SetLabels(map[string]string{"order": "true"})
		if err := o.provider.send(ctx, http.MethodPost, pagesPath, jsonType, order).err; err != nil {
			return fmt.Errorf("create %s: %w", order.GetName(), err)
		}
		o.placed = append(o.placed, order.GetName())
	}
	return nil
}

// confirmed says what is wrong unless each order has had one run.
func (o *orders) confirmed(ctx context.Context) error {
	receipts, err := o.provider.list(ctx, coversPath+"?labelSelector="+v1alpha1.LabelOperation)
	if err != nil {
		return err
	}
	found := make([]string, 0, len(receipts))
	for _, receipt := range receipts {
		found = append(found, receipt.GetAnnotations()["order"])
	}
	if slices.Sort(found); !slices.Equal(found, slices.Sorted(slices.Values(o.placed))) {
		return fmt.Errorf("the operation has run for %q, and its triggers were %q", found, o.placed)
	}
	return nil
}
