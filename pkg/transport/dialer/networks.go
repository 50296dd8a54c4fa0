package dialer

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
)

var (
	everywhere = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	// notPublic is what * leaves out beside the restricted networks: private ones, multicast and broadcast.
	notPublic = []netip.Prefix{
		netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"), netip.MustParsePrefix("fc00::/7"),
		shared, netip.MustParsePrefix("224.0.0.0/4"), netip.MustParsePrefix("255.255.255.255/32"), netip.MustParsePrefix("ff00::/8"),
	}
)

// Network is an entry of an allow list in the terms of a firewall.
type Network struct {
	Prefix netip.Prefix
	// Except are smaller networks within Prefix.
	Except []netip.Prefix
	// Port is 0 for all.
	Port uint16
}

// ParseNetworks is like Parse, but takes no host names.
func ParseNetworks(texts []string) (AllowList, error) {
	list, err := Parse(texts)
	for i, e := range list.entries {
		if (candidates{e}).haveName() {
			return AllowList{}, fmt.Errorf("%q: expected an IP address, a network or *, since a NetworkPolicy knows no names", texts[i])
		}
	}
	return list, err
}

// Networks returns the IP addresses that a workspace's dialer would connect to, whatever their names are.
func (l AllowList) Networks(workspace logicalcluster.Name) (networks []Network) {
	for _, e := range l.entries {
		switch {
		case e.workspace != "" && e.workspace != workspace:
		case e.name == "":
			networks = append(networks, networkOf(e.network.Masked(), restricted, e.port))
		case e.name == "*":
			for _, all := range everywhere {
				networks = append(networks, networkOf(all, slices.Concat(notPublic, restricted), e.port))
			}
		}
	}
	return networks
}

func networkOf(prefix netip.Prefix, excluded []netip.Prefix, port uint16) Network {
	network := Network{Prefix: prefix, Port: port}
	for _, part := range excluded {
		if part.Bits() > prefix.Bits() && prefix.Overlaps(part) {
			network.Except = append(network.Except, part)
		}
	}
	return network
}
