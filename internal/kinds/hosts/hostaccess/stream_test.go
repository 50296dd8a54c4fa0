package hostaccess

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/channel"
)

func TestAStreamToAHostUsesItsLinkWithoutTheBoundOfAnswers(t *testing.T) {
	link := linkTo(t, func(w http.ResponseWriter, r *http.Request) {
		if !channel.IsUpgrade(r) {
			fmt.Fprint(w, `{"metadata": {"uid": "id"}}`)
			return
		}
		conn, err := channel.Accept(w, r)
		if err != nil || r.Header.Get("Authorization") != "Bearer t" || r.URL.Path != "/api/v1/namespaces/a/pods/b/exec" {
			t.Errorf("got %s, %v", r.URL, err)
			return
		}
		defer conn.Abort()
		_, _ = conn.Writer(channel.Stdout).Write(make([]byte, maxListBytes+1))
		_, _, _ = conn.Receive()
	})
	planes, err := plane.New(plane.Config{Kcp: &rest.Config{Host: "https://kcp.invalid"}, Consumers: noConsumers{}})
	if err != nil {
		t.Fatal(err)
	}
	connection, err := planes.ConnectHost(link.Config, v1alpha1.HostSpec{Identity: "id"})
	if err != nil {
		t.Fatal(err)
	}
	dial := func() (*channel.Conn, error) {
		to := plane.PodStream{Pod: plane.Object{GVR: workloads.Pods, Namespace: "a", Name: "b"}, Subresource: "exec", Protocol: channel.Protocol}
		return planes.WithHosts(oneHost{connection}).Dial(t.Context(), v1alpha1.HostKey{Cluster: "provider", Name: "one"}, to)
	}
	conn, err := dial()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Abort()
	for received := 0; received <= maxListBytes; {
		_, data, err := conn.Receive()
		if err != nil {
			t.Fatalf("after %d bytes: %v", received, err)
		}
		received += len(data)
	}

	link.Close() // only connections of the link's dialer end with it
	if err := conn.Output(io.Discard, io.Discard); err == nil {
		t.Error("the stream has outlived its link")
	}
	if _, err := dial(); err == nil {
		t.Error("a stream has bypassed the dialer")
	}
}
