package offerings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// containerLogs tell tenants apart: each names its container after itself.
var containerLogs = map[string]string{
	"consumer":  "started\nsold apples\n",
	"consumer2": "started\nsold pears\n",
	"store":     "accepting connections\n",
	"setup":     "\x1b[32mdone\x1b[0m\x1b[2J\n",
}

// shopsBlueprint gives all Pods of all instances the same labels and namespace.
const shopsBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: SCENE}
spec:
  schema:
    group: SCENE.example.org
    apiVersion: v1alpha1
    kind: Shop
    spec: {container: string, replicas: integer | default=1}
  defaultTarget: host
  resources:
  - id: server
    expose: [logs]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {namespace: default, name: shop}
      spec:
        replicas: ${schema.spec.replicas}
        selector: {matchLabels: {app: SCENE}}
        template:
          metadata: {labels: {app: SCENE}}
          spec:
            initContainers: [{name: setup, image: example.org/setup}]
            containers: [{name: "${schema.spec.container}", image: example.org/shop}]
  - id: billing
    template:
      apiVersion: batch/v1
      kind: Job
      metadata: {namespace: default, name: billing}
      spec:
        template:
          metadata: {labels: {app: SCENE}}
          spec: {restartPolicy: Never, containers: [{name: billing, image: example.org/billing}]}
