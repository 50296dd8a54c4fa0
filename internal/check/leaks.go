package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// leak is a place in a blueprint's newest revision by which one consumer can reach another's objects.
type leak struct {
	// Provider is the logical cluster of the blueprint's workspace.
	Provider  string `json:"provider"`
	Blueprint string `json:"blueprint"`
	Field     string `json:"field"`
	Message   string `json:"message"`
}

func (l leak) String() string {
	return fmt.Sprintf("warning: blueprint %q of provider %s takes no new instances: %s: %s", l.Blueprint, l.Provider, l.Field, l.Message)
}

// findLeaks tells before an upgrade what the new server is going to find.
func (l *look) findLeaks(ctx context.Context) error {
	for _, b := range l.blueprints {
		if len(b.revisions) == 0 {
			continue
		}
		found, err := l.config.Leaks(ctx, b.at.cluster, &b.revisions[len(b.revisions)-1].GraphRevision)
		if err != nil {
			l.report.NotChecked = append(l.report.NotChecked, Unchecked{What: fmt.Sprintf("whether blueprint %q keeps consumers apart", b.Name), Reason: err.Error()})
		}
		for _, each := range found {
			l.report.Leaks = append(l.report.Leaks, leak{Provider: b.at.cluster.String(), Blueprint: b.Name, Field: each.Field, Message: each.Message})
		}
	}
	slices.SortFunc(l.report.Leaks, func(a, b leak) int { return cmp.Compare(a.String(), b.String()) })
	return ctx.Err()
}
