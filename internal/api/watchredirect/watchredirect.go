// Package watchredirect has the words about redirected watches that the server and krop check --setup share.
package watchredirect

// The values of --watch-redirect that are no address.
const (
	// SameOrigin is for users who reach krop at the address at which they reach kcp.
	SameOrigin = "same-origin"
	// SameOriginUnchecked also redirects if the shard does not say how a client has reached it.
	SameOriginUnchecked = "same-origin-unchecked"
)

// HeaderUnknownOrigin is on a watch that only SameOriginUnchecked would have redirected.
const HeaderUnknownOrigin = "X-Krop-Unknown-Origin"
