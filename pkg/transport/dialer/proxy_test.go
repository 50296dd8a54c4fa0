package dialer

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestAProxyIsOnlyAskedForWhatTheListAllows(t *testing.T) {
	for _, c := range []struct{ entry, host, resolved, want string }{
		{"a.example.org", "a.example.org", "192.0.2.1", "a.example.org"},
		{"*.example.org", "a.example.org", "", "a.example.org"},
		{"*.example.org", "other.test;.example.org", "", ""},
		{"*.example.org", "a.example.org", "127.0.0.1", ""},
		{"*.example.org", "a.example.org", "127.0.0.1 192.0.2.1", "192.0.2.1"},
		{"*", "a.example.org", "2001:db8::1 192.0.2.1", "192.0.2.1"},
		{"*", "a.example.org", "10.0.0.1", ""},
		{"*", "a.example.org", "", ""},
		{"10.0.0.0/8", "a.example.org", "192.0.2.1 10.0.0.1", "10.0.0.1"},
		{"other=a.example.org", "a.example.org", "192.0.2.1", ""},
	} {
		var ips []netip.Addr
		var unresolved error = &net.DNSError{IsNotFound: true}
		for ip := range strings.FieldsSeq(c.resolved) {
			ips, unresolved = append(ips, netip.MustParseAddr(ip)), nil
		}
		if got, err := listOf(t, c.entry).candidates("provider", c.host+":443").proxyTarget(c.host, ips, unresolved); got != c.want || (err == nil) != (got != "") {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestAWrongProxyIsRejectedWithoutItsPassword(t *testing.T) {
	for _, address := range []string{"proxy:3128", "socks5://proxy", "http://proxy/wpad.dat", "http://u:hunter2@proxy", "http://u:hunter2@proxy:x"} {
		if _, err := ParseProxy(address, "", nil); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestNetworksHaveWhatTheDialerAllows(t *testing.T) {
	for _, text := range []string{"*", "0.0.0.0/0", "::/0", "10.0.0.7/8", "169.254.20.10", "other=*", "provider=192.0.2.0/24:443"} {
		list := listOf(t, text)
		for written := range strings.FieldsSeq("192.0.2.1 10.0.0.1 172.20.0.1 100.64.0.1 100.100.100.200 127.0.0.1 169.254.20.10 224.0.0.1 2001:db8::1 fd00::1 fe80::1 ::1 ::2") {
			ip := netip.MustParseAddr(written)
			got := slices.ContainsFunc(list.Networks("provider"), func(n Network) bool {
				return n.Prefix.Contains(ip) && !slices.ContainsFunc(n.Except, func(p netip.Prefix) bool { return p.Contains(ip) })
			})
			if want := list.candidates("provider", "a.example.org:443").allow(ip); got != want {
				t.Errorf("%s has %s: %t", text, ip, got)
			}
		}
	}
	if _, err := ParseNetworks([]string{"*", "example.org"}); err == nil {
		t.Error("a name passes for a network")
	}
}