`

// shops is a scene with that blueprint.
type shops struct{ scene }

func (s shops) instance() string { return "shops." + s.group() + "/shop" }

func (s shops) run(user testbed.User, args ...string) string {
	s.Helper()
	output, err := bed.Kubectl(user).Run(s.Context(), args...)
	must(s.T, err)
	return output.Stdout
}

func (s shops) apply(edits ...string) {
	s.Helper()
	_, err := bed.Kubectl(testbed.Provider).Apply(s.Context(), strings.NewReplacer(append(edits, "SCENE", s.name)...).Replace(shopsBlueprint))
	must(s.T, err)
	s.kubectl(testbed.Provider, "wait", "--for=condition=Ready", "rgd/"+s.name)
}

func (s shops) open(user testbed.User) {
	s.Helper()
	s.kubectl(user, "krop", "bind", testbed.Provider.Workspace()+":shops."+s.group(), "--name="+s.name, "--roles")
	eventually(s.T, func() error {
		_, err := bed.Kubectl(user).Apply(s.Context(),
			fmt.Sprintf("apiVersion: %s/v1alpha1\nkind: Shop\nmetadata: {name: shop}\nspec: {container: %s}", s.group(), user), "-n", s.name)
		return err
	})
	s.kubectl(user, "wait", "--for=condition=Ready", "-n", s.name, s.instance())
}

func (s shops) logs(flags ...string) []string {
	return append([]string{"krop", "logs", "-n", s.name, s.instance()}, flags...)
}

// prints and fails wait, since rights and Pods change a moment after their request.
func (s shops) prints(user testbed.User, want string, args ...string) {
	s.Helper()
	eventually(s.T, func() error {
		if got, err := bed.Kubectl(user).Run(s.Context(), args...); err != nil || got.Stdout != want {
			return fmt.Errorf("%v: got %q, %v; want %q", args, got, err, want)
		}
		return nil
	})
}

func (s shops) fails(user testbed.User, want string, args ...string) {
	s.Helper()
	eventually(s.T, func() error {
		if got, err := bed.Kubectl(user).Run(s.Context(), args...); err == nil || got.Stdout != "" || !strings.Contains(got.Stderr, want) {
			return fmt.Errorf("%v: got %q; want the error %q", args, got, want)
		}
		return nil
	})
}

func (s shops) podOf(user testbed.User) string {
	return s.run(testbed.Host, "get", "pods", "-l", "app="+s.name, fmt.Sprintf(`-o=jsonpath={.items[?(@.spec.containers[0].name==%q)].metadata.name}`, user))
}

// raw names the server without a workspace, which kubectl would put before the path.
func (s shops) raw(verb, path string) []string {
	config, err := bed.Config(testbed.Consumer)
	must(s.T, err)
	server, _, _ := strings.Cut(config.Host, "/clusters/")
	return []string{verb, "--server", server, "--raw", path}
}

// path is that of the instance of testbed.Consumer.
func (s shops) path() string {
	cluster, err := bed.Cluster(s.Context(), testbed.Consumer)
	must(s.T, err)
	return fmt.Sprintf("/clusters/%s/apis/%s/v1alpha1/namespaces/%s/shops/shop", cluster, s.group(), s.name)
}

func (s shops) wantOwnLogs() {
	s.Helper()
	for user, sold := range map[testbed.User]string{testbed.Consumer: "apples", testbed.Consumer2: "pears"} {
		want := fmt.Sprintf("[pod/%[1]s/setup] done\\x1b[2J\n[pod/%[1]s/%[2]s] started\n[pod/%[1]s/%[2]s] sold %[3]s\n", s.podOf(user), user, sold)
		if got := s.run(user, s.logs()...); got != want {
			s.Errorf("%s got %q, want %q", user, got, want)
		}
	}
}

func TestConsumersReadTheLogsOfTheirOwnPods(t *testing.T) {
	t.Parallel()
	const first, second = testbed.Consumer, testbed.Consumer2
	s := shops{newScene(t, "logs")}
	s.apply()
	s.open(first)
	s.open(second)
	s.wantOwnLogs()
	step := func(name string, do func(shops)) { t.Run(name, func(t *testing.T) { do(shops{scene{t, s.name}}) }) }

	step("flags", func(s shops) {
		s.prints(first, "sold apples\n", s.logs("--resource=server", "-c", "consumer", "--tail=1", "--since=24h")...)
		if got := s.run(first, s.logs("-c", "consumer", "--tail=-1", "--timestamps")...); !strings.HasPrefix(got, "20") || strings.Count(got, "\n") != 2 {
			s.Errorf("got %q, want two lines with their times", got)
		}
		s.fails(first, "no previous log", s.logs("-p")...)
		s.run(testbed.Host, "patch", "pod", s.podOf(first), "--subresource=status", "--type=json",
			`-p=[{"op": "add", "path": "/status/containerStatuses/0/lastState", "value": {"terminated": {"exitCode": 1}}}]`)
		s.prints(first, "This simulated container has ended.\n", s.logs("-p")...)
	})
	step("mistakes", func(s shops) {
		s.fails(first, "choose one of consumer, setup\n", s.logs("-c", "consumer2")...)
		s.fails(first, "choose one of server\n", s.logs("--resource=billing")...)
		s.fails(first, "--tail must be", s.logs("--tail=5001")...)
		s.fails(first, "name one instance", "krop", "logs", "-n", s.name, "shops."+s.group())
		s.fails(first, "not an instance", "krop", "logs", "namespace/default")
	})
	step("subresource", func(s shops) {
		s.prints(first, "done\\x1b[2J\n", s.raw("get", s.path()+"/log?container=setup")...)
		s.fails(first, `"follow" needs a WebSocket`, s.raw("get", s.path()+"/log?follow=true")...)
		s.fails(first, "NotFound", s.raw("get", s.path()+"-absent/log")...)
		s.fails(first, "MethodNotAllowed", s.raw("delete", s.path()+"/log")...)
		s.fails(second, "Forbidden", s.raw("get", s.path()+"/log")...)
	})
	step("an export's virtual workspace has no logs", func(s shops) {
		provider, err := bed.Cluster(s.Context(), testbed.Provider)
		must(s.T, err)
		path := "/services/apiexport/" + provider + "/shops." + s.group() + s.path()
		s.run(testbed.Provider, s.raw("get", path)...)
		s.fails(testbed.Provider, "NotFound", s.raw("get", path+"/log")...)
	})
	step("get on the instance is not enough", func(s shops) {
		s.run(first, "create", "clusterrolebinding", "logs", "--clusterrole=system:kcp:workspace:access", "--user=member")
		s.run(first, "create", "role", "get", "-n", s.name, "--verb=get", "--resource=shops."+s.group())
		s.run(first, "create", "rolebinding", "get", "-n", s.name, "--role=get", "--user=member")
		s.fails(first, "the right to get shops/log", s.logs("--as=member")...)
		s.run(first, "create", "rolebinding", "view", "-n", s.name, "--clusterrole=view", "--user=member")
		s.prints(first, containerLogs["consumer"], s.logs("--as=member", "-c", "consumer")...)
	})
	step("another's status changes nothing", func(s shops) {
		status := s.run(second, "get", "-n", s.name, s.instance(), "-o=jsonpath={.status}")
		s.run(first, "patch", "-n", s.name, s.instance(), "--type=merge", `-p={"status": `+status+`}`)
		s.wantOwnLogs()
	})
	step("many Pods, and none", func(s shops) {
		s.of(second, example{resource: "shops"}).patch(`{"spec": {"replicas": 6}}`)
		eventually(s.T, func() error {
			got, err := bed.Kubectl(second).Run(s.Context(), s.logs()...)
			if strings.Count(got.Stdout, "sold pears") != 5 || !strings.Contains(got.Stderr, "Warning: only 5 of 6 Pods") {
				return fmt.Errorf("got %q, %v", got, err)
			}
			return nil
		})
		s.of(second, example{resource: "shops"}).patch(`{"spec": {"replicas": 0}}`)
		s.fails(second, "no Pods", s.logs()...)
	})
	step("a pin does not keep withdrawn logs", func(s shops) {
		s.of(first, example{resource: "shops"}).annotate(v1alpha1.AnnotationGraphRevision, "1")
		s.apply("expose: [logs]", "expose: [messages]")
		s.fails(first, "exposes no logs", s.logs()...)
	})
	own, err := os.ReadFile(filepath.Join(bed.Dir(), "logs", "krop.log"))
	if err != nil || strings.Contains(string(own), "sold apples") {
		t.Errorf("krop's log has a container's line, or: %v", err)
	}
}

func TestLogsAndSessionsOnAHostNeedTheRightsOfItsKubeconfig(t *testing.T) {
	t.Parallel()
	s := shops{newScene(t, "hostlogs")}
	grant := func(role string) {
		s.run(testbed.Host, "create", "clusterrolebinding", s.name+"-"+role, "--clusterrole="+role, "--serviceaccount=default:"+s.name)
	}
	s.run(testbed.Host, "create", "serviceaccount", s.name)
	s.run(testbed.Host, "create", "clusterrole", s.name, "--verb=*", "--resource=namespaces,deployments,replicasets,jobs,pods")
	grant(s.name)
	grant("krop-kinds")
	config, err := clientcmd.Load([]byte(s.run(testbed.Host, "config", "view", "--minify", "--flatten")))
	must(t, err)
	for name := range config.AuthInfos {
		config.AuthInfos[name] = &clientapi.AuthInfo{Token: strings.TrimSpace(s.run(testbed.Host, "create", "token", s.name))}
	}
	file := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, clientcmd.WriteToFile(*config, file))
	s.run(testbed.Provider, "create", "secret", "generic", s.name, "--from-file="+file)
	must(t, bed.Apply(t.Context(), testbed.Provider, `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Host
metadata: {name: hostlogs}
spec: {kubeconfigSecretRef: {namespace: default, name: hostlogs}}`))
	s.kubectl(testbed.Provider, "wait", "--for=condition=Ready", "host/"+s.name)
	s.apply("defaultTarget:", "hosts: {names: [hostlogs], namespaces: Isolated}\n  defaultTarget:", "namespace: default, ", "", "expose: [logs]", "expose: [logs, exec]")
	s.open(testbed.Consumer)

	s.fails(testbed.Consumer, "krop may not read Pods or their logs on the host: ask the provider to grant that\n", s.logs()...)
	grant("krop-workload-kinds")
	s.prints(testbed.Consumer, containerLogs["consumer"], s.logs("-c", "consumer")...)

	echo := []string{"krop", "exec", "-n", s.name, s.instance(), "--", "echo", "hello"}
	s.fails(testbed.Consumer, "krop needs the rights get and create on pods/exec on the host", echo...)
	grant("krop-pod-exec")
	s.prints(testbed.Consumer, "hello\n", echo...)
}
