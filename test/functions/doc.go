// Package functions tests pipelines with function-go-templating and function-patch-and-transform, against a real kcp and kube-apiserver.
package functions
