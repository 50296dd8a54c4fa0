package builtin

import (
	"maps"

	"github.com/kcp-dev/sdk/openapi"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// addWorkspace adds kcp's kind Workspace, for which authors have no file. Its schema refers to those of Kubernetes.
func (s *Set) addWorkspace() {
	schemas := map[string]*spec.Schema{}
	for name, definition := range openapi.GetOpenAPIDefinitions(spec.MustCreateRef) {
		schemas[name] = &definition.Schema
	}
	maps.Copy(schemas, s.known[corev1.SchemeGroupVersion.WithKind("Namespace")].schemas)
	const workspace = "com.github.kcp-dev.sdk.apis.tenancy.v1alpha1.Workspace"
	schemas[workspace].Required = nil // the server has a default for spec
	s.known[schema.FromAPIVersionAndKind("tenancy.kcp.io/v1alpha1", "Workspace")] = kind{
		Resource: "workspaces", Schema: workspace, schemas: schemas,
	}
}
