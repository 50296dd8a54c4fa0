package instance

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/warning"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// An older copy of an instance is nobody's request, and an instance that adopts may be such a copy. Both are held if they would take
// something away: the agent sends nothing of them.

func saysHeld(local *unstructured.Unstructured) bool {
	conditions, _ := conditionsOf(local) // none if they can't be read
	synced := meta.FindStatusCondition(conditions, krop.ConditionSynced)
	return synced != nil && synced.Reason == string(api.ReasonNeedsConfirmation)
}

// isHeld says whether a deletion must leave the remote instance alone, since the user has not seen what it has become.
func (p *pass) isHeld() bool {
	return p.isOlder() && p.state() != p.lastReceipt().State && !p.confirms(p.holdToken())
}

// checkHold fails while the instance is held.
func (p *pass) checkHold(ctx context.Context) error {
	if p.remote == nil || p.ownsRemote() && !p.isHeld() || p.confirms(p.holdToken()) {
		return nil
	}
	// Without a stamp only the status shows the age, and this pass replaces that.
	if _, isStamped := stampOf(p.local); !isStamped && p.ownsRemote() {
		if err := p.writeStamp(ctx, stamp{}); err != nil {
			return err
		}
	}
	losses, err := p.losses(ctx)
	if err != nil || len(losses) == 0 {
		return err
	}
	if p.isOlder() && !p.ownsRemote() {
		if err := p.claim(ctx); err != nil {
			return err
		}
		if p.ownsRemote() {
			return p.checkHold(ctx) // an owner has more to lose
		}
	}
	subject := "taking over the instance in the workspace"
	if p.isOlder() {
		subject = "this is an older copy of the instance, and"
	}
	return api.Problemf(api.ReasonNeedsConfirmation, "%s would %s. Apply its latest state. Or, to send it as it is, set the annotation %s=%s",
		subject, someOf(losses), api.AnnotationConfirm, p.holdToken())
}

// claim makes a held copy that has passed checkOwner the owner, by marks alone. It then gets its Secrets, and no longer depends on the
// annotations of its backup, which kubectl apply removes. If the workspace refuses the marks, the hold is still what to report.
func (p *pass) claim(ctx context.Context) error {
	here, err := p.ownOrigin(ctx)
	if err != nil {
		return err
	}
	last := p.lastReceipt()
	last.Claimed, last.Exclusive = true, false
	err = p.gotRemote(patch(ctx, p.remotes(), p.remote, metadataPatch{Annotations: map[string]*string{
		api.AnnotationClusterUID: new(string(p.UID)), api.AnnotationObjectUID: new(string(p.local.GetUID())),
		api.AnnotationOrigin: new(string(here)), api.AnnotationSent: new(last.encoded()),
	}}))
	if isRejection(err) || apierrors.IsForbidden(err) {
		return nil
	}
	return err
}

// warnOfHold needs a stamp: without one, only the syncer knows the age.
func (p *pass) warnOfHold(ctx context.Context) {
	if _, isStamped := stampOf(p.local); !isStamped || !p.isHeld() {
		return
	}
	if losses, err := p.losses(ctx); err == nil && len(losses) > 0 {
		warning.AddWarning(ctx, "", p.local.GetName()+" is an older copy of the instance, and is not sent to the workspace: apply its latest state, or see krop why")
	}
}

// losses says what sending the local instance would undo. It names no values, which may be secret.
func (p *pass) losses(ctx context.Context) (losses []string, _ error) {
	desired, last := p.desired(), p.lastReceipt()
	sent, err := sentFields(p.remote)
	if err != nil {
		return nil, err
	}
	// Any older value may destroy data, such as a size, a version or a time of retention.
	if spec := desired.Object["spec"]; p.isOlder() && Hash(spec) != last.Spec && !reflect.DeepEqual(spec, p.remote.Object["spec"]) {
		losses = append(losses, "change the spec")
	} else {
		for path := range sent.Leaves().All() {
			if inSpec(path) && hasField(p.remote, path) && !hasField(desired, path) {
				losses = append(losses, "remove "+nameOf(path))
			}
		}
	}
	for _, key := range p.endedSafeguards(sent) {
		losses = append(losses, "change "+key)
	}
	if len(losses) > 0 {
		return losses, nil
	}
	return p.lostChildren(ctx, desired)
}

