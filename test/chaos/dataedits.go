package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	depotsBlueprintPath = blueprintsPath + "/depots"
	readsTracing        = `annotations: {tracing: "${tracing.metadata.name}"}, `
)

// depotEdits replace texts in depots.yaml. All but the first take data out of the plan, and none allows its loss.
var depotEdits = []struct {
	name    string
	replace []string
}{
	{"change a label", nil},
	{"rename the Namespace", []string{"name: space,", "name: room,"}},
	{"rename the custom resources", []string{"shelf-", "rack-"}},
	{"rename the generated Secret", []string{"name: login,", "name: account,"}},
	{"give the Namespace another id", []string{"id: space", "id: room"}},
	{"give the custom resources another id", []string{"id: shelves", "id: racks"}},
	{"have the Namespace read an option", []string{"name: space,", readsTracing + "name: space,"}},
	{"have the StatefulSet read an option", []string{"name: server,", readsTracing + "name: server,"}},
	{"have the custom resources read an option", []string{`name: "shelf-`, readsTracing + `name: "shelf-`}},
}

// editDepots does what the provider does in a round. Half of the edits are harmless, so that instances change their revisions.
func (r *dataRun) editDepots(ctx context.Context, random *rand.Rand) error {
	for range movesPerRound {
		waitFor(ctx, upTo(random, longestCalm))
		next, label := depotEdits[random.IntN(2)*random.IntN(len(depotEdits))], fmt.Sprint("edit: e", random.IntN(many))
		if r.skips(next.name) {
			continue
		}
		text := strings.NewReplacer(next.replace...).Replace(strings.ReplaceAll(depotsBlueprint, "edit: first", label))
		var a answer
		if err := until(ctx, patience, func(ctx context.Context) error {
			if a = r.applyDepots(ctx, text); a.outcome == rejected && strings.Contains(a.err.Error(), v1alpha1.AnnotationAllowDataLoss) {
				return nil
			}
			return a.err
		}); err != nil {
			return fmt.Errorf("the provider can't %s: %w", next.name, err)
		}
		r.say("provider: %s: %s", next.name, a.outcome)
		r.tally.moved(move(next.name + ": " + string(a.outcome)))
	}
	return nil
}

func (r *dataRun) applyDepots(ctx context.Context, text string) answer {
	body, err := yaml.ToJSON([]byte(text))
	if err != nil {
		return answer{outcome: rejected, err: err}
	}
	return r.author.send(ctx, http.MethodPatch, depotsBlueprintPath+forcedApply, applyPatch, json.RawMessage(body))
}

// rolloutIsOver fails while instances may still get another revision. After a restore to that time, their latest specs alone would
// not end their holds.
func (r *dataRun) rolloutIsOver(ctx context.Context) error {
	a := r.author.get(ctx, depotsBlueprintPath)
	if a.err != nil {
		return a.err
	}
	if state, _, _ := unstructured.NestedString(a.object.Object, "status", "rollout", "state"); state == string(v1alpha1.RolloutProgressing) {
		return errors.New("the rollout is not over")
	}
	return nil
}
