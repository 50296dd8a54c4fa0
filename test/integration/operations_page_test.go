package integration

import (
	"context"
	"fmt"
	"net"
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/structpb"
)

// reporter is a function with an output and a result. function-go-templating can return neither.
type reporter struct {
	fnv1.UnimplementedFunctionRunnerServiceServer
}

func (reporter) RunFunction(_ context.Context, request *fnv1.RunFunctionRequest) (*fnv1.RunFunctionResponse, error) {
	output, err := structpb.NewStruct(map[string]any{"pulled": "<i>three</i>"})
	return &fnv1.RunFunctionResponse{
		Meta: &fnv1.ResponseMeta{Tag: request.GetMeta().GetTag()}, Desired: request.GetDesired(), Output: output,
		Results: []*fnv1.Result{{Severity: fnv1.Severity_SEVERITY_NORMAL, Message: "the bed is clean"}},
	}, err
}

// reporting serves a reporter, and returns a step that calls it.
func reporting(provider actor) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(provider.t, err)
	server := grpc.NewServer()
	fnv1.RegisterFunctionRunnerServiceServer(server, reporter{})
	go func() { _ = server.Serve(listener) }() // a failure shows in the run
	provider.t.Cleanup(server.Stop)
	provider.applies(fmt.Sprintf("apiVersion: krop.opendefense.cloud/v1alpha1\nkind: Function\nmetadata: {name: reporter}\nspec: {address: %q, plaintext: true}", listener.Addr()))
	provider.t.Cleanup(func() { // the test's context has ended by then
		_, err := bed.Kubectl(provider.user).Run(context.Background(), "delete", "function", "reporter")
		must(provider.t, err)
	})
	return "- {name: report, function: reporter}"
}

func TestPageShowsOperationsAndTheirRuns(t *testing.T) {
	t.Parallel()
	const markup = "<b>nettles</b>"
	c := newChore(t, "weeding")
	c.lastStep = reporting(c.provider)
	c.plant(c.east, "daisy", "nettle")
	c.define(`{{ if eq $object.metadata.name "nettle" }}{{ fail "`+markup+`" }}{{ end }}`+choreNote("weeded"),
		forPlants, `schedule: "0 3 * * *"`, onlyByRequest, withoutRetries, writesNotes)

	page := openUI(t, gardener)
	page.Click("link", "Operations")
	page.See("cell", "0 3 * * *")
	page.Click("searchbox", "Filter") // the rows of other tests come and go
	page.Type(c.name)
	page.Click("link", c.name)
	page.See("heading", "Operation weeding")
	page.Text("Suspended")
	page.Text("It has no runs yet.")

	wantTexts(t, c.run(1), "step report says: the bed is clean", "output of step report:\n    pulled: <i>three</i>")
	page.See("cell", "1 succeeded, 1 failed, 0 skipped of 2")
	page.Text("Failing: ")
	wantTexts(t, c.provider.kubectl("get", "operation", c.name), "FAILING", "Failed     True")
	run := c.runs()[0].Name
	page.Click("link", run)
	page.See("heading", "Run "+run)
	page.Text(markup)
	page.See("cell", c.east.user.Workspace()+"/default/nettle")
	page.Gone("StaticText", c.east.cluster())
	page.Text("Finished")
	page.Screenshot("run")
	page.Click("link", c.provider.kubectl("get", "operationruns", "-o", `jsonpath={.items[?(@.spec.instance.name=="daisy")].metadata.name}`))
	page.See("heading", "Writes")
	page.See("cell", "ConfigMap")
	page.See("cell", "Yes")
	page.Text("the bed is clean")
	page.See("heading", "Output of step report")
	page.Text("<i>three</i>")
}

// A role from before operations existed.
const blueprintReader = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: blueprint-reader}
rules:
- {nonResourceURLs: ["/"], verbs: [access]}
- {apiGroups: [krop.opendefense.cloud], resources: [resourcegraphdefinitions, graphrevisions], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: blueprint-reader}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: blueprint-reader}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: apprentice}]
`

func TestPageShowsPipelinesToWhoeverMayNotReadOperations(t *testing.T) {
	t.Parallel()
	must(t, gardensReady())
	must(t, bed.Apply(t.Context(), gardener, blueprintReader))
	eventually(t, "kcp knows the role", func() error {
		_, err := bed.Kubectl(gardener).Run(t.Context(), "get", "rgd", "--as=apprentice")
		return err
	})
	page := openUI(t, gardener, "--as=apprentice")
	page.Click("link", "Operations")
	page.Text("is forbidden")
	page.Gone("StaticText", "There are no operations")

	page.Click("link", "Blueprints")
	page.Click("link", "seeds")
	page.See("heading", "Pipeline")
	page.See("columnheader", "Function")
	page.See("cell", "sow")
	page.See("cell", "soak (conditional)")
	page.See("cell", "go-templating")
	page.See("button", "Produced by the pipeline")
}
