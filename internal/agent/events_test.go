package agent

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"

	"k8s.io/client-go/util/workqueue"

	"go.opendefense.cloud/krop/internal/agent/instance"
)

func TestWaitingEventsAreBoundedAndPastOnesLeaveRoom(t *testing.T) {
	waiting := eventQueue{workqueue.NewTyped[instance.RemoteEvent]()}
	defer waiting.ShutDown()
	flood := func(isPast bool) int {
		for i := range 2 * maxWaitingEvents {
			waiting.offer(instance.RemoteEvent{Key: instance.Key{Name: strconv.Itoa(i)}, IsPast: isPast})
		}
		return waiting.Len()
	}
	if past, all := flood(true), flood(false); past != maxWaitingEvents/2 || all != maxWaitingEvents {
		t.Errorf("%d past events wait, and %d in all", past, all)
	}
}

func TestAPassKeepsAFewWarningsOfAcceptedWrites(t *testing.T) {
	var warned passWarnings
	ctx := context.WithValue(t.Context(), passWarningsKey{}, &warned)
	answer := func(method, path string, code int, texts ...string) {
		response := &http.Response{StatusCode: code, Header: http.Header{}}
		for _, text := range texts {
			response.Header.Add("Warning", fmt.Sprintf("299 - %q", text))
		}
		noteWarnings(httptest.NewRequestWithContext(ctx, method, path, nil), response)
	}
	answer(http.MethodGet, "/a", http.StatusNotFound, "deprecated")
	answer(http.MethodPatch, "/a?dryRun=All", http.StatusOK, "tried")
	answer(http.MethodPatch, "/a", http.StatusConflict, "rejected")
	answer(http.MethodPatch, "/a", http.StatusCreated, "deprecated", "1", "1", "2", "3", "4", "5", "6")
	if want := []string{"1", "2", "3", "4", "5"}; !slices.Equal(warned.ofWrites, want) {
		t.Errorf("got %q, want %q", warned.ofWrites, want)
	}
}
