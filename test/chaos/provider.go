package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// provider offers gadgets in a workspace of its own.
type provider struct {
	user testbed.User
	*client

	mu      sync.Mutex
	designs []edit // since the last round's end, which is the first
	// later says that the API has moved to its later version, from which it can't go back.
	later bool
}

// edit is a design that was sent.
type edit struct {
	design
	outcome
}

const (
	blueprintsPath = "/apis/krop.opendefense.cloud/v1alpha1/resourcegraphdefinitions"
	blueprintPath  = blueprintsPath + "/" + blueprint
	applyPath      = blueprintPath + "?fieldManager=provider&force=true"
	revisionsPath  = "/apis/krop.opendefense.cloud/v1alpha1/graphrevisions"
)

// put sends a design as the whole blueprint, which is created if it isn't there.
func (p *provider) put(ctx context.Context, next design) answer {
	next.later = next.later || p.later
	return p.record(next, func() answer {
		return p.send(ctx, http.MethodPatch, applyPath, applyPatch, p.blueprintOf(next))
	})
}

// record takes up that a request stores a design.
func (p *provider) record(next design, send func() answer) answer {
	p.mu.Lock()
	p.designs = append(p.designs, edit{next, unknown})
	at := len(p.designs) - 1
	p.mu.Unlock()
	a := send()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.designs[at].outcome = a.outcome
	p.later = p.later || next.later && a.outcome != rejected
	return a
}

// current is the design that krop has stored. It must be the last that was acknowledged, or one whose fate is unknown.
func (p *provider) current(ctx context.Context) (design, error) {
	a := p.get(ctx, blueprintPath)
	if a.err != nil {
		return design{}, fmt.Errorf("blueprint of %s: %w", p.user, a.err)
	}
	spec, _, _ := unstructured.NestedMap(a.object.Object, "spec")
	number, err := editOf(spec)
	if err != nil {
		return design{}, fmt.Errorf("blueprint of %s: %w", p.user, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	acknowledged := false
	for _, sent := range slices.Backward(p.designs) {
		if sent.edit == number && (sent.outcome == unknown || sent.outcome == done && !acknowledged) {
			if err := sent.matches(spec); err != nil {
				return design{}, fmt.Errorf("blueprint of %s: %w", p.user, err)
			}
			return sent.design, nil
		}
		acknowledged = acknowledged || sent.outcome == done
	}
	return design{}, fmt.Errorf("blueprint of %s: edit %d is stored, which was not the last to be acknowledged", p.user, number)
}

// startRound forgets designs that no child follows any more.
func (p *provider) startRound(current design) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.designs, p.later = []edit{{current, done}}, current.later
}

// revisions are the designs of the stored revisions that were made in this round, and of the one before.
func (p *provider) revisions(ctx context.Context) (map[int64]design, error) {
	items, err := p.list(ctx, revisionsPath)
	if err != nil {
		return nil, fmt.Errorf("revisions of %s: %w", p.user, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[int64]design{}
	for i := range items {
		graph, _, _ := unstructured.NestedMap(items[i].Object, "spec", "graph")
		number, err := editOf(graph)
		if err != nil {
			return nil, fmt.Errorf("revision %s of %s: %w", items[i].GetName(), p.user, err)
		}
		at := slices.IndexFunc(p.designs, func(each edit) bool { return each.edit == number && each.outcome != rejected })
		if at >= 0 {
			if err := p.designs[at].matches(graph); err != nil {
				return nil, fmt.Errorf("revision %s of %s: %w", items[i].GetName(), p.user, err)
			}
			revision, _, _ := unstructured.NestedInt64(items[i].Object, "spec", "revision")
			all[revision] = p.designs[at].design
		}
	}
	return all, nil
}

// steady says whether a resource is the same in all designs of the round.
func (p *provider) steady(id string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := p.designs[0].find(id)
	return first != nil && !slices.ContainsFunc(p.designs, func(each edit) bool {
		same := each.find(id)
		return same == nil || *same != *first
	})
}

// allowsLoss says whether an edit of this round has had the annotation allow-data-loss.
func (p *provider) allowsLoss() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.designs[1:], func(each edit) bool { return each.lossy && each.outcome != rejected })
}

// ready says what is wrong unless the blueprint is published.
func (p *provider) ready(ctx context.Context) error {
	a := p.get(ctx, blueprintPath)
	if a.err != nil {
		return fmt.Errorf("blueprint of %s: %w", p.user, a.err)
	}
	return testbed.ConditionIs(a.object, "Ready", "True")
}

// withdraw deletes the blueprint with all instances, and says what is wrong unless it is gone.
func (p *provider) withdraw(ctx context.Context) error {
	force := map[string]any{"metadata": map[string]any{"annotations": map[string]any{v1alpha1.AnnotationForceDelete: "true"}}}
	a := p.send(ctx, http.MethodPatch, blueprintPath, mergePatch, force)
	if a.missing() {
		return nil
	}
	if a.err != nil {
		return fmt.Errorf("blueprint of %s: %w", p.user, a.err)
	}
	return p.delete(ctx, blueprintPath)
}

// forget says that the blueprint is gone.
func (p *provider) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.later = false
}
