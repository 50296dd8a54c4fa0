package trial

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
)

// parent has the trial's id in the label of each workspace, by name. Its krop is not ready, and its answers to creates get lost.
type parent map[string]string

func (p parent) answer(r *http.Request) answer {
	name := path.Base(r.URL.Path)
	id, exists := p[name]
	switch {
	case !strings.Contains(r.URL.Path, workspacesPath):
		return ofKcp(503, "")
	case r.Method == http.MethodPost:
		return ofKcp(502, "")
	case !exists:
		return ofKcp(404, "")
	case r.Method == http.MethodDelete:
		var options metav1.DeleteOptions
		err := json.NewDecoder(r.Body).Decode(&options)
		if err != nil || options.Preconditions == nil || string(*options.Preconditions.UID) != name {
			return ofKcp(409, "")
		}
		delete(p, name)
	}
	return ofKcp(200, fmt.Sprintf(`{"metadata":{"uid":%q,"labels":{%q:%q}},"status":{"phase":"Ready"}}`, name, labelTrial, id))
}

func siteWithLostCreates(t *testing.T, user answers) *site {
	t.Helper()
	s := orderOn(user).at
	for _, w := range s.workspaces() {
		if s.createWorkspace(t.Context(), w, s.shard) == nil {
			t.Fatal("the answer was not lost")
		}
	}
	return s
}

const ownProvider = "krop-trial-mine-provider-1"

func TestTheTrialTouchesOnlyItsOwnWorkspaces(t *testing.T) {
	others := parent{"krop-trial-mine-consumer-1": "", "krop-trial-other-provider-1": "other", "copy": "mine"}
	all := maps.Clone(others)
	all[ownProvider] = "mine"
	s := siteWithLostCreates(t, all.answer)
	if err := s.checkWorkspace(t.Context(), s.consumer); err == nil || isPendingOrBusy(err) {
		t.Errorf("the trial goes on in somebody else's workspace: %v", err)
	}
	got := s.cleanUp(t.Context())
	if got.Result != setupcheck.OK || got.Warning != "" || !maps.Equal(all, others) {
		t.Errorf("got %+v, and %v is left", got, all)
	}
}

func TestWorkspacesAreDeletedWhileKropIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := parent{ownProvider: "mine"}
		s := siteWithLostCreates(t, all.answer)
		s.requested = []blueprint{trials}
		got := s.cleanUp(t.Context())
		if got.Result != setupcheck.Failed || len(all) > 0 {
			t.Errorf("got %+v, and %v is left", got, all)
		}
	})
}

func TestTheCleanupSaysHowToFindWhatIsLeft(t *testing.T) {
	for code, want := range map[int]setupcheck.Result{http.StatusOK: setupcheck.OK, http.StatusForbidden: setupcheck.Failed} {
		synctest.Test(t, func(t *testing.T) {
			got := siteWithLostCreates(t, func(r *http.Request) answer {
				if r.Method == http.MethodDelete {
					return ofKcp(code, "")
				}
				return parent{ownProvider: "mine"}.answer(r)
			}).cleanUp(t.Context())
			if got.Result != want || !strings.Contains(got.Action+got.Warning, "-l "+labelTrial+"=mine") {
				t.Errorf("%d: got %+v", code, got)
			}
		})
	}
}

func TestAWorkspaceIsNotDeletedWhileKcpSchedulesIt(t *testing.T) {
	for _, takes := range []time.Duration{5 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			all, began := parent{ownProvider: "mine"}, time.Now()
			siteWithLostCreates(t, func(r *http.Request) answer {
				if r.Method == http.MethodDelete && time.Since(began) < min(takes, cleanupTimeout) {
					t.Errorf("it is deleted after %s", time.Since(began))
				}
				if r.Method == http.MethodGet && all[path.Base(r.URL.Path)] != "" && time.Since(began) < takes {
					return ofKcp(200, fmt.Sprintf(`{"metadata":{"uid":%q,"labels":{%q:"mine"}},"status":{"phase":"Scheduling"}}`, ownProvider, labelTrial))
				}
				return all.answer(r)
			}).cleanUp(t.Context())
			if len(all) > 0 {
				t.Errorf("%v is left", all)
			}
		})
	}
}
