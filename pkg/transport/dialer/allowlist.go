package dialer

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/validation"
)

// AllowList has the addresses that tenants may make krop call. The zero value allows none.
type AllowList struct{ entries []entry }

// entry has either a name or a network.
type entry struct {
	workspace logicalcluster.Name // empty for all
	name      string              // "example.org", "*.example.org" or "*"
	network   netip.Prefix
	port      uint16 // 0 for all
}

// restricted networks lead to krop's own machine or to a cloud's metadata service. Only an entry within such a network allows it.
var restricted = []netip.Prefix{
	netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128"),
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("::/96"),
	netip.MustParsePrefix("169.254.0.0/16"), netip.MustParsePrefix("fe80::/10"),
	netip.MustParsePrefix("100.100.100.200/32"), netip.MustParsePrefix("168.63.129.16/32"), netip.MustParsePrefix("fd00:ec2::/32"),
	netip.MustParsePrefix("64:ff9b::/96"), netip.MustParsePrefix("64:ff9b:1::/48"), // NAT64, which leads to any IPv4 address
}

// shared is not private by definition, but many clusters use it for pods.
var shared = netip.MustParsePrefix("100.64.0.0/10")

// Parse reads entries of the form [WORKSPACE=]HOST[:PORT]. HOST is a name, *.suffix, *, an IP address or a network.
func Parse(texts []string) (AllowList, error) {
	var list AllowList
	for _, text := range texts {
		parsed, err := parseEntry(text)
		if err != nil {
			return AllowList{}, fmt.Errorf("%q: %w", text, err)
		}
		list.entries = append(list.entries, parsed)
	}
	return list, nil
}

func parseEntry(text string) (e entry, err error) {
	if workspace, rest, found := strings.Cut(text, "="); found {
		if len(validation.IsDNS1123Label(workspace)) > 0 {
			return e, errors.New("name a workspace by the id of its logical cluster")
		}
		e.workspace, text = logicalcluster.Name(workspace), rest
	}
	if host, port, err := splitAddress(text); err == nil {
		text, e.port = host, port
	}
	if ip, err := netip.ParseAddr(text); err == nil {
		text = netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen()).String()
	}
	if e.network, err = netip.ParsePrefix(text); err == nil {
		return e, nil
	}
	e.name = strings.ToLower(text)
	if e.name != "*" && len(validation.IsDNS1123Subdomain(strings.TrimPrefix(e.name, "*."))) > 0 {
		return e, errors.New("expected a host name, *.suffix, *, an IP address or a network, with an optional :port")
	}
	return e, nil
}

func splitAddress(address string) (host string, port uint16, err error) {
	host, digits, err := net.SplitHostPort(address)
	number, invalid := strconv.ParseUint(digits, 10, 16)
	if err != nil || invalid != nil || number == 0 || host == "" {
		return "", 0, errors.New("expected host:port")
	}
	return strings.TrimSuffix(strings.ToLower(host), "."), uint16(number), nil
}

// candidates are the entries that allow an address if it resolves to a suitable IP address.
type candidates []entry

func (l AllowList) candidates(workspace logicalcluster.Name, address string) (found candidates) {
	host, port, err := splitAddress(address)
	if err != nil {
		return nil
	}
	for _, e := range l.entries {
		if (e.workspace == "" || e.workspace == workspace) && (e.port == 0 || e.port == port) && (e.name == "" || e.names(host)) {
			found = append(found, e)
		}
	}
	return found
}

func (e entry) names(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil { // its zone could end like any name
		return e.name == "*"
	}
	suffix, isPattern := strings.CutPrefix(e.name, "*")
	return host == e.name || isPattern && strings.HasSuffix(host, suffix)
}

func (c candidates) allow(ip netip.Addr) bool {
	return slices.ContainsFunc(c, func(e entry) bool { return e.allows(ip.WithZone("").Unmap()) })
}

func (e entry) allows(ip netip.Addr) bool {
	for _, network := range restricted {
		if network.Contains(ip) {
			return e.network.Contains(ip) && e.network.Bits() >= network.Bits()
		}
	}
	switch e.name {
	case "":
		return e.network.Contains(ip)
	case "*":
		return ip.IsGlobalUnicast() && !ip.IsPrivate() && !shared.Contains(ip)
	default:
		return ip.IsGlobalUnicast()
	}
}
