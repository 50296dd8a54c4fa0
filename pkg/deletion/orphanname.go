package deletion

import (
	"cmp"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// OrphanName is that of the Orphan of an object. It is unique among all providers, so that an administrator needs nothing else to find
// the record.
func OrphanName(export v1alpha1.ExportKey, uid types.UID) string {
	resource, _, _ := strings.Cut(export.Name, ".")
	return cmp.Or(resource, "name") + "-" + engine.HashOf(export.String()+"/"+string(uid))
}
