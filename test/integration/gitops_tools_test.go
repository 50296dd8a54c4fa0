package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/utils"
	lua "github.com/yuin/gopher-lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	ctrlclient "sigs.k8s.io/controller-runtime/pkg/client"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/integration/internal/helm"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	gitopsProvider testbed.User = "gitops-provider"
	gitopsConsumer testbed.User = "gitops-consumer"
	// gitopsFutileWait is how long a tool waits for what must not happen.
	gitopsFutileWait = 4 * time.Second
	gitopsPoll       = 200 * time.Millisecond
)

var gitopsReady = sync.OnceValue(func() error {
	ctx := context.Background()
	for _, step := range []func() error{
		func() error { return bed.AddProvider(ctx, gitopsProvider) },
		func() error { return bed.AddConsumer(ctx, gitopsConsumer, gitopsProvider) },
		func() error { return gitopsRetry(gitopsProvider, "apply", "-f", testdata("gitops/nets.yaml")) },
		func() error { return gitopsBind(gitopsProvider, "nets") },
		func() error { return gitopsRetry(gitopsProvider, "apply", "-f", testdata("gitops/readers.yaml")) },
		func() error { return gitopsBind(gitopsConsumer, "nets", "teams", "apps", "sites") },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
})

func gitopsRetry(user testbed.User, args ...string) error {
	return poll.Within(eventTimeout).Until(context.Background(), func() error {
		_, err := bed.Kubectl(user).Run(context.Background(), args...)
		return err
	})
}

func gitopsBind(user testbed.User, plurals ...string) error {
	for _, plural := range plurals {
		if err := bed.Bind(context.Background(), user, gitopsProvider, plural); err != nil {
			return err
		}
	}
	return gitopsRetry(user, "get", strings.Join(plurals, ","))
}

// gitopsScene is a user with Helm and Flux, in a namespace of its own.
type gitopsScene struct {
	actor
	space string
	helm  *helm.Release
	flux  *ssa.ResourceManager
	// remote is the same namespace in the workspace, if the user works in a connected cluster.
	remote *gitopsScene
}

func (s gitopsScene) workspace() gitopsScene {
	if s.remote != nil {
		return *s.remote
	}
	return s
}

// afterSync checks what holds at once in a workspace, and after the agent's next pass in a cluster.
func (s gitopsScene) afterSync(check func() error) {
	s.t.Helper()
	if s.remote == nil {
		must(s.t, check())
		return
	}
	eventually(s.t, "the agent's pass", check)
}

func newGitopsScene(t *testing.T, user testbed.User, space string) gitopsScene {
	t.Helper()
	must(t, gitopsReady())
	s := gitopsScene{actor: as(t, user), space: space}
	s.kubectl("create", "namespace", space)
	config, err := bed.Config(user)
	must(t, err)
	config.WarningHandler = rest.NoWarnings{}
	client, err := ctrlclient.New(config, ctrlclient.Options{})
	must(t, err)
	s.flux = ssa.NewResourceManager(client, polling.NewStatusPoller(client, client.RESTMapper(), polling.Options{}),
		ssa.Owner{Field: "kustomize-controller", Group: "kustomize.toolkit.fluxcd.io"})
	s.helm, err = helm.Open(bed.Kubeconfig(user), space, "release")
	must(t, err)
	return s
}

// instance is a manifest.
func (s gitopsScene) instance(kind, name, spec string) string {
	return fmt.Sprintf("---\napiVersion: gitops.example.org/v1\nkind: %s\nmetadata: {name: %s, namespace: %s}\nspec: {%s}\n", kind, name, s.space, spec)
}

func (s gitopsScene) configMap(name string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: %s}\n", name, s.space)
}

// waitingForOthers annotates all manifests.
func waitingForOthers(manifests string) string {
	return strings.ReplaceAll(manifests, "\nmetadata: {", "\nmetadata: {annotations: {"+v1alpha1.AnnotationWaitForOthers+`: "true"}, `)
}

func (s gitopsScene) objects(manifests string) []*unstructured.Unstructured {
	s.t.Helper()
	objects, err := utils.ReadObjects(strings.NewReader(manifests))
	must(s.t, err)
	return objects
}

// read returns the first object of the manifests as it is stored.
func (s gitopsScene) read(manifest string) *unstructured.Unstructured {
	s.t.Helper()
	object := s.objects(manifest)[0]
	must(s.t, s.flux.Client().Get(s.t.Context(), ctrlclient.ObjectKeyFromObject(object), object))
	return object
}

func (s gitopsScene) hasRange(configMap, want string) {
	s.t.Helper()
	must(s.t, fieldIs(s.read(s.configMap(configMap)), want, "data", "range"))
}

func (s gitopsScene) fluxApply(manifests string) error {
	_, err := s.flux.ApplyAllStaged(s.t.Context(), s.objects(manifests), ssa.DefaultApplyOptions())
	return err
}

func (s gitopsScene) fluxWait(manifests string, timeout time.Duration) error {
	return s.flux.Wait(s.objects(manifests), ssa.WaitOptions{Interval: gitopsPoll, Timeout: timeout, FailFast: true})
}

// fluxSyncs applies manifests that must become ready.
func (s gitopsScene) fluxSyncs(manifests string) {
	s.t.Helper()
	must(s.t, s.fluxApply(manifests))
	must(s.t, s.fluxWait(manifests, 2*eventTimeout))
}

func (s gitopsScene) fluxDelete(manifests string) error {
	_, err := s.flux.DeleteAll(s.t.Context(), s.objects(manifests), ssa.DefaultDeleteOptions())
	return err
}

func (s gitopsScene) awaitsEnd(manifests string) {
	s.t.Helper()
	must(s.t, s.flux.WaitForTermination(s.objects(manifests), ssa.WaitOptions{Interval: gitopsPoll, Timeout: 2 * eventTimeout}))
}

func (s gitopsScene) fails(err error, want string) {
	s.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Fatalf("got %v, want an error with %q", err, want)
	}
}

// argoSays runs the shipped health check on a stored object, in the interpreter that Argo CD uses, with only the base library.
func (s gitopsScene) argoSays(manifest, want, because string) {
	s.t.Helper()
	eventually(s.t, "Argo CD's health", func() error {
		state := lua.NewState(lua.Options{SkipOpenLibs: true})
		defer state.Close()
		lua.OpenBase(state)
		state.SetGlobal("obj", luaValueOf(state, s.read(manifest).Object))
		must(s.t, state.DoFile(filepath.Join(checkout, "manifests", "argocd", "health.lua")))
		status, message := state.GetField(state.Get(-1), "status").String(), state.GetField(state.Get(-1), "message").String()
		if status != want || !strings.Contains(message, because) {
			return fmt.Errorf("%s (%s), want %s with %q", status, message, want, because)
		}
		return nil
	})
}

func luaValueOf(state *lua.LState, value any) lua.LValue {
	switch v := value.(type) {
	case string:
		return lua.LString(v)
	case bool:
		return lua.LBool(v)
	case int64:
		return lua.LNumber(v)
	case []any:
		table := state.NewTable()
		for _, element := range v {
			table.Append(luaValueOf(state, element))
		}
		return table
	case map[string]any:
		table := state.NewTable()
		for key, element := range v {
			table.RawSetString(key, luaValueOf(state, element))
		}
		return table
	default:
		return lua.LNil
	}
}
