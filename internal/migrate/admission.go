package migrate

import (
	"context"
	"fmt"
	"strings"

	"go.opendefense.cloud/krop/pkg/registry/policy"
)

// checkAdmission blocks while the provider has admission rules for instances that still have to move. No dry run can show that they
// will pass: krop doesn't serve the API yet, and has its own allow list, rights and view of the user.
func (m *migration) checkAdmission(ctx context.Context) error {
	for _, a := range m.saved.APIs {
		if a.Moved || len(a.Instances) == 0 {
			continue
		}
		names, err := policy.Find(ctx, m.REST, a.Resource.GroupResource())
		if err != nil {
			return fmt.Errorf("reading the workspace's admission policies and webhooks: %w", err)
		}
		if len(names) > 0 {
			m.blockers.add("Admission rules could reject or change %s while they are deleted and created again: %s. "+
				"Save and delete these objects, and create them again after the migration. "+
				"krop calls a webhook only if its administrator has listed it in --allowed-addresses.", a.Resource.GroupResource(), strings.Join(names, ", "))
		}
	}
	return nil
}
