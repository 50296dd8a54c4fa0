// Package crossplane runs krop import and krop render against the public composition functions, without kcp.
package crossplane
