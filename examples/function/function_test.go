package main

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/credentials/insecure"

	"go.opendefense.cloud/krop/internal/cli"
)

// render runs krop render with the blueprint, the function, and objects on standard input.
func render(t *testing.T, objects string) (string, error) {
	t.Helper()
	return krop(t, objects, "render", "-f", "blueprint.yaml", "-f", "-")
}

func krop(t *testing.T, stdin string, args ...string) (string, error) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := newServer(insecure.NewCredentials())
	defer server.Stop()
	go func() { _ = server.Serve(listener) }()
	var out strings.Builder
	root := &cobra.Command{Use: "krop", SilenceUsage: true, SilenceErrors: true}
	cli.AddTo(root)
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(append(args, "--function", "subnets="+listener.Addr().String()))
	err = root.Execute()
	return out.String(), err
}

func office(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("office.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestTheCasesPass(t *testing.T) {
	if out, err := krop(t, "", "test", "."); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestEachSubnetGetsAFreeRange(t *testing.T) {
	out, err := render(t, office(t))
	for _, want := range []string{"range: 10.0.0.0/28", "range: 10.0.0.128/25", "name: office-subnet-staff", "allocated: 2"} {
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("want %q, got %v:\n%s", want, err, out)
		}
	}
}

func TestANewSubnetMovesNoOther(t *testing.T) {
	children, err := render(t, office(t))
	if err != nil {
		t.Fatal(err, children)
	}
	out, err := render(t, office(t)+"    guests: 28\n"+children)
	if err != nil || !strings.Contains(out, "range: 10.0.0.16/28\nkind: ConfigMap\nmetadata:\n  annotations:\n    crossplane.io/composition-resource-name: guests") {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestTheTemplateReadsTheSubnets(t *testing.T) {
	children, err := render(t, office(t))
	if err != nil {
		t.Fatal(err, children)
	}
	if out, err := render(t, office(t)+children); err != nil || !strings.Contains(out, "ranges: 10.0.0.0/28,10.0.0.128/25") {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestAFullNetworkIsRejected(t *testing.T) {
	out, err := render(t, office(t)+"    visitors: 25\n")
	if err == nil || !strings.Contains(out, `step "allocate": 10.0.0.0/24 has no room for the subnet "visitors" with /25`) {
		t.Errorf("%v:\n%s", err, out)
	}
}
