package shards

import (
	"context"
	"encoding/json"
	"testing"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestTheTrialOrdersWithinAndAcrossShards(t *testing.T) {
	s := newScene(t)
	steps, err := s.runTrial()
	s.must(err)
	for _, subject := range []string{root, beta, root + " from " + beta, beta + " from " + root} {
		for _, name := range []string{"bind", "discovery", "claim", "delete", "namespace", "withdraw"} {
			if got := steps[name+" "+subject]; got.Result != setupcheck.OK {
				t.Errorf("%s %s: %+v", name, subject, got)
			}
		}
	}
}

func TestTheTrialNamesTheShardWithoutARoute(t *testing.T) {
	s := newScene(t)
	s.step("meanwhile", func(s scene) {
		s.finally(func(ctx context.Context) error { return bed.Shard(beta).Route(ctx, testbed.Routed) })
		s.must(bed.Shard(beta).Route(s.Context(), testbed.Unrouted))
		steps, err := s.runTrial()
		if err == nil || steps["delete "+root].Result != setupcheck.OK {
			s.Errorf("got %v, want a failure on %s only", err, beta)
		}
		s.must(mentions(steps["prepare "+beta].Action, "/services/krop/"))
	})
	s.awaitNoneNamed()
}

// runTrial returns the outcomes by their titles, and the error of the command.
func (s scene) runTrial() (map[string]setupcheck.Outcome, error) {
	output, err := bed.Kubectl(testbed.Admin).Run(s.Context(), "krop", "check", "--trial=root", "-o=json")
	s.Logf("\n%s", output.Stderr)
	var report setupcheck.Report
	s.must(json.Unmarshal([]byte(output.Stdout), &report))
	steps := map[string]setupcheck.Outcome{}
	for _, step := range report.Steps {
		steps[step.Title()] = step.Outcome
	}
	return steps, err
}
