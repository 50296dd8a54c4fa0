package packages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// removalOrder begins with blueprints. If one gets an instance at the last moment, its Operations and Functions are still there.
var removalOrder = []string{kindBlueprint, kindOperation, kindFunction}

func kept(row v1alpha1.PackageObject, why string) v1alpha1.PackageObject {
	row.State, row.Reason, row.Message, row.Command = v1alpha1.ObjectKept, "", engine.Truncated(why), ""
	return row
}

// leftovers are the objects that the Package has listed or supersedes, and that no Package wants any more. A label alone is no reason to delete.
func (in *installation) leftovers() []v1alpha1.PackageObject {
	rows := slices.Clone(in.p.Status.Objects)
	for _, row := range in.superseded {
		if !slices.ContainsFunc(rows, func(listed v1alpha1.PackageObject) bool { return keyOfRow(listed) == keyOfRow(row) }) {
			rows = append(rows, row)
		}
	}
	return slices.DeleteFunc(rows, func(row v1alpha1.PackageObject) bool {
		key := keyOfRow(row)
		return in.item(key) != nil || in.live[key] == nil || !in.owns(key) || in.claimant(key) != nil
	})
}

// sortLeftovers says which leftovers go, in the order of their removal, and why the others stay.
func (in *installation) sortLeftovers(ctx context.Context) (going, staying []v1alpha1.PackageObject, _ error) {
	going = in.leftovers()
	var rights []plane.Right
	for _, row := range going {
		if right := in.rightTo("delete", row.Kind); !hasRight(rights, right) {
			rights = append(rights, right)
		}
	}
	denied, err := in.deniedTo(ctx, in.cluster, in.p.Status.Author, rights...)
	if err != nil {
		return nil, nil, err
	}
	reasons := map[objectKey]string{}
	for _, row := range going {
		if reasons[keyOfRow(row)], err = in.whyKept(ctx, keyOfRow(row), denied); err != nil {
			return nil, nil, err
		}
	}
	in.keepNeeded(reasons)
	for _, row := range going {
		if why := reasons[keyOfRow(row)]; why != "" {
			if row = kept(row, why); hasRight(denied, in.rightTo("delete", row.Kind)) {
				row.Reason = v1alpha1.ReasonNeedsRight
			}
			staying = append(staying, row)
		}
	}
	going = slices.DeleteFunc(going, func(row v1alpha1.PackageObject) bool { return reasons[keyOfRow(row)] != "" })
	slices.Reverse(going)
	slices.SortStableFunc(going, func(a, b v1alpha1.PackageObject) int {
		return cmp.Compare(slices.Index(removalOrder, a.Kind), slices.Index(removalOrder, b.Kind))
	})
	return going, staying, nil
}

// whyKept is empty if the object itself has no reason to stay.
func (in *installation) whyKept(ctx context.Context, key objectKey, denied []plane.Right) (string, error) {
	live := in.live[key]
	if markOf(live).Adopted {
		return "it was there before the package", nil
	}
	if export := textAt(live.Object, "status", "exportedAPI"); export != "" {
		count, err := in.Instances(ctx, v1alpha1.ExportKey{Cluster: in.cluster, Name: export})
		if err != nil || count > 0 {
			return "it has " + v1alpha1.Count(count, "instance"), err
		}
	}
	if right := in.rightTo("delete", key.kind); hasRight(denied, right) {
		return in.authorLacks(right), nil
	}
	return whyNotDeletable(live), nil
}

// whyNotDeletable names an annotation with which a deletion would take instances along, or would wait.
func whyNotDeletable(live *unstructured.Unstructured) string {
	for _, key := range []string{v1alpha1.AnnotationForceDelete, v1alpha1.AnnotationWaitForOthers} {
		if live.GetAnnotations()[key] == "true" {
			return "it has the annotation " + key
		}
	}
	if v1alpha1.PausedBy(live) != "" {
		return "it is paused"
	}
	return ""
}

// keepNeeded gives a reason to each leftover that an object needs which stays. A blueprint that is kept also keeps its Operations: its
// instances must not lose their backups.
func (in *installation) keepNeeded(reasons map[objectKey]string) {
	staying := slices.SortedFunc(maps.Keys(in.live), func(a, b objectKey) int { return cmp.Compare(a.String(), b.String()) })
	staying = slices.DeleteFunc(staying, func(key objectKey) bool { why, isLeftover := reasons[key]; return isLeftover && why == "" })
	for i := 0; i < len(staying); i++ {
		user, object := staying[i], cmp.Or(in.wanted[staying[i]], in.live[staying[i]])
		for key, why := range reasons {
			switch {
			case why != "":
				continue
			case needs(object, in.live[key]):
				reasons[key] = fmt.Sprintf("%s needs it", user)
			case reasons[user] != "" && isFor(in.live[key], object):
				reasons[key] = fmt.Sprintf("it runs for %s, which stays", user)
			default:
				continue
			}
			staying = append(staying, key)
		}
	}
}

// prune deletes the leftovers that may go, and returns the rows of all that are still there. It is done once none is being deleted.
func (in *installation) prune(ctx context.Context, isCurrent func() error) (rows []v1alpha1.PackageObject, isDone bool, err error) {
	going, rows, err := in.sortLeftovers(ctx)
	if err != nil {
		return nil, false, err
	}
	for i, row := range going {
		if err := isCurrent(); err != nil {
			return nil, false, err
		}
		switch isGone, err := in.remove(ctx, keyOfRow(row)); {
		case isGone:
		case isRejection(err) && row.Kind != kindBlueprint:
			rows = append(rows, kept(row, err.Error()))
		case err != nil:
			return nil, false, err
		default:
			for _, waiting := range going[i:] {
				rows = append(rows, kept(waiting, fmt.Sprintf("krop waits until %s is deleted", keyOfRow(row))))
			}
			return rows, false, nil
		}
	}
	return rows, true, nil
}

// remove deletes an object as a user would, so its storage rejects that while anything depends on it.
func (in *installation) remove(ctx context.Context, key objectKey) (isGone bool, err error) {
	live := in.live[key]
	if live.GetDeletionTimestamp() != nil {
		return false, nil
	}
	unforced := func(_ context.Context, stored runtime.Object) error {
		if why := whyNotDeletable(registry.AsObject(stored)); why != "" {
			return apierrors.NewBadRequest(why)
		}
		return nil
	}
	err = deletion.Run(deletion.Facts{Cause: deletion.CauseRequested}, func() (err error) {
		_, isGone, err = in.Installable[key.kind].Storage.Delete(in.asAuthor(ctx), key.name, unforced, metav1.NewPreconditionDeleteOptions(string(live.GetUID())))
		return err
	})
	if err == nil {
		klog.FromContext(ctx).Info("object of a package deleted", "object", key.String())
	}
	return isGone || apierrors.IsNotFound(err), err
}
