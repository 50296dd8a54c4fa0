package wire

// RedirectSameOrigin is the value of --watch-redirect for users who reach krop at the address at which they reach kcp.
const RedirectSameOrigin = "same-origin"
