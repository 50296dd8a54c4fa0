package main

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
)

// allocate gives each subnet the first free range with its length of prefix. Existing subnets keep theirs, so that a new one moves no
// other.
func allocate(network netip.Prefix, lengths map[string]int, existing map[string]netip.Prefix) (map[string]netip.Prefix, error) {
	subnets := map[string]netip.Prefix{}
	for name, subnet := range existing {
		if subnet.Bits() == lengths[name] && network.Contains(subnet.Addr()) {
			subnets[name] = subnet
		}
	}
	for _, name := range slices.Sorted(maps.Keys(lengths)) { // in order: the same request must get the same answer
		if _, kept := subnets[name]; kept {
			continue
		}
		subnet, found := firstFree(network, lengths[name], slices.Collect(maps.Values(subnets)))
		if !found {
			return nil, fmt.Errorf("%s has no room for the subnet %q with /%d", network, name, lengths[name])
		}
		subnets[name] = subnet
	}
	return subnets, nil
}

func firstFree(within netip.Prefix, length int, taken []netip.Prefix) (netip.Prefix, bool) {
	first := within.Masked().Addr()
	if length < within.Bits() || length > first.BitLen() {
		return netip.Prefix{}, false
	}
	if !slices.ContainsFunc(taken, within.Overlaps) {
		return netip.PrefixFrom(first, length), true
	}
	if slices.ContainsFunc(taken, func(other netip.Prefix) bool { return other.Bits() <= within.Bits() && other.Contains(first) }) {
		return netip.Prefix{}, false
	}
	if free, found := firstFree(netip.PrefixFrom(first, within.Bits()+1), length, taken); found || length == within.Bits() {
		return free, found
	}
	upper := first.AsSlice()
	upper[within.Bits()/8] |= 0x80 >> (within.Bits() % 8)
	middle, _ := netip.AddrFromSlice(upper)
	return firstFree(netip.PrefixFrom(middle, within.Bits()+1), length, taken)
}
