package testbed

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

// PortCount is how many consecutive ports a test bed takes.
const PortCount = 9

const (
	// freeFrom and freeTo bound where free ports are looked for: above those that services are known by, and
	// below those that Linux gives to outgoing connections, which could take one before a server does.
	freeFrom, freeTo = 20000, 32000
	// preparedFrom begins the ranges of ports for prepared folders, which end at freeFrom.
	preparedFrom = 19000
	// freeAttempts is enough to find a gap on a machine with a thousand listeners there.
	freeAttempts = 100
)

// ports are those of the servers. What users talk to comes first.
type ports struct {
	kcp, kcpEtcd, kcpEtcdPeer int
	host, hostEtcd            int
	krop                      int
	// in production, kcp is the front-proxy, and these are behind it
	shard, virtualWorkspaces, router int
	// kubelet is any free port, since each start tells it to the nodes
	kubelet int
}

// newPorts are PortCount ports from the first.
func newPorts(first int) ports {
	return ports{
		kcp: first, kcpEtcd: first + 1, kcpEtcdPeer: first + 2,
		host: first + 3, hostEtcd: first + 4,
		krop:  first + 5,
		shard: first + 6, virtualWorkspaces: first + 7, router: first + 8,
	}
}

// findPorts checks the ports that are asked for, or finds free ones.
func (b *Bed) findPorts(first int) (err error) {
	count := PortCount
	if b.options.Topology == Sharded {
		count += ShardPortCount
	}
	switch {
	case b.options.startsPrepared():
		first, err = b.findPreparedPorts()
	case first == 0:
		first, err = b.findFree(count)
	default:
		err = allFree(first, count)
	}
	b.ports = newPorts(first)
	// Ports that were asked for are not reserved, and the playground takes some more after them.
	for err == nil && b.options.Workloads && (b.ports.kubelet == 0 || b.ports.kubelet >= first && b.ports.kubelet < first+2*count) {
		b.ports.kubelet, err = b.findFree(1)
	}
	return err
}

// findFree is the first of some consecutive free ports. No other test bed gets them before this one stops.
func (b *Bed) findFree(count int) (int, error) {
	for range freeAttempts {
		first := freeFrom + rand.IntN(freeTo-freeFrom-count)
		if b.reserve(first, count) == nil && allFree(first, count) == nil {
			return first, nil
		}
	}
	return 0, fmt.Errorf("no %d consecutive free ports between %d and %d", count, freeFrom, freeTo)
}

// findPreparedPorts takes the lowest free range, which most likely has a prepared folder. It reserves before it tries the ports: the
// server of another test bed may be about to listen there.
func (b *Bed) findPreparedPorts() (int, error) {
	for first := preparedFrom; first+PortCount <= freeFrom; first += PortCount {
		if b.reserve(first, PortCount) == nil && allFree(first, PortCount) == nil {
			return first, nil
		}
	}
	return 0, fmt.Errorf("no %d consecutive free ports between %d and %d", PortCount, preparedFrom, freeFrom)
}

// reserve takes the UDP ports of these numbers, which no server needs. The servers take the TCP ports up to a minute later, and
// test beds of other packages look for ports meanwhile.
func (b *Bed) reserve(first, count int) error {
	for port := first; port < first+count; port++ {
		taken, err := net.ListenPacket("udp", loopback(port))
		if err != nil {
			return err
		}
		b.reserved = append(b.reserved, taken)
	}
	return nil
}

func allFree(first, count int) error {
	for port := first; port < first+count; port++ {
		listener, err := net.Listen("tcp", loopback(port))
		if err != nil {
			return fmt.Errorf("ports %d to %d must be free: %w", first, first+count-1, err)
		}
		if err := listener.Close(); err != nil {
			return errors.Join(fmt.Errorf("port %d", port), err)
		}
	}
	return nil
}

func loopback(port int) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
}

// localhost is the URL of a server, by the name that its certificate has.
func localhost(port int) string {
	return "https://" + net.JoinHostPort("localhost", strconv.Itoa(port))
}
