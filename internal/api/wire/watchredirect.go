package wire

// The values of --watch-redirect that are no address.
const (
	// RedirectSameOrigin is for users who reach krop at the address at which they reach kcp.
	RedirectSameOrigin = "same-origin"
	// RedirectSameOriginUnchecked also redirects if the shard does not say how a client has reached it.
	RedirectSameOriginUnchecked = "same-origin-unchecked"
)

// HeaderUnknownOrigin is on a watch that only RedirectSameOriginUnchecked would have redirected.
const HeaderUnknownOrigin = "X-Krop-Unknown-Origin"
