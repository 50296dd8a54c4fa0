package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// preview shows a provider what an edit would do. It must not be stored.
func (r *run) preview(ctx context.Context, p *provider, next design) error {
	next.later = next.later || p.later
	_, err := r.plan(ctx, p.user, p.blueprintOf(next), "--server-side", "--force-conflicts")
	return err
}

// checkPlan shows a consumer what one more instance would consist of, while nothing else happens. It says what is wrong unless those
// are the children of the newest design, or krop rejects the instance because of the provider's limits.
func (r *run) checkPlan(ctx context.Context, c *consumer, instances int) error {
	current, err := c.from.current(ctx)
	if err != nil {
		return err
	}
	more := writing{key: key{passing, "more"}, version: firstVersion}
	changes, err := r.plan(ctx, c.user, more.instance(map[string]any{"text": "planned"}))
	isExceeded := err != nil && strings.Contains(err.Error(), "exceeded limits of the provider")
	switch {
	case isExceeded && current.allows(instances):
		return fmt.Errorf("%s may have more than %d instances with %+v: %w", c.user, instances, current.nodes, err)
	case isExceeded:
		return nil
	case err != nil:
		return fmt.Errorf("%s can't plan an instance: %w", c.user, err)
	case !current.allows(instances):
		return fmt.Errorf("%s has %d instances with %+v, and krop plan says that there may be more", c.user, instances, current.nodes)
	}
	var missing []string
	for _, n := range current.nodes {
		if !slices.ContainsFunc(changes.Children, func(of v1alpha1.ChildChange) bool {
			return of.ID == n.id && of.Kind == n.kind && string(of.Target) == n.target && of.Action == v1alpha1.ActionCreate
		}) {
			missing = append(missing, n.id)
		}
	}
	if len(missing) > 0 || len(changes.Children) != len(current.nodes) {
		return fmt.Errorf("krop plan shows %s the children %+v, and not those of %+v", c.user, changes.Children, current.nodes)
	}
	return nil
}

// plan runs krop plan. The answer has no children if the object is a blueprint.
func (r *run) plan(ctx context.Context, user testbed.User, object map[string]any, flags ...string) (changes v1alpha1.Changes, err error) {
	content, err := json.Marshal(object)
	if err != nil {
		return changes, err
	}
	args := append([]string{"krop", "plan", "-f", "-", "-o", "json", "--request-timeout=" + requestTimeout.String()}, flags...)
	output, err := r.bed.Kubectl(user).RunWithInput(ctx, string(content), args...)
	const different = 1
	if failed := new(testbed.CommandError); err != nil && (!errors.As(err, &failed) || failed.Code != different) {
		return changes, err
	}
	return changes, json.Unmarshal([]byte(output.Stdout), &changes)
}
