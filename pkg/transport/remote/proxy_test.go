package remote

import (
	"strings"
	"testing"
)

func TestAProxyIsLeftToTheCaller(t *testing.T) {
	for _, address := range []string{"http://proxy.example.org", "https://anna:s3cret%23@proxy.example.org:8443/"} {
		config, proxy, err := ParseWithProxy(kubeconfig(server+", proxy-url: '"+address+"'", token))
		if err != nil || proxy.String() != address || config.Proxy != nil {
			t.Errorf("%s: got %v, %v", address, proxy, err)
		}
	}
	if _, proxy, err := ParseWithProxy(kubeconfig(server, token)); proxy != nil || err != nil {
		t.Errorf("without a proxy: got %v, %v", proxy, err)
	}
}

func TestAWrongProxyIsRejectedWithoutItsLogin(t *testing.T) {
	for _, address := range []string{
		"proxy:3128", "anna:s3cret@proxy", "socks5://anna:s3cret@proxy", "http://anna:s3cret@", "http://anna:s3cret@proxy:x", "http://anna:s3cret@proxy/path",
		"http://anna:s3cret%@proxy", "http://anna:12#s3cret@proxy", "http://anna:12?s3cret@proxy", "http://anna:12/s3cret@proxy",
	} {
		_, _, err := ParseWithProxy(kubeconfig(server+", proxy-url: '"+address+"'", token))
		if err == nil || !strings.HasPrefix(err.Error(), "cluster.proxy-url") || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v", address, err)
		}
	}
}

func TestAProxyLiftsNoOtherRule(t *testing.T) {
	_, _, err := ParseWithProxy(kubeconfig("server: 'http://host.example.org', proxy-url: 'http://proxy.example.org'", token))
	if err == nil || !strings.Contains(err.Error(), "cluster.server") {
		t.Errorf("got %v", err)
	}
}
