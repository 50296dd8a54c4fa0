package node

import (
	"context"
	"fmt"
	"net"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

const (
	stores     = "stores.example.org"
	storesPath = "/apis/example.org/v1/namespaces/default/stores"
)

// storeClient sends a consumer's requests from the test's own process. A kubectl for each would leave no processor time to the servers.
// It retries what client-go retries.
type storeClient struct{ *rest.RESTClient }

func (s site) storeClient(consumer shell) storeClient {
	credential := func(file string) []byte { return []byte(consumer.run("cat /users/consumer/" + file)) }
	address := net.JoinHostPort(s.host.get("service/kcp-front-proxy -n "+s.namespace, "{.spec.clusterIP}"), "443")
	server := consumer.run("kubectl config view -o 'jsonpath={.clusters[0].cluster.server}'")
	config := dynamic.ConfigFor(&rest.Config{
		Host: edited(s.t, server, s.frontProxy(), address), QPS: -1,
		Dial: (&net.Dialer{}).DialContext, // keeps client-go from sharing a connection among clients
		TLSClientConfig: rest.TLSClientConfig{
			ServerName: s.frontProxy(), CAData: credential("ca.crt"), CertData: credential("tls.crt"), KeyData: credential("tls.key"),
		},
	})
	client, err := rest.UnversionedRESTClientFor(config)
	must(s.t, err)
	return storeClient{client}
}

func (c storeClient) create(ctx context.Context, name, env string) error {
	const manifest = `{"apiVersion":"example.org/v1","kind":"Store","metadata":{"name":%q},"spec":{"edit":0,"env":[%s]}}`
	body := fmt.Appendf(nil, manifest, name, env)
	return c.Post().AbsPath(storesPath).SetHeader("Content-Type", "application/json").Body(body).Do(ctx).Error()
}

// edit makes a new version of the same size.
func (c storeClient) edit(ctx context.Context, name string, digit int) error {
	return c.Patch(types.MergePatchType).AbsPath(storesPath, name).Body(fmt.Appendf(nil, `{"spec":{"edit":%d}}`, digit)).Do(ctx).Error()
}

func (c storeClient) delete(ctx context.Context, name string) error {
	return c.Delete().AbsPath(storesPath, name).Do(ctx).Error()
}

func (c storeClient) list() *rest.Request { return c.Get().AbsPath(storesPath) }

// listForms are the ways in which an API server encodes a list. A request can be sent only once.
func (c storeClient) listForms() map[string]*rest.Request {
	const as = "application/json;g=meta.k8s.io;v=v1;as="
	return map[string]*rest.Request{
		"JSON":               c.list(),
		"cached JSON":        c.list().Param("resourceVersion", "0"),
		"paged JSON":         c.list().Param("limit", "500"),
		"selected JSON":      c.list().Param("labelSelector", "!absent"),
		"indented JSON":      c.list().Param("pretty", "true"),
		"JSON for curl":      c.list().SetHeader("User-Agent", "curl/8"),
		"YAML":               c.list().SetHeader("Accept", "application/yaml"),
		"metadata":           c.list().SetHeader("Accept", as+"PartialObjectMetadataList"),
		"table":              c.list().SetHeader("Accept", as+"Table"),
		"table with objects": c.list().SetHeader("Accept", as+"Table").Param("includeObject", "Object"),
	}
}
