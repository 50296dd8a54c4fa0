package kcp

import (
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// isScopeRefusal says that a newer kcp remembers another scope for the export's kind. A blueprint's scope is immutable, so that was
// the scope of an earlier blueprint.
func isScopeRefusal(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "has been served with scope")
}

// explainedExportWrite adds the way out to kcp's refusal of an export.
func (p *publication) explainedExportWrite(err error, verb string) error {
	if isScopeRefusal(err) {
		return apierrors.NewConflict(apiExports, p.export.Name, fmt.Errorf("kcp does not let its kind change scope. "+
			"Delete the blueprint, and apply it with the earlier spec.schema.scope, or with another group or plural: %w", err))
	}
	return explained(err, p.cluster, verb, apiExports)
}
