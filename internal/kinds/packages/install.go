package packages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// install writes the items in their order, and returns their rows. One that fails only holds back those that need it. isCurrent fails
// once the workspace's Packages have changed.
func (in *installation) install(ctx context.Context, isCurrent func() error) (rows []v1alpha1.PackageObject, _ error) {
	denied, err := in.deniedWrites(ctx)
	if err != nil {
		return nil, err
	}
	for _, it := range in.items {
		row, isDue := in.examine(ctx, it, rows, denied)
		if isDue {
			if err := isCurrent(); err != nil {
				return nil, err
			}
			row = in.installItem(ctx, it)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// examine returns the row of an item, unless it is to be written now. earlier are the rows of the items before it.
func (in *installation) examine(ctx context.Context, it *item, earlier []v1alpha1.PackageObject, denied []plane.Right) (_ v1alpha1.PackageObject, isDue bool) {
	live := in.live[it.objectKey]
	if err := in.checkWritable(it); errors.Is(err, errNotAdopted) {
		return blocked(it, &problem{reason: v1alpha1.ReasonNeedsConsent, message: err.Error()}), false
	} else if err != nil {
		return blocked(it, &problem{reason: v1alpha1.ReasonNotInstallable, message: err.Error()}), false
	}
	switch right := in.rightToWrite(it); {
	case engine.IgnoresEdits(live), it.isWritten(live) && live.GetDeletionTimestamp() != nil:
		return it.row(v1alpha1.ObjectPending, "it is being deleted, and will be created again"), false
	case it.isWritten(live):
		return in.rowOfWritten(it), false
	case hasRight(denied, right):
		return blocked(it, in.grant(ctx, registry.MissingRights{Target: v1alpha1.TargetProvider, User: in.p.Status.Author.Username, Rights: []plane.Right{right}})), false
	}
	for i, row := range earlier {
		if needed := in.items[i]; needs(it.object, needed.object) && in.holdsBack(row, needed, it) {
			return it.row(v1alpha1.ObjectPending, fmt.Sprintf("it waits for %s", needed)), false
		}
	}
	return v1alpha1.PackageObject{}, true
}

// holdsBack says whether an item has to wait for one that it needs. Nothing that can already run moves to a Function that doesn't answer.
func (in *installation) holdsBack(row v1alpha1.PackageObject, needed, it *item) bool {
	if row.State != v1alpha1.ObjectNotReady || needed.kind != kindFunction {
		return !isWritten(row)
	}
	if live := in.live[it.objectKey]; live != nil {
		return !needs(live, needed.object)
	}
	return it.kind == kindOperation
}

func isWritten(row v1alpha1.PackageObject) bool {
	return row.State != v1alpha1.ObjectPending && row.State != v1alpha1.ObjectBlocked
}

func (in *installation) installItem(ctx context.Context, it *item) v1alpha1.PackageObject {
	written, err := in.write(in.asAuthor(ctx), it, in.live[it.objectKey], nil)
	switch {
	case err == nil:
		klog.FromContext(ctx).Info("object of a package written", "object", it.String(), "revision", in.p.Status.Revision)
		in.live[it.objectKey] = written
		return in.rowOfWritten(it)
	case !isRejection(err):
		return it.row(v1alpha1.ObjectPending, registry.Unavailable("it can't be written now", err).Error())
	}
	if needsConsent(err) {
		return blocked(it, &problem{reason: v1alpha1.ReasonNeedsConsent, message: err.Error() + " (on the Package)"})
	}
	reason := v1alpha1.ReasonNotInstallable
	if slices.ContainsFunc(kindsUsedBy(it.object), func(used usedKind) bool { return used.isUnknownIn(err) }) {
		reason = v1alpha1.ReasonNeedsCRD // of no package, so there is no command
	}
	return blocked(it, cmp.Or(in.remedyOf(ctx, it, err), &problem{reason: reason, message: err.Error()}))
}

func blocked(it *item, by *problem) v1alpha1.PackageObject {
	return it.rowWith(v1alpha1.ObjectBlocked, *by)
}

func (in *installation) rowOfWritten(it *item) v1alpha1.PackageObject {
	live := in.live[it.objectKey]
	if why := whyNotReady(live); why.message != "" {
		return it.rowWith(v1alpha1.ObjectNotReady, why)
	}
	if it.isModified(live) {
		return it.row(v1alpha1.ObjectModified, "it was edited, and stays so until an upgrade changes it")
	}
	return it.row(v1alpha1.ObjectInstalled, "")
}
