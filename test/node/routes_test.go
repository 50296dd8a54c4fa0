package node

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

// awaitRoute belongs between an instance's Ready and the first call to a URL that names a Service of the host.
// The Service's Pods must be ready already, as krop has said. Only kube-proxy gets time: it follows them up to a second later,
// and no object tells when it has.
func (b tenants) awaitRoute(address string) {
	b.t.Helper()
	parsed, err := url.Parse(address)
	if err != nil {
		b.t.Fatal("the address is no URL") // The error would quote a password.
	}
	service, domain, _ := strings.Cut(parsed.Hostname(), ".")
	namespace, _, _ := strings.Cut(domain, ".")
	pods := b.readyPodsOf(namespace, service)
	if len(pods) == 0 {
		b.t.Fatalf("the instance is Ready, but no Pod of the Service %s/%s is", namespace, service)
	}
	if !onOwnNode() {
		time.Sleep(5 * time.Second) // The rules of another cluster are out of reach.
		return
	}
	eventually.Succeeds(b.t, func() error {
		rules, err := b.host.try("iptables-save -t nat")
		if routed := routesIn(rules, namespace, service); err == nil && !slices.Equal(routed, pods) {
			return fmt.Errorf("the Service %s/%s leads to %v, and not to %v", namespace, service, routed, pods)
		}
		return err
	})
}

func (b tenants) awaitRouteToCache(cache string) {
	b.t.Helper()
	b.awaitRoute("valkey://" + b.secretValue(cache+"-cache", "host"))
}

func (b tenants) awaitRouteToDatabase(secret string) {
	b.t.Helper()
	b.awaitRoute(b.secretValue(secret, "uri"))
}

func (b tenants) secretValue(secret, key string) string {
	b.t.Helper()
	return b.consumer.run("kubectl get secret", secret, "-o 'go-template={{base64decode .data."+key+"}}'")
}

// readyPodsOf returns sorted IP addresses.
func (b tenants) readyPodsOf(namespace, service string) []string {
	b.t.Helper()
	const labels = `'go-template={{range $key, $value := .spec.selector}}{{$key}}={{$value}},{{end}}'`
	const ready = `'go-template={{range $pod := .items}}{{range .status.conditions}}` +
		`{{if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp)}}{{$pod.status.podIP}} {{end}}{{end}}{{end}}'`
	selector := strings.TrimSuffix(b.host.run("kubectl get service -n", namespace, service, "-o", labels), ",")
	return slices.Sorted(strings.FieldsSeq(b.host.run("kubectl get pods -n", namespace, "-l", selector, "-o", ready)))
}

// routesIn reads the sorted IP addresses behind a Service with one port from kube-proxy's rules.
func routesIn(rules, namespace, service string) []string {
	rule := regexp.MustCompile(`"` + regexp.QuoteMeta(namespace+"/"+service) + `(?::[\w-]+)? -> ([\d.]+):\d+"`)
	var addresses []string
	for _, match := range rule.FindAllStringSubmatch(rules, -1) {
		addresses = append(addresses, match[1])
	}
	slices.Sort(addresses)
	return addresses
}