// isSafeguard says whether an annotation keeps krop from deleting or changing something.
func isSafeguard(key, value string) bool {
	switch key {
	case krop.AnnotationDataPolicy:
		return krop.DeletionPolicy(value).Keeps()
	case krop.AnnotationGraphRevision, krop.AnnotationExternalName:
		return true
	default:
		alone := &metav1.ObjectMeta{Annotations: map[string]string{key: value}}
		return krop.IsProtected(alone) || krop.PausedBy(alone) != ""
	}
}

func (p *pass) endedSafeguards(sent *fieldpath.Set) (keys []string) {
	local, remote := p.local.GetAnnotations(), p.remote.GetAnnotations()
	for key, value := range remote {
		wanted, isSet := local[key]
		if isSafeguard(key, value) && wanted != value && (isSet || sent.Has(fieldpath.MakePathOrDie("metadata", "annotations", key))) {
			keys = append(keys, key)
		}
	}
	if p.isOlder() && remote[krop.AnnotationDataPolicy] == "" && local[krop.AnnotationDataPolicy] == string(krop.DeletionDelete) {
		keys = append(keys, krop.AnnotationDataPolicy) // the blueprint's default may keep the data
	}
	if p.ownsRemote() && p.lastReceipt().Orphan && !asksToKeep(p.local) {
		keys = append(keys, api.AnnotationDeletionPolicy)
	}
	slices.Sort(keys)
	return keys
}

// lostChildren asks krop by a dry run which children with data it would consider itself allowed to delete, replace or shrink.
func (p *pass) lostChildren(ctx context.Context, desired *unstructured.Unstructured) (losses []string, _ error) {
	before, err := engine.CompositionOf(p.remote)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, row := range before.Resources {
		ids = append(ids, row.ID)
	}
	krop.Annotate(desired, consent.DataLoss.OnceKey, consent.Join(ids)) // so that the dry run shows each loss
	desired.SetResourceVersion(p.remote.GetResourceVersion())
	answer, err := p.remotes().Apply(ctx, desired.GetName(), desired, metav1.ApplyOptions{FieldManager: api.Name, Force: true, DryRun: dryRun})
	if err != nil {
		return nil, err
	}
	after, err := engine.CompositionOf(answer)
	if err != nil {
		return nil, err
	}
	planned := map[krop.ObjectKey]krop.ComposedResource{}
	for _, row := range after.Resources {
		planned[row.Key()] = row
	}
	for _, row := range before.Resources {
		switch next, isListed := planned[row.Key()]; {
		case row.UID == "", row.HoldsData == krop.DataNone:
		case !isListed, next.Cause != "" && next.Cause != row.Cause, fate.HasNewRequest(row, next):
			losses = append(losses, fmt.Sprintf("endanger the data of %s %s", row.Kind, row.Name))
		}
	}
	return losses, nil
}

func (p *pass) holdToken() string { return p.token(strconv.FormatInt(p.remote.GetGeneration(), 10)) }

// tokenLength is short enough to type.
const tokenLength = 7

// tokenOf identifies one question. Its first letter keeps YAML from reading it as a number.
func tokenOf(about ...string) string { return "c" + Hash(about)[:tokenLength] }

// token is for a question about the two instances.
func (p *pass) token(about ...string) string {
	return tokenOf(append([]string{string(p.local.GetUID()), string(p.remote.GetUID()), p.lastReceipt().annotation()}, about...)...)
}

func (p *pass) confirms(token string) bool {
	return p.local.GetAnnotations()[api.AnnotationConfirm] == token
}

// listedBytes leaves room in a condition's message for the way out, which follows the list.
const listedBytes = 600

func someOf(items []string) string {
	text := strings.Join(items, ", ")
	if len(text) > listedBytes {
		return fmt.Sprintf("%s… (%d in all)", strings.ToValidUTF8(text[:listedBytes], ""), len(items))
	}
	return text
}
