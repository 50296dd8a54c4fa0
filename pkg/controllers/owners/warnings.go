package owners

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	// checkTimeout is how long a request waits for its owners to be watched and read.
	checkTimeout = 5 * time.Second
	// maxChecked bounds the owners that are read for warnings. Objects rarely have more than two.
	maxChecked = 16
	// expectFor is longer than a request takes to store an instance.
	expectFor = time.Minute
)

func checked(references []metav1.OwnerReference) []metav1.OwnerReference {
	return references[:min(len(references), maxChecked)]
}

// problem says why an instance would not be deleted with an owner; empty if it would.
type problem string

const (
	isUnfollowed problem = "krop only follows owners that are instances, or of a kind that this API uses in this workspace"
	isBinding    problem = "krop does not follow owners that are APIBindings"
	isHidden     problem = "the APIBinding has to accept the permission claim on its kind, for all objects"
	isNamespaced problem = "an object in a namespace can't own one without a namespace"
	isAbsent     problem = "it does not exist with this UID, and krop only acts on deletions that it sees"
	isChild      problem = "it is the child of an instance, and may be deleted without your asking. Name that instance as the owner"
	isGoing      problem = "its deletion has already begun"
	isUnreadable problem = "krop can't read it now, and only acts on deletions that it sees"
)

func (p problem) of(reference metav1.OwnerReference) string {
	return fmt.Sprintf("metadata.ownerReferences: the instance may outlive its owner %q: %s", reference.Kind+"/"+reference.Name, p)
}

// Admit is called before an instance is stored. From then on, a deletion of its new owners is seen. It returns warnings for those of
// which that isn't so. old is nil for a create.
func (c *Collector) Admit(ctx context.Context, key v1alpha1.InstanceKey, instance, old *unstructured.Unstructured, dryRun bool) (warnings []string) {
	added := slices.DeleteFunc(instance.GetOwnerReferences(), func(reference metav1.OwnerReference) bool {
		return old != nil && referenceTo(reference.UID, old) != nil || engine.IsBinding(reference) && engine.Marked(instance)
	})
	if added = checked(added); len(added) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if !dryRun {
		c.expect(ctx, key, added)
	}
	for _, reference := range added {
		// A blueprint may make one child the owner of another. Their parent deletes both.
		if found := c.problemOf(ctx, key, reference); found != "" && (found != isChild || !engine.Marked(instance)) {
			warnings = append(warnings, found.of(reference))
		}
	}
	return warnings
}

func (c *Collector) expect(ctx context.Context, key v1alpha1.InstanceKey, owners []metav1.OwnerReference) {
	c.graph.put(nodeID{expected: key}, dependent{key: key, owners: slices.Clone(owners), expires: time.Now().Add(expectFor)})
	for _, reference := range owners {
		if kind, ok := c.claimedKind(key.Export, reference); ok {
			lists := c.watches.use(kind)
			url, err := c.config.Bindings.ConsumerURL(ctx, key.Export, key.Cluster)
			if err != nil {
				continue // as below
			}
			select {
			case <-lists.at(url).done:
			case <-ctx.Done(): // reading the owner fails too, which is a warning
			}
		}
	}
}

func (c *Collector) problemOf(ctx context.Context, key v1alpha1.InstanceKey, reference metav1.OwnerReference) problem {
	kind, isClaimed := c.claimedKind(key.Export, reference)
	wanted := owner{cluster: key.Cluster, name: reference.Name, uid: reference.UID}
	switch {
	case engine.IsBinding(reference):
		return isBinding
	case !isClaimed:
		stored, isServed, err := c.storedOwner(ctx, key, reference)
		if !isServed {
			return isUnfollowed
		}
		return problemOfRead(stored, err)
	case !c.showsAll(kind, key.Cluster):
		return isHidden
	case kind.namespaced && key.Namespace == "":
		return isNamespaced
	case kind.namespaced:
		wanted.namespace = key.Namespace
	}
	return problemOfRead(c.claimedOwner(ctx, kind, wanted))
}

func problemOfRead(live *unstructured.Unstructured, err error) problem {
	switch {
	case err != nil:
		return isUnreadable
	case live == nil:
		return isAbsent
	case live.GetDeletionTimestamp() != nil:
		return isGoing
	case ownerOf(live).isChild:
		return isChild
	default:
		return ""
	}
}

// Reach is the warning for a deletion with the policy Orphan or Foreground. krop can't know whether the instance owns objects that it
// can't read.
func (c *Collector) Reach(key v1alpha1.InstanceKey, policy metav1.DeletionPropagation) string {
	reached := []string{"instances"}
	kinds, _ := c.writable(key)
	for _, kind := range kinds {
		name := kind.gvr.GroupResource().String()
		if !c.showsAll(kind, key.Cluster) {
			name = "the selected " + name
		}
		reached = append(reached, name)
	}
	fate := "kcp deletes it later"
	if policy == metav1.DeletePropagationOrphan {
		fate = "remove that reference, or kcp deletes it with the next instance of this name. " +
			"In the provider's workspace and on a host, only data stays, as orphans"
	}
	return fmt.Sprintf("the policy %s applies to children, %s. If another object has only this instance in its ownerReferences, %s",
		policy, strings.Join(reached, ", "), fate)
}
