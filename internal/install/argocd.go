package install

import (
	"fmt"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/manifests"
)

const (
	healthCheck        = "argocd/health.lua"
	bindingHealthCheck = "argocd/apibinding.lua"
)

var (
	// ownKinds have the same conditions as instances.
	ownKinds = []string{"ResourceGraphDefinition.krop.opendefense.cloud", "Package.krop.opendefense.cloud"}
	// kindName rules out a resource's name, under which Argo CD would silently ignore the check.
	kindName = regexp.MustCompile(`^[A-Z][A-Za-z0-9]*$`)
)

// argoCDPatch returns a merge patch for argocd-cm. It has only keys of health checks, so all other settings stay.
func argoCDPatch(instanceKinds []string) ([]byte, error) {
	files := map[schema.GroupKind]string{{Group: "apis.kcp.io", Kind: "APIBinding"}: bindingHealthCheck}
	for _, name := range slices.Concat(ownKinds, instanceKinds) {
		kind := schema.ParseGroupKind(name)
		if !kindName.MatchString(kind.Kind) || len(validation.IsDNS1123Subdomain(kind.Group)) > 0 {
			return nil, fmt.Errorf("--kinds: %q is not a kind with its group, such as Project.example.org", name)
		}
		if files[kind] == "" {
			files[kind] = healthCheck
		}
	}
	data := map[string]string{}
	for kind, file := range files {
		script, err := manifests.Applied.ReadFile(file)
		if err != nil {
			return nil, err
		}
		data["resource.customizations.health."+kind.Group+"_"+kind.Kind] = string(script)
	}
	return yaml.Marshal(map[string]any{"data": data})
}
