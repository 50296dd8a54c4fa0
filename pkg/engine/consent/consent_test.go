package consent_test

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/engine/consent"
)

func TestAConsentCountsForOneChange(t *testing.T) {
	of, tied, other := consent.DataLoss, consent.Tie("disk", "this change"), consent.Tie("disk", "another change")
	for name, c := range map[string]struct {
		before, after, once string
		accepts             bool
	}{
		"nothing":                       {},
		"an id that is added":           {before: "cache", after: "cache, disk", accepts: true},
		"an id that is left":            {before: "disk", after: "cache,disk"},
		"another id":                    {after: "disks"},
		"the tied value, just added":    {after: tied, accepts: true},
		"the tied value, set before":    {before: tied, after: tied, accepts: true},
		"the tied value, taken back":    {before: tied},
		"the value of another change":   {after: other},
		"an id for one write":           {before: "disk", after: "disk", once: "disk", accepts: true},
		"the tied value for one write":  {once: tied, accepts: true},
		"another change, for one write": {once: other},
	} {
		write := consent.Write{Before: map[string]string{of.Key: c.before}, After: map[string]string{of.Key: c.after, of.OnceKey: c.once}}
		if got := write.Accepts(of, tied); got != c.accepts {
			t.Errorf("%s: accepted: %t", name, got)
		}
	}
}

func TestTheAdviceSaysWhyAValueDoesNotCount(t *testing.T) {
	left := map[string]string{consent.DataLoss.Key: "disk"}
	tied := consent.Tie("disk", "change")
	advice := consent.Write{Before: left, After: left}.Advice(consent.DataLoss, []string{tied})
	if !strings.Contains(advice, tied) || !strings.Contains(advice, `"disk" is from an earlier write`) {
		t.Error(advice)
	}
}
