// Package registries tests krop package and krop import against a real registry and the real cosign. It needs no kcp.
package registries
