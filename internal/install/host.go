package install

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/manifests"
)

// accountManifests are a ServiceAccount and a Secret, into which Kubernetes writes a token that lasts until the Secret is deleted.
const accountManifests = `apiVersion: v1
kind: ServiceAccount
metadata: {namespace: %[1]q, name: %[2]q}
---
apiVersion: v1
kind: Secret
metadata:
  namespace: %[1]q
  name: %[3]q
  annotations: {kubernetes.io/service-account.name: %[2]q}
type: kubernetes.io/service-account-token
---
`

// renderForHost renders the manifests of a host. withAccount puts the ServiceAccount before them, if the settings name one.
func (s Settings) renderForHost(files []string, withAccount bool) ([]byte, error) {
	for _, namespace := range s.Namespaces {
		if len(validation.IsDNS1123Label(namespace)) > 0 {
			return nil, fmt.Errorf("--namespaces: %q is not the name of a namespace", namespace)
		}
	}
	if s.ServiceAccount == "" {
		return s.render(files)
	}
	namespace, name, _ := strings.Cut(s.ServiceAccount, "/")
	if len(validation.IsDNS1123Label(namespace))+len(validation.IsDNS1123Label(name)) > 0 {
		return nil, fmt.Errorf("--service-account: expected NAMESPACE/NAME, found %q", s.ServiceAccount)
	}
	s.User = "system:serviceaccount:" + namespace + ":" + name
	rights, err := s.render(files)
	if err != nil || !withAccount {
		return rights, err
	}
	return append(fmt.Appendf(nil, accountManifests, namespace, name, name+"-token"), rights...), nil
}

// encodeBinding writes a ClusterRoleBinding. One for a ServiceAccount gets its own name, since a cluster may be the host of several
// providers. One for the kinds of children becomes a RoleBinding in each of the namespaces, if there are any.
func (s Settings) encodeBinding(encoder *yaml.Encoder, file string, document *yaml.Node) error {
	binding := document.Content[0]
	if name := field(binding, "metadata", "name"); s.ServiceAccount != "" {
		setText(name, name.Value+":"+strings.ReplaceAll(s.ServiceAccount, "/", ":"))
	}
	if len(s.Namespaces) == 0 || file == manifests.HostRights {
		return encoder.Encode(document)
	}
	field(binding, "kind").Value = "RoleBinding"
	metadata, namespace := field(binding, "metadata"), &yaml.Node{Kind: yaml.ScalarNode}
	metadata.Content = append(metadata.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: "namespace"}, namespace)
	for _, each := range s.Namespaces {
		setText(namespace, each)
		if err := encoder.Encode(document); err != nil {
			return err
		}
	}
	return nil
}
