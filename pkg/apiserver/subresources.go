package apiserver

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// subresources are those of the routing table, in the order of discovery.
var subresources = []struct {
	name  string
	verbs metav1.Verbs
}{
	{statusSubresource, metav1.Verbs{"get"}},
	{wire.LogSubresource, metav1.Verbs{"get"}},
	{wire.ExecSubresource, metav1.Verbs{"create", "get"}},
	{wire.PortForwardSubresource, metav1.Verbs{"create", "get"}},
	{wire.RunSubresource, metav1.Verbs{"create"}},
}

// endpointOf returns the storage of a resource or subresource, and its shared scope in the version that was asked for. The storage is nil if
// there is none. The scale is not in the routing table, since not every version has it.
func endpointOf(served *registry.Served, info *request.RequestInfo) (rest.Storage, *handlers.RequestScope) {
	switch of := served.Kind.In(info.APIVersion); {
	case of == nil:
		return nil, nil
	case info.Subresource == kind.ScaleSubresource:
		return of.Scale(served.Storage[info.Resource])
	case info.Subresource != "":
		return served.Storage[info.Resource+"/"+info.Subresource], of.Scope()
	default:
		return served.Storage[info.Resource], of.Scope()
	}
}
