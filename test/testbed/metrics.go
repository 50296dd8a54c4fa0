package testbed

import (
	"context"
	"strconv"
	"strings"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed/pki"
)

// KropMetric adds those of krop's samples that begin with a text.
func (b *Bed) KropMetric(ctx context.Context, prefix string) (sum float64, _ error) {
	files, err := b.PKI().Client(pki.Client, pki.Identity{Name: "kcp-shard"})
	if err != nil {
		return 0, err
	}
	client, err := discovery.NewDiscoveryClientForConfig(&rest.Config{Host: b.KropURL(), TLSClientConfig: rest.TLSClientConfig{
		CAFile: b.PKI().CAFile(pki.Serving), CertFile: files.CertFile, KeyFile: files.KeyFile,
	}})
	if err != nil {
		return 0, err
	}
	page, err := client.RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	for line := range strings.Lines(string(page)) {
		if err == nil && strings.HasPrefix(line, prefix) {
			var value float64
			value, err = strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			sum += value
		}
	}
	return sum, err
}
