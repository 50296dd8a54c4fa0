package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// writersPerConsumer write the same instances at the same time.
const writersPerConsumer = 2

// step is one thing that a writer does. All steps of a round follow from its seed.
type writing struct {
	verb
	key
	value string
	pause time.Duration // before it
	// version of the API, unless the provider doesn't have it yet.
	version string
	// dry requests must change nothing, so that nothing is recorded of them.
	dry bool
}

// verbs are what writers do, as often as they are listed.
var verbs = []verb{
	create, create, create, patch, patch, replace, replace, applyText, applyText, applyNote, applyNote,
	protect, expose, expose, remove, remove, read, read, readAll,
}

// readAll is a list of the key's namespace.
const readAll verb = "list"

const (
	// maxPause is the longest between two steps of a writer.
	maxPause = 400 * time.Millisecond
	// writesPerDryRun is how many requests there are for one that is a dry run.
	writesPerDryRun = 10
)

// writings are what a writer does in a round.
func writings(random *rand.Rand, actor string, count int) []writing {
	all := make([]writing, count)
	for i := range all {
		all[i] = writing{
			verb: pick(random, verbs), key: pick(random, keys), value: fmt.Sprintf("%s-%d", actor, i), pause: upTo(random, maxPause),
			version: pick(random, []string{firstVersion, laterVersion}), dry: random.IntN(writesPerDryRun) == 0,
		}
	}
	return all
}

// write does what a writer does in a round. What nobody has looked at is sent again: a round is as full as it is meant to be,
// however long the workspace is away.
func (c *consumer) write(ctx context.Context, actor int, all []writing, tally *tally) {
	for _, each := range all {
		if !sleep(ctx, each.pause) {
			return
		}
		for !c.writeOnce(ctx, actor, each, tally) {
			if !sleep(ctx, retryMove) {
				return
			}
			each.version = firstVersion
		}
	}
}

// writeOnce says whether somebody has looked at the request.
func (c *consumer) writeOnce(ctx context.Context, actor int, next writing, tally *tally) bool {
	if next.verb == readAll {
		return c.readAll(ctx, actor, next, tally)
	}
	if next.verb != replace {
		return c.do(ctx, actor, next, nil, tally).looked()
	}
	now := c.do(ctx, actor, writing{verb: read, key: next.key, version: next.version}, nil, tally)
	if now.object == nil {
		return now.looked()
	}
	c.do(ctx, actor, next, now.object, tally)
	return true
}

// do sends a request for an instance, and records what the answer says about it. now is what a replace is based on.
func (c *consumer) do(ctx context.Context, actor int, next writing, now *unstructured.Unstructured, tally *tally) answer {
	in := input{verb: next.verb, value: next.value}
	if now != nil {
		in.read = gadgetOf(now)
	}
	began := clock()
	a := c.request(ctx, next, now)
	c.ledger.answered(c, next, began, a)
	if a.looked() {
		tally.count(next.String(), a)
	}
	if out, tells := outputOf(in, next.key, a); tells && !next.dry {
		c.history.record(next.key, actor, began, in, out)
	}
	return a
}

func (w writing) String() string {
	if w.dry {
		return "dry run of " + string(w.verb)
	}
	return string(w.verb)
}

// request sends a request for an instance.
func (c *consumer) request(ctx context.Context, next writing, now *unstructured.Unstructured) answer {
	path, query := next.path(next.version), "?"
	if next.dry {
		query += "dryRun=All&"
	}
	text, note := map[string]any{"text": next.value}, map[string]any{noteField(next.version): next.value}
	switch next.verb {
	case create:
		return c.send(ctx, http.MethodPost, gadgetsPath(next.version, next.namespace)+query, jsonType, next.instance(text))
	case patch:
		return c.send(ctx, http.MethodPatch, path+query, mergePatch, map[string]any{"spec": text})
	case replace:
		_ = unstructured.SetNestedField(now.Object, next.value, "spec", "text")
		return c.send(ctx, http.MethodPut, path+query, jsonType, now)
	case applyText:
		return c.send(ctx, http.MethodPatch, path+query+"fieldManager=texts&force=true", applyPatch, next.instance(text))
	case applyNote:
		return c.send(ctx, http.MethodPatch, path+query+"fieldManager=notes&force=true", applyPatch, next.instance(note))
	case protect:
		return c.send(ctx, http.MethodPatch, path+query, mergePatch, annotated(v1alpha1.AnnotationProtected, "true"))
	case expose:
		return c.send(ctx, http.MethodPatch, path+query, mergePatch, annotated(v1alpha1.AnnotationProtected, nil))
	case remove:
		return c.send(ctx, http.MethodDelete, path+query, jsonType, nil)
	default:
		return c.get(ctx, path)
	}
}

// annotated is a patch that sets an annotation, or removes it.
func annotated(key string, value any) map[string]any {
	return map[string]any{"metadata": map[string]any{"annotations": map[string]any{key: value}}}
}

func (c *consumer) readAll(ctx context.Context, actor int, next writing, tally *tally) bool {
	began := clock()
	a := c.get(ctx, gadgetsPath(next.version, next.namespace))
	if !a.looked() {
		return false
	}
	tally.count(string(readAll), a)
	if a.err != nil {
		return true
	}
	if list, err := a.object.ToList(); err == nil {
		c.history.recordList(read, next.namespace, actor, began, list.Items)
	}
	return true
}

func (w writing) instance(spec map[string]any) map[string]any {
	return map[string]any{
		"apiVersion": group + "/" + w.version, "kind": kind,
		"metadata": map[string]any{"name": w.name, "namespace": w.namespace}, "spec": spec,
	}
}

// sleep says whether the time has passed without an end of the context.
func sleep(ctx context.Context, time_ time.Duration) bool {
	select {
	case <-time.After(time_):
		return true
	case <-ctx.Done():
		return false
	}
}
