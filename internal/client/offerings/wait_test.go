package offerings

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"k8s.io/client-go/rest"
)

// boundWorkspace has a ready binding to widgets. Its fields are kcp's other answers.
type boundWorkspace struct {
	discoveryCode, listCode int
	resources               string
}

func (b boundWorkspace) RoundTrip(r *http.Request) (*http.Response, error) {
	code, body := http.StatusOK, ""
	switch r.URL.Path {
	case "/apis":
		code, body = b.discoveryCode, `{"groups":[{"name":"example.org","versions":[{"version":"v1"}]}]}`
	case "/apis/example.org/v1":
		body = `{"apiVersion":"v1","kind":"APIResourceList","resources":[` + b.resources + `]}`
	case "/apis/example.org/v1/widgets":
		code = b.listCode
	default:
		body = `{"apiVersion":"apis.kcp.io/v1alpha2","kind":"APIBinding","status":{"conditions":[{"type":"Ready","status":"True"}],` +
			`"boundResources":[{"group":"example.org","resource":"widgets"}]}}`
	}
	header := http.Header{"Content-Type": {"application/json"}}
	return &http.Response{StatusCode: code, Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestBindWaitsUntilKubectlCanUseTheAPI(t *testing.T) {
	const readable = `{"name":"widgets","verbs":["get","list"]}`
	for name, c := range map[string]struct {
		boundWorkspace
		fault string
	}{
		"served":                      {boundWorkspace{200, 200, readable}, ""},
		"no right to list":            {boundWorkspace{200, 403, readable}, ""},
		"no right to read discovery":  {boundWorkspace{403, 200, ""}, ""},
		"a kind that has no list":     {boundWorkspace{200, 405, `{"name":"widgets","verbs":["create"]}`}, ""},
		"not in discovery":            {boundWorkspace{200, 200, ""}, "discovery lacks widgets.example.org"},
		"nor a right to list":         {boundWorkspace{200, 403, ""}, "discovery lacks widgets.example.org"},
		"in discovery, without verbs": {boundWorkspace{200, 200, `{"name":"widgets"}`}, "without verbs"},
		"only in discovery":           {boundWorkspace{200, 500, readable}, "listing widgets.example.org"},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, err := New(&rest.Config{Host: "https://kcp.invalid", Transport: c.boundWorkspace}, Options{})
			if err != nil {
				t.Fatal(err)
			}
			err = client.awaitUsable(t.Context(), "widgets")
			if (err == nil) != (c.fault == "") {
				t.Fatalf("%s: got %v", name, err)
			}
			if err != nil && !strings.Contains(err.Error(), c.fault) {
				t.Errorf("%s: got %v, want %q", name, err, c.fault)
			}
		})
	}
}
