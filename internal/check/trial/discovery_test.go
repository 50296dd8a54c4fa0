package trial

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/internal/client/discovered"
)

// installation has each object, and calls it ready, until it is deleted.
type installation struct {
	// kinds and verbs are those of discovery.
	kinds, verbs []string
	// deleted are the last parts of paths.
	deleted map[string]bool
	// fault may answer first.
	fault func(*http.Request) (answer, bool)
}

func newInstallation() *installation {
	return &installation{kinds: []string{trials.plural, claimants.plural, spares.plural}, verbs: instanceVerbs, deleted: map[string]bool{}}
}

func (i *installation) answer(r *http.Request) answer {
	if i.fault != nil {
		if got, isFaulty := i.fault(r); isFaulty {
			return got
		}
	}
	name, _, _ := strings.Cut(path.Base(r.URL.Path), ".") // a child or an export goes with its namesake
	switch {
	case name == "apis":
		return ofKcp(200, `{"groups":[{"name":"krop-trial-1.example.org","versions":[{"version":"v1"}]}]}`)
	case name == "v1":
		return i.resources()
	case r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, bindingsPath):
		return ofKcp(200, `{"apiVersion":"v1","kind":"List","items":[]}`)
	case strings.HasSuffix(r.URL.Path, cachedResourcesPath), i.deleted[name]:
		return ofKrop(404, "")
	case r.Method == http.MethodDelete:
		i.deleted[name] = true
	}
	const object = `{"apiVersion":"v1","kind":"Object","data":{"text":%q},"status":{"record":%q,"conditions":[{"type":"Ready","status":"True"}]}}`
	return ofKrop(200, fmt.Sprintf(object, orderedText, name+".record"))
}

func (i *installation) resources() answer {
	verbs, _ := json.Marshal(i.verbs)
	var items []string
	for _, kind := range i.kinds {
		items = append(items, fmt.Sprintf(`{"name":%q,"verbs":%s}`, kind, verbs))
	}
	return ofKcp(200, `{"apiVersion":"v1","kind":"APIResourceList","resources":[`+strings.Join(items, ",")+`]}`)
}

// play runs one step of an order. It wants the step to pass if fault is empty, and else to fail with these words.
func (i *installation) play(t *testing.T, name, fault string) setupcheck.Outcome {
	t.Helper()
	o := orderOn(i.answer)
	o.REST = &rest.Config{Host: o.server.address.String(), Transport: answers(i.answer)}
	var got setupcheck.Outcome
	for _, s := range append(o.steps(), o.lastSteps()...) {
		if s.name == name {
			got = o.attempt(t.Context(), s)
		}
	}
	want := setupcheck.Failed
	if fault == "" {
		want = setupcheck.OK
	}
	if got.Result != want || !strings.Contains(got.Message, fault) {
		t.Errorf("%s: got %+v, want %s %q", name, got, want, fault)
	}
	return got
}

func TestEachAPIHasToBeInDiscoveryWithAllVerbs(t *testing.T) {
	for _, name := range []string{"discovery", "second-api", "withdraw"} {
		synctest.Test(t, func(t *testing.T) {
			newInstallation().play(t, name, "")

			hiding := newInstallation()
			hiding.kinds = nil
			if got := hiding.play(t, name, "discovery lacks"); got.Action != discovered.Repair {
				t.Errorf("%s advises %q", name, got.Action)
			}

			readOnly := newInstallation()
			readOnly.verbs = []string{"get", "list", "watch"}
			readOnly.play(t, name, "without create, delete")
		})
	}
}

func TestADeletedNamespaceHasToTakeInstanceAndChildren(t *testing.T) {
	for left, fault := range map[string]string{"nothing": "", "-in-namespace": "left its instance behind", ".record": "provider's workspace still exists"} {
		synctest.Test(t, func(t *testing.T) {
			i := newInstallation()
			i.fault = func(r *http.Request) (answer, bool) {
				isCollected := len(i.deleted) > 0 && !strings.HasSuffix(r.URL.Path, left)
				return ofKrop(404, ""), isCollected
			}
			i.play(t, "namespace", fault)
		})
	}
}

// A newer kcp empties its cache some time after the export has gone.
func TestALaterAPIHasToOutliveWhatKcpDoesAfterAWithdrawal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := newInstallation()
		purge := time.Now().Add(time.Minute)
		i.fault = func(r *http.Request) (answer, bool) {
			if time.Now().Before(purge) {
				const cached = `{"items":[{"metadata":{"ownerReferences":[{"name":"trials.krop-trial-1.example.org"}]}}]}`
				return ofKcp(200, cached), strings.HasSuffix(r.URL.Path, cachedResourcesPath)
			}
			return ofKcp(500, `{"message":"error resolving resource"}`), i.deleted[trials.plural] && strings.Contains(r.URL.Path, inNamespace+"/"+spares.plural)
		}
		i.play(t, "withdraw", "error resolving resource")
	})
}
