package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/transport/channel"
)

// The test bed's nodes neither end a command's input nor report its exit code.
func TestExecEndsTheInputAndExitsAsTheCommand(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			fmt.Fprint(w, `{"ticket": "T"}`)
			return
		}
		conn, err := channel.Accept(w, r)
		if err != nil {
			t.Error(err)
			return
		}
		fmt.Fprintf(conn.Writer(channel.Stdout), "%s %s ", r.URL, r.Header.Get(wire.TicketHeader))
		for id, data, err := conn.Receive(); err == nil && id != channel.End; id, data, err = conn.Receive() {
			_ = conn.Send(channel.Stdout, data)
		}
		conn.Finish(channel.Exited(3))
	}))
	defer server.Close()
	config := &rest.Config{Host: server.URL}
	instance := exposing{config: config, Info: &resource.Info{
		Client: discovery.NewDiscoveryClientForConfigOrDie(config).RESTClient(), Name: "a",
		Mapping: &meta.RESTMapping{Resource: schema.GroupVersionResource{Resource: "shops"}, Scope: meta.RESTScopeRoot},
	}}
	var out strings.Builder
	command := &cobra.Command{}
	command.SetContext(t.Context())
	command.SetIn(strings.NewReader("input"))
	command.SetOut(&out)
	err := execIn(command, instance, wire.AccessOptions{Command: []string{"cat", "-"}, Stdin: true})
	exit, _ := errors.AsType[*Exit](err)
	if exit == nil || exit.Code != 3 || !strings.HasPrefix(out.String(), "/shops/a/exec?command=cat&command=-&stdin=true") || !strings.HasSuffix(out.String(), " T input") {
		t.Errorf("got %q, %v", &out, err)
	}
}
