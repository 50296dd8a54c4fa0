package childcache

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

const listTime = time.Minute

// slowLists takes listTime for each list, which has the objects and the version 9. They are written as name@version.
type slowLists struct {
	objects string
	events  *io.PipeWriter
}

func objectText(object string) string {
	name, version, _ := strings.Cut(object, "@")
	return fmt.Sprintf(`{"metadata":{"name":%q,"resourceVersion":%q}}`, name, version)
}

func (s *slowLists) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Query().Has("watch") {
		body, events := io.Pipe()
		s.events = events
		context.AfterFunc(r.Context(), func() { _ = events.CloseWithError(r.Context().Err()) })
		return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
	}
	var items []string
	for object := range strings.FieldsSeq(s.objects) {
		items = append(items, objectText(object))
	}
	version := 9
	if s.events == nil {
		version = 2
	}
	time.Sleep(listTime)
	page := fmt.Sprintf(`{"items":[%s],"kind":"ConfigMapList","metadata":{"resourceVersion":"%d"}}`, strings.Join(items, ","), version)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(page))}, nil
}

func TestAnAuditStopsNoEventsAndEndsOnlyAWatchThatHasLostOne(t *testing.T) {
	for name, test := range map[string]struct {
		listed, event string
		after         time.Duration
		isKept        bool
	}{
		"no change":               {"a@1 b@2", "", 0, true},
		"a change meanwhile":      {"a@1 b@2", "MODIFIED b@10", time.Second, true},
		"a watch that is behind":  {"a@1 b@3", "MODIFIED b@3", listTime + time.Second, true},
		"a deletion that is told": {"a@1", "DELETED b@3", time.Second, true},
		"a lost change":           {"a@1 b@3", "", 0, false},
		"one among others":        {"a@4 b@3", "MODIFIED a@4", time.Second, false},
		"a lost creation":         {"a@1 b@2 c@3", "", 0, false},
		"a lost deletion":         {"a@1", "", 0, false},
		"a restored server":       {"a@1 b@1", "", 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, c, of := &slowLists{objects: "a@1 b@2"}, New(DefaultBytes), selected
				of.Labels = labels.Everything()
				client, err := rest.UnversionedRESTClientFor(metadata.ConfigFor(&rest.Config{Host: "http://127.0.0.1", Transport: server}))
				if err != nil {
					t.Fatal(err)
				}
				source := c.Source(of, client.Get)
				if _, err := source.ListWithContext(t.Context(), metav1.ListOptions{}); err != nil {
					t.Fatal(err)
				}
				events, err := source.WatchWithContext(t.Context(), metav1.ListOptions{TimeoutSeconds: new(int64(3600))})
				if err != nil {
					t.Fatal(err)
				}
				defer events.Stop()
				server.objects = test.listed
				c.Audit(of.GVR, "any", 0)
				if kind, object, has := strings.Cut(test.event, " "); has {
					time.Sleep(test.after)
					_, _ = fmt.Fprintf(server.events, `{"type":%q,"object":%s}`, kind, objectText(object))
					if event := <-events.ResultChan(); string(event.Type) != kind {
						t.Errorf("got the event %v during the audit", event)
					}
				}
				time.Sleep(2 * listTime)
				if isKept := c.Get(scope, Name{Name: "a"}, 0) != nil; isKept != test.isKept {
					t.Errorf("the watch is kept: %t", isKept)
				}
			})
		})
	}
}
