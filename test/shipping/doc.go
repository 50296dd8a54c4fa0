// Package shipping tests packages from the push to the removal, against a real kcp and a real OCI registry.
package shipping
