package protection

import (
	"context"
	"path"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// Relations is what the check of a request reads.
type Relations interface {
	// Nested is like NestedIn, and Users like that of a Finder.
	Nested(ctx context.Context, export v1alpha1.ExportKey, parent *unstructured.Unstructured) ([]Nested, error)
	Users(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error)
	// IsNamespaceEnding says whether the instance's namespace is known to be deleted.
	IsNamespaceEnding(ctx context.Context, key v1alpha1.InstanceKey) bool
}

// Obstacle is a reason for which an instance can't be deleted now.
type Obstacle struct {
	Text string
	// IsUse says that another instance uses it, so that a deletion can wait.
	IsUse bool
	// User is the zero value for a protection.
	User User
}

// Obstacles returns those of an instance, and those of the instances that are part of it. It would wait for such a part for ever.
func Obstacles(ctx context.Context, relations Relations, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) (all []Obstacle, err error) {
	if instance.GetDeletionTimestamp() != nil {
		return nil, nil
	}
	parts, err := part{Nested: Nested{Key: key, Instance: instance}}.all(ctx, relations)
	if err != nil {
		return nil, err
	}
	going := sets.New[types.UID]()
	for _, each := range parts {
		going.Insert(each.Instance.GetUID())
	}
	for _, each := range parts {
		users, err := relations.Users(ctx, each.Key.Export, each.Instance)
		if err != nil {
			return nil, err
		}
		all = append(all, each.obstacles(users, going)...)
	}
	return all, nil
}

// part is an instance that is about to be deleted, or goes with that one.
type part struct {
	Nested
	// prefix of obstacles names it; empty for the instance itself.
	prefix string
}

// atProvider is the prefix for children that consumers may not see.
const atProvider = "a child in the provider's workspace: "

// all are the part, and the parts that it has itself.
func (p part) all(ctx context.Context, relations Relations) ([]part, error) {
	nested, err := relations.Nested(ctx, p.Key.Export, p.Instance)
	if err != nil {
		return nil, err
	}
	parts := []part{p}
	for _, child := range nested {
		if child.Instance.GetDeletionTimestamp() != nil {
			continue
		}
		prefix := "its child " + child.Instance.GetKind() + " " + path.Join(child.Key.Namespace, child.Key.Name) + ": "
		if child.Target != v1alpha1.TargetConsumer || p.prefix == atProvider {
			prefix = atProvider
		}
		below, err := part{Nested: child, prefix: prefix}.all(ctx, relations)
		if err != nil {
			return nil, err
		}
		parts = append(parts, below...)
	}
	return parts, nil
}

// obstacles keep this part from being deleted together with all that are going.
func (p part) obstacles(users []User, going sets.Set[types.UID]) (found []Obstacle) {
	if deletion.Decide(deletion.Facts{Cause: deletion.CauseRequested, Protected: v1alpha1.IsProtected(p.Instance)}).Verdict == deletion.Reject {
		found = append(found, Obstacle{Text: p.prefix + "the annotation " + v1alpha1.AnnotationProtected + " protects it"})
	}
	for _, user := range users {
		goesFirst := user.Instance != nil && (user.Instance.GetDeletionTimestamp() != nil || going.Has(user.Instance.GetUID()))
		switch isUse := user.Instance != nil && !user.IsParent; {
		case goesFirst:
		case p.prefix == atProvider:
			found = append(found, Obstacle{p.prefix + "it is used", isUse, user})
		default:
			found = append(found, Obstacle{p.prefix + user.String(), isUse, user})
		}
	}
	return found
}

// IsEnding says whether no obstacle counts: the instance's namespace is being deleted, or it is part of an instance that goes with
// its namespace or by force. withData says that somebody has deleted the Orphan of that instance, and so has named all of its data.
func IsEnding(ctx context.Context, relations Relations, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) (isEnding, withData bool, _ error) {
	if relations.IsNamespaceEnding(ctx, key) {
		return true, false, nil
	}
	users, err := relations.Users(ctx, key.Export, instance)
	if err != nil {
		return false, false, err
	}
	for _, user := range users {
		if !user.IsParent || user.Instance.GetDeletionTimestamp() == nil {
			continue
		}
		if isForced(user.Instance) {
			return true, fate.GoesWithData(user.Instance), nil
		}
		return IsEnding(ctx, relations, user.Key, user.Instance)
	}
	return false, false, nil
}

// Ancestors returns the instances that one is part of.
func Ancestors(ctx context.Context, relations Relations, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) (all []*unstructured.Unstructured, _ error) {
	for range budget.Nesting.Default {
		if _, parent := ParentOf(instance); parent == "" {
			break
		}
		users, err := relations.Users(ctx, key.Export, instance)
		if err != nil {
			return nil, err
		}
		at := slices.IndexFunc(users, func(user User) bool { return user.IsParent })
		if at < 0 {
			break
		}
		key, instance = users[at].Key, users[at].Instance
		all = append(all, instance)
	}
	return all, nil
}

func isForced(instance metav1.Object) bool {
	return instance.GetAnnotations()[v1alpha1.AnnotationForceDelete] != ""
}
