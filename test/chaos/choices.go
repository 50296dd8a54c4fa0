package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// whims are annotations by which users choose what krop does with an instance. They last until the end of a round.
var whims = []string{v1alpha1.AnnotationPaused, v1alpha1.AnnotationGraphRevision, v1alpha1.AnnotationDataPolicy}

// moveInstance does something to an instance that there is.
func (r *run) moveInstance(ctx context.Context, c *consumer, next planned) error {
	now := c.get(ctx, next.key.path(firstVersion))
	if now.outcome == rejected && now.code != http.StatusTooManyRequests {
		return nil // there is none
	}
	if now.err != nil {
		return now.err
	}
	uid := string(now.object.GetUID())
	switch next.move {
	case pauseInstance:
		if a := c.annotate(ctx, next.key, v1alpha1.AnnotationPaused, "true"); a.outcome == done {
			c.standing.pause(uid)
		}
		return nil
	case pin:
		revisions, err := c.from.sound(ctx)
		if err == nil && len(revisions) > 0 {
			c.annotate(ctx, next.key, v1alpha1.AnnotationGraphRevision, fmt.Sprint(revisions[next.number%len(revisions)]))
		}
		return err
	case keepData:
		return r.keepData(ctx, c, next, uid)
	default:
		return c.meddle(ctx, next.number, uid)
	}
}

func (c *consumer) annotate(ctx context.Context, k key, annotation string, value any) answer {
	return c.send(ctx, http.MethodPatch, k.path(firstVersion), mergePatch, annotated(annotation, value))
}

// keepData chooses what happens to an instance's data.
func (r *run) keepData(ctx context.Context, c *consumer, next planned, uid string) error {
	c.standing.retain(uid, nil)
	a := c.annotate(ctx, next.key, v1alpha1.AnnotationDataPolicy, next.policy)
	if a.outcome != done || next.policy != string(v1alpha1.DeletionRetain) || string(a.object.GetUID()) != uid {
		return nil
	}
	for _, p := range r.planes() {
		children, err := p.children(ctx)
		if err != nil {
			return err
		}
		c.standing.retain(uid, children)
	}
	return nil
}

// meddle changes a child in the consumer's workspace, both what krop sets and what it leaves to others.
func (c *consumer) meddle(ctx context.Context, number int, uid string) error {
	children, err := plane{string(c.user), c.client}.children(ctx)
	children = slices.DeleteFunc(children, func(each child) bool { return each.instance != uid })
	if err != nil || len(children) == 0 || c.standing.isPaused(uid) {
		return err
	}
	of, value := children[number%len(children)], fmt.Sprint(clock())
	c.standing.meddled(of.uid, "")
	a := c.send(ctx, http.MethodPatch, of.path(), mergePatch, map[string]any{"metadata": map[string]any{
		"uid": of.uid, "annotations": map[string]any{textAnnotation: value, theirsAnnotation: value},
	}})
	if a.outcome == done {
		c.standing.meddled(of.uid, value)
	}
	return nil
}

// provide creates objects that have the names of an instance's children, unless it has them. Others keep what they have written.
func (r *run) provide(ctx context.Context, c *consumer, k key) error {
	current, err := c.from.current(ctx)
	if err != nil {
		return err
	}
	cluster, err := r.bed.Cluster(ctx, c.user)
	if err != nil {
		return err
	}
	from, err := r.bed.Cluster(ctx, c.from.user)
	if err != nil {
		return err
	}
	consent := fmt.Sprintf("%s/%s", from, export) // so that they go with the instance
	planes := map[string]*client{"host": r.onHost, "provider": c.from.client}
	for _, n := range current.nodes {
		if n.naming != exact || planes[n.target] == nil {
			continue
		}
		a := planes[n.target].send(ctx, http.MethodPost, "/api/v1/namespaces/default/"+n.resource, jsonType, map[string]any{
			"apiVersion": "v1", "kind": n.kind, "metadata": map[string]any{
				"name":        fmt.Sprintf("%s-%s-%s-%s", cluster, k.namespace, k.name, n.suffix),
				"annotations": map[string]any{theirsAnnotation: "provided", v1alpha1.AnnotationAdoptableBy: consent},
			},
		})
		if a.outcome == done {
			c.standing.meddled(string(a.object.GetUID()), "provided")
		}
	}
	return nil
}

