// Package hosts tests providers' own clusters against a real kcp and two real kube-apiservers, one of them with controllers and nodes.
package hosts
