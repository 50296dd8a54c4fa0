package hostaccess

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// linkTo serves what no real cluster would.
func linkTo(t *testing.T, serve http.HandlerFunc) *Link {
	t.Helper()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		serve(w, r)
	}))
	t.Cleanup(server.Close)
	allowed, err := dialer.Parse([]string{strings.TrimPrefix(server.URL, "https://")})
	if err != nil {
		t.Fatal(err)
	}
	authority := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	link, err := (&Connector{Allowed: allowed}).Dial(t.Context(), "provider", fmt.Appendf(nil, `
clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %s}}]
users: [{name: u, user: {token: t}}]
contexts: [{name: x, context: {cluster: c, user: u}}]`, server.URL, authority))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(link.Close)
	return link
}

func TestAnswersAreBounded(t *testing.T) {
	chunk := bytes.Repeat([]byte(" "), 1<<20)
	link := linkTo(t, func(w http.ResponseWriter, r *http.Request) {
		var mebibytes int
		_, _ = fmt.Sscan(r.URL.Query().Get("size"), &mebibytes)
		for range mebibytes {
			_, _ = w.Write(chunk)
		}
	})
	for accept, limit := range map[string]int{"application/json": maxObjectBytes, "application/json;as=PartialObjectMetadataList": maxListBytes} {
		for size, fits := range map[int]bool{limit >> 20: true, limit>>20 + 1: false} {
			_, err := link.client.Get().AbsPath("/").Param("size", fmt.Sprint(size)).SetHeader("Accept", accept).DoRaw(t.Context())
			if (err == nil) != fits {
				t.Errorf("%d MiB as %s: %v", size, accept, err)
			}
		}
	}
}

func TestOnlyWordsOfAServerAreKept(t *testing.T) {
	link := linkTo(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"gitVersion": "\u001b[2J", "metadata": {"uid": "one\ntwo"}}`)
	})
	contact, err := link.Probe(t.Context(), "")
	if problem := ProblemOf(err); contact != (Contact{}) || problem == nil || problem.Reason != v1alpha1.ReasonIdentityUnknown {
		t.Errorf("got %q, %v", contact, err)
	}
}

func TestHostsShareNoSchemaWhateverHashTheyClaim(t *testing.T) {
	planes, err := plane.New(plane.Config{Kcp: &rest.Config{Host: "https://kcp.invalid"}, Consumers: noConsumers{}})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"first", "second"} {
		link := linkTo(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, map[string]string{
				"/api/v1/namespaces/kube-system":                     `{"metadata": {"uid": "id"}}`,
				"/apis/core.kcp.io/v1alpha1/logicalclusters/cluster": `{}`,
				"/openapi/v3": `{"paths": {"api/v1": {"serverRelativeURL": "/openapi/v3/api/v1?hash=SAME"}}}`,
				"/api/v1":     `{"kind": "APIResourceList", "apiVersion": "v1", "resources": [{"name": "notes", "kind": "Note"}]}`,
				"/openapi/v3/api/v1": `{"components": {"schemas": {"Note": {"description": "` + name +
					`", "x-kubernetes-group-version-kind": [{"version": "v1", "kind": "Note"}]}}}}`,
			}[r.URL.Path])
		})
		connection, err := planes.ConnectHost(link.Config, v1alpha1.HostSpec{Identity: "id"})
		if err != nil {
			t.Fatal(err)
		}
		schemas, err := planes.WithHosts(oneHost{connection}).On(v1alpha1.HostKey{Cluster: "provider", Name: name}).Schemas(t.Context(), v1alpha1.TargetHost, v1alpha1.ExportKey{})
		if err != nil {
			t.Fatal(err)
		}
		if found, err := schemas.Resolve(t.Context(), schema.GroupVersionKind{Version: "v1", Kind: "Note"}); err != nil || found.Schema.Description != name {
			t.Errorf("the Host %s has the schema %+v, %v", name, found, err)
		}
	}
}

type noConsumers struct{ plane.Consumers }

type oneHost struct{ connection *plane.HostConnection }

func (h oneHost) Connection(context.Context, v1alpha1.HostKey) (*plane.HostConnection, error) {
	return h.connection, nil
}

func (h oneHost) Await(context.Context, v1alpha1.HostKey) *plane.HostConnection { return h.connection }

func TestAdviceAboutAHiddenIdentityNamesTheUserOfTheKubeconfig(t *testing.T) {
	for user, flag := range map[string]string{
		"krop":                      "",
		"system:serviceaccount:a:b": " --krop-user=system:serviceaccount:a:b",
		"https://issuer#me":         " --krop-user='https://issuer#me'",
		"two\nlines":                " --krop-user=NAME_OF_KROPS_USER",
		strings.Repeat("a", 257):    " --krop-user=NAME_OF_KROPS_USER",
	} {
		link := linkTo(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 403, "message": %q}`, fmt.Sprintf("User %q cannot get it", user))
		})
		_, err := link.Probe(t.Context(), "")
		if want := "`krop manifests host" + flag + "`"; err == nil || !strings.Contains(ProblemOf(err).Message, want) {
			t.Errorf("%q: got %v, want %s", user, err, want)
		}
	}
}
