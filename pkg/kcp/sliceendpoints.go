package kcp

import (
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ShardSegment follows an export's address, with a shard's name, if kcp has several shards. So krop knows which one asks.
const ShardSegment = "shards"

// endpoint is an address in an endpoint slice.
type endpoint struct {
	URL    string          `json:"url"`
	Shards *endpointShards `json:"shards,omitempty"`
}

func (e endpoint) isOf(export v1alpha1.ExportKey) bool {
	return strings.Contains(e.URL+"/", ServiceURL("", export)+"/")
}

// endpointShards are those that an address is for. The most specific one wins.
type endpointShards struct {
	MatchAll bool                  `json:"matchAll,omitempty"`
	Selector *metav1.LabelSelector `json:"selector,omitempty"`
}

func forAllShards(address string) endpoint { return endpoint{address, &endpointShards{MatchAll: true}} }

func forShard(shard Shard, address string) endpoint {
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"name": shard.Name}}
	return endpoint{askedBy(shard, address), &endpointShards{Selector: selector}}
}

// knownShards is empty if the shards can't be listed.
func (c *Client) knownShards(ctx context.Context) []Shard {
	shards, err := c.Shards(ctx)
	if err != nil || len(shards) == 1 && shards[0].Name == "" {
		return nil
	}
	return shards
}

// endpoints are those of an export, whose address begins with --external-url.
func (v version) endpoints(address string, shards []Shard) (endpoints []endpoint) {
	switch {
	case v.selectsShards:
		endpoints = append(endpoints, forAllShards(address)) // a new shard works before krop has seen it
	case len(shards) == 0, len(shards) == 1 && strings.HasPrefix(address, shards[0].VirtualWorkspaceURL):
		endpoints = append(endpoints, endpoint{URL: address})
	case len(shards) == 1:
		endpoints = append(endpoints, endpoint{URL: addressOn(shards[0], address)})
	default:
		for _, shard := range unambiguous(address, shards) {
			endpoints = append(endpoints, endpoint{URL: askedBy(shard, addressOn(shard, address))})
		}
	}
	if v.selectsShards && len(shards) > 1 {
		for _, shard := range shards {
			endpoints = append(endpoints, forShard(shard, address))
		}
	}
	return endpoints
}

func askedBy(shard Shard, address string) string {
	return address + "/" + ShardSegment + "/" + shard.Name
}

// addressOn is the address for a shard of kcp v0.32, which only takes one that begins with that of its own virtual workspaces.
func addressOn(shard Shard, address string) string {
	if strings.HasPrefix(address, shard.VirtualWorkspaceURL+"/") {
		return address
	}
	return shard.VirtualWorkspaceURL + address[strings.LastIndex(address, ServicePrefix+"/"):]
}

// unambiguous leaves out shards with which one would find two addresses, as https://kcp-1 does beside https://kcp-10. It would use
// neither. The shard of --external-url is always kept.
func unambiguous(address string, shards []Shard) (kept []Shard) {
	first := slices.DeleteFunc(slices.Clone(shards), func(shard Shard) bool { return addressOn(shard, address) != address })
	for _, shard := range append(first, shards...) {
		if shard.VirtualWorkspaceURL != "" && !slices.ContainsFunc(kept, func(other Shard) bool {
			return strings.HasPrefix(shard.VirtualWorkspaceURL, other.VirtualWorkspaceURL) || strings.HasPrefix(other.VirtualWorkspaceURL, shard.VirtualWorkspaceURL)
		}) {
			kept = append(kept, shard)
		}
	}
	return kept
}
