package check

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"testing"
)

func TestWhatAPackageLacksIsFound(t *testing.T) {
	layer := []byte("layer")
	manifest := fmt.Appendf(nil, `{"layers": [{"digest": "sha256:%x"}]}`, sha256.Sum256(layer))
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(manifest))
	for name, c := range map[string]struct {
		owner, layer, blueprint, ready, want string
	}{
		"nothing":                      {"provider", "layer", "db", "True", "[] 0"},
		"content of its own workspace": {"other", "layer", "db", "True", "[Unreadable] 0"},
		"an intact layer":              {"provider", "later", "db", "True", "[Unreadable] 0"},
		"a blueprint":                  {"provider", "layer", "other", "True", "[Stale] 0"},
		"readiness":                    {"provider", "layer", "other", "False", "[] 1"},
	} {
		l := &look{own: ownObjects{}}
		content, _ := json.Marshal(map[string][]byte{"manifest": manifest, "layer": []byte(c.layer)})
		for at, value := range map[location]string{
			{cluster: "home", GroupResource: packageContents, namespace: c.owner, name: digest}: string(content),
			{cluster: "provider", GroupResource: blueprintKinds, name: c.blueprint}:             `{}`,
			{cluster: "provider", GroupResource: packageKinds, name: "db"}: fmt.Sprintf(`{"status": {"revisions": [{"packages": [{"digest": %q}]}],
				"objects": [{"kind": "ResourceGraphDefinition", "name": "db"}], "conditions": [{"type": "Ready", "status": %q}]}}`, digest, c.ready),
		} {
			if err := l.decode("", at, []byte(value)); err != nil {
				t.Fatal(err)
			}
		}
		l.checkPackages()
		var problems []Problem
		for _, found := range l.report.Differences {
			problems = append(problems, found.Problem)
		}
		if got := fmt.Sprintf("%v %d", problems, len(l.report.NotChecked)); got != c.want {
			t.Errorf("it lacks %s: got %s, want %s", name, got, c.want)
		}
	}
}
