package apiserver

import (
	"regexp"
	"slices"
	"strings"
)

// clientGoAgent is the default User-Agent of client-go, and so of kubectl. Its groups are the program and an optional component.
var clientGoAgent = regexp.MustCompile(`^([^/]+)/\S+ \(\w+/\w+\) kubernetes/[^/\s]+(?:/(.*))?$`)

// otherFollowers are the other User-Agents that tests show to follow a redirect: that of the Kubernetes client for JavaScript.
var otherFollowers = regexp.MustCompile(`^node-fetch(/|$)`)

// sameOriginAgent is krop's agent, which sends its token to no other server. Earlier ones, named krop-agent, follow no redirect.
const sameOriginAgent = "krop-agent/same-origin"

// kcpPrograms use client-go too. They would follow with kcp's own credentials, to an address that is meant for users.
var kcpPrograms = []string{"kcp", "kcp-front-proxy", "virtual-workspaces", "cache-server"}

// followsRedirects says whether a client's watches may be redirected. It grants nothing: clients choose their User-Agent.
//
// Shards and front-proxies pass on the client's, and a shard fills in its own if there is none. An export's virtual workspace makes a
// new request, as the component apiexport-virtual-workspace. Components also identify a kcp whose program has another name.
func followsRedirects(userAgent string, isSameOrigin bool) bool {
	match := clientGoAgent.FindStringSubmatch(userAgent)
	if match == nil {
		return otherFollowers.MatchString(userAgent) || isSameOrigin && userAgent == sameOriginAgent
	}
	program, component := match[1], match[2]
	return !slices.Contains(kcpPrograms, program) && !strings.HasPrefix(component, "kcp-") && !strings.Contains(component, "virtual-workspace")
}