const usagesPath = "/apis/krop.opendefense.cloud/v1alpha1/usages/"

// use declares that an instance is used, tries to delete it, and takes the declaration back. It is used for as long as the instance
// exists that uses it; if that is itself, for a reason.
func (r *run) use(ctx context.Context, c *consumer, k, by key) error {
	if both := c.keysOf(ctx, k.namespace); by != k && len(both) > 1 {
		k, by = both[0], both[1] // the quota leaves no room for others
	}
	spec := map[string]any{"of": k.reference(), "by": by.reference()}
	if by == k {
		spec = map[string]any{"of": k.reference(), "reason": "chaos"}
	}
	usage := map[string]any{
		"apiVersion": "krop.opendefense.cloud/v1alpha1", "kind": "Usage", "metadata": map[string]any{"name": k.name}, "spec": spec,
	}
	if err := until(ctx, patience, func(ctx context.Context) error {
		return c.send(ctx, http.MethodPatch, usagesPath+k.name+"?fieldManager=chaos", applyPatch, usage).err
	}); err != nil {
		return err
	}
	for _, each := range []key{by, k} { // most of the time, one of them is missing
		c.do(ctx, 0, writing{verb: create, key: each, value: fmt.Sprint(clock()), version: firstVersion}, nil, r.tally)
	}
	user := c.uidOf(ctx, by)
	if user != "" && c.uidOf(ctx, k) != "" {
		a := c.do(ctx, 0, writing{verb: remove, key: k, version: firstVersion}, nil, r.tally)
		if a.outcome == done && (by == k || c.uidOf(ctx, by) == user) {
			r.found("%s of %s was deleted, though it is used: %v", k, c.user, spec)
		}
	}
	return until(ctx, patience, func(ctx context.Context) error { return c.delete(ctx, usagesPath+k.name) })
}

// reference names the instance in a Usage.
func (k key) reference() map[string]any {
	return map[string]any{
		"apiVersion": group + "/" + firstVersion, "kind": kind, "resourceRef": map[string]any{"namespace": k.namespace, "name": k.name},
	}
}

// keysOf are the instances of a namespace.
func (c *consumer) keysOf(ctx context.Context, namespace string) (all []key) {
	instances, _ := c.instances(ctx)
	for i := range instances {
		if instances[i].GetNamespace() == namespace {
			all = append(all, key{namespace, instances[i].GetName()})
		}
	}
	return all
}

// uidOf is that of an instance; empty if there is none, or if it is being deleted.
func (c *consumer) uidOf(ctx context.Context, k key) string {
	now := c.get(ctx, k.path(firstVersion))
	if now.outcome != done || now.object.GetDeletionTimestamp() != nil {
		return ""
	}
	return string(now.object.GetUID())
}

// endWhims says what is wrong unless no instance has an annotation that keeps it from being like all others.
func (r *run) endWhims(ctx context.Context, c *consumer) error {
	instances, err := c.instances(ctx)
	if err != nil {
		return fmt.Errorf("instances of %s: %w", c.user, err)
	}
	for i := range instances {
		none := map[string]any{}
		for _, whim := range whims {
			if _, has := instances[i].GetAnnotations()[whim]; has {
				none[whim] = nil
			}
		}
		if len(none) == 0 {
			continue
		}
		k := key{instances[i].GetNamespace(), instances[i].GetName()}
		a := c.send(ctx, http.MethodPatch, k.path(firstVersion), mergePatch, map[string]any{"metadata": map[string]any{"annotations": none}})
		if a.outcome == rejected && strings.Contains(a.err.Error(), "it holds protected data") {
			r.send(ctx, c, expose, k) // the end of a pin asks for the newest revision, and is tried again
		}
		if a.err != nil && !a.missing() {
			return fmt.Errorf("%s of %s: %w", k, c.user, a.err)
		}
	}
	return nil
}

// sound are the numbers of the revisions that instances can have.
func (p *provider) sound(ctx context.Context) ([]int64, error) {
	revisions, err := p.revisions(ctx)
	maps.DeleteFunc(revisions, func(_ int64, of design) bool { return of.flaw != "" })
	return slices.Sorted(maps.Keys(revisions)), err
}

// rollBack returns to an earlier revision, as a provider does. It may be one that has lost data since: then it isn't allowed.
func (r *run) rollBack(ctx context.Context, p *provider, number int) error {
	return until(ctx, patience, func(ctx context.Context) error {
		now, err := p.current(ctx)
		if err != nil {
			return err
		}
		revisions, err := p.revisions(ctx)
		if err != nil {
			return err
		}
		maps.DeleteFunc(revisions, func(_ int64, of design) bool { return of.flaw != "" || of.later != now.later || of.edit == now.edit })
		if len(revisions) == 0 {
			return nil
		}
		to := slices.Sorted(maps.Keys(revisions))[number%len(revisions)]
		target := revisions[to]
		target.pace, target.lossy = now.pace, now.lossy // settings and annotations stay
		a := p.record(target, func() answer {
			_, err := r.bed.Kubectl(p.user).Run(ctx, "krop", "rollback", "rgd/"+blueprint, fmt.Sprintf("--to=%d", to), "--request-timeout="+requestTimeout.String())
			if err == nil {
				return answer{outcome: done}
			}
			if strings.Contains(err.Error(), v1alpha1.AnnotationAllowDataLoss) {
				return answer{outcome: rejected}
			}
			return answer{outcome: unknown, err: err}
		})
		return a.err
	})
}

// pauseBlueprint pauses it for a while.
func (r *run) pauseBlueprint(ctx context.Context, p *provider, next design) error {
	users, release := r.usersOf(p) // their bindings and namespaces could not go
	defer release()
	set := func(value any) error {
		return until(ctx, patience, func(ctx context.Context) error {
			return p.send(ctx, http.MethodPatch, blueprintPath, mergePatch, annotated(v1alpha1.AnnotationPaused, value)).err
		})
	}
	if err := set("true"); err != nil {
		return err
	}
	return errors.Join(r.editPaused(ctx, p, users, next), set(nil))
}

// editPaused edits a paused blueprint, which no instance may notice.
func (r *run) editPaused(ctx context.Context, p *provider, users []*consumer, next design) error {
	for _, c := range users {
		instances, _ := c.instances(ctx)
		uids := make([]string, len(instances))
		for i := range instances {
			uids[i] = string(instances[i].GetUID())
		}
		c.standing.pause(uids...)
		defer c.standing.resume(uids...)
	}
	err := until(ctx, patience, func(ctx context.Context) error { return r.edit(ctx, p, next) })
	sleep(ctx, finishWithin+2*lookEvery)
	return err
}

// calm has everybody end what keeps instances from being like all others.
func (r *run) calm(ctx context.Context) error {
	if err := r.tidy(ctx); err != nil {
		return err
	}
	for _, p := range r.providers {
		if err := r.correct(ctx, p); err != nil {
			return err
		}
	}
	for _, c := range r.consumers {
		if err := c.acceptAll(ctx); err != nil {
			return err
		}
		if err := r.endWhims(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// correct has a provider correct a blueprint whose instances don't follow.
func (r *run) correct(ctx context.Context, p *provider) error {
	current, err := p.current(ctx)
	if err != nil {
		return err
	}
	a := p.get(ctx, blueprintPath)
	if a.err != nil {
		return a.err
	}
	state, _, _ := unstructured.NestedString(a.object.Object, "status", "rollout", "state")
	message, _, _ := unstructured.NestedString(a.object.Object, "status", "rollout", "message")
	hasStopped := state == string(v1alpha1.RolloutStopped)
	if hasStopped {
		r.say("the rollout of %s has stopped with a design that is %q: %s", p.user, current.flaw, message)
		if err := r.tidy(ctx); err != nil { // data that was retained may have the name of a child
			return err
		}
	}
	if !hasStopped && current.flaw == "" && current.pace == stepwise {
		return nil
	}
	return r.edit(ctx, p, p.after(current.corrected()))
}

// after gives a design a number that none had before.
func (p *provider) after(next design) design {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, each := range p.designs {
		next.edit = max(next.edit, each.edit+1)
	}
	return next
}
