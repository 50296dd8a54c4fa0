package offerings

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/test/testbed"
)

// storesBlueprint is the inner API. It exposes a port that its parent does not.
const storesBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: sessions-stores}
spec:
  schema: {group: sessions.example.org, apiVersion: v1alpha1, kind: Store, spec: {note: string}}
  resources:
  - id: server
    target: host
    expose: [logs, exec, portforward]
    ports: [5432, 9187]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {namespace: default, name: store}
      spec:
        selector: {matchLabels: {app: store}}
        template:
          metadata: {labels: {app: store}}
          spec: {containers: [{name: store, image: example.org/store}]}
`

// serviceBlueprint has a migration whose Pods find no node, so that it only ends when the test lets it fail.
const serviceBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: sessions}
spec:
  schema:
    group: sessions.example.org
    apiVersion: v1alpha1
    kind: Shop
    spec: {container: string}
  resources:
  - id: database
    expose: [logs, exec, portforward]
    ports: [5432, 8080]
    template: {apiVersion: sessions.example.org/v1alpha1, kind: Store, metadata: {name: "${schema.metadata.name}"}, spec: {}}
  - id: report
    target: host
    expose: [run]
    template:
      apiVersion: batch/v1
      kind: CronJob
      metadata: {namespace: default, name: report}
      spec:
        schedule: "0 0 29 2 *"
        jobTemplate:
          metadata: {labels: {app: report}}
          spec: {template: {spec: {restartPolicy: Never, containers: [{name: report, image: example.org/report}]}}}
  - id: migration
    target: host
    updatePolicy: RunOnce
    expose: [run]
    template:
      apiVersion: batch/v1
      kind: Job
      metadata: {namespace: default, name: migration, labels: {app: sessions-migration}}
      spec: {template: {spec: {restartPolicy: Never, nodeSelector: {none: has-this}, containers: [{name: migrate, image: example.org/migrate}]}}}
`

// asUser is a command of krop for the shop, by a member of the first consumer's workspace.
func (s shops) asUser(member, command string, args ...string) []string {
	return append([]string{"krop", command, "-n", s.name, "--as=" + member, s.instance()}, args...)
}

// running is a command that has not ended yet.
type running struct {
	*exec.Cmd
	lines  *bufio.Scanner
	stderr *bytes.Buffer
}

func (s shops) start(args ...string) running {
	s.Helper()
	r := running{Cmd: bed.Kubectl(testbed.Consumer).Command(s.Context(), args...), stderr: &bytes.Buffer{}}
	r.Stderr = r.stderr
	_, err := r.StdinPipe() // it stays open
	must(s.T, err)
	out, err := r.StdoutPipe()
	must(s.T, errors.Join(err, r.Start()))
	r.lines = bufio.NewScanner(out)
	limit := time.AfterFunc(patience, func() { _ = r.Process.Kill() })
	s.Cleanup(func() { limit.Stop() })
	return r
}

func (r running) line(t *testing.T) string {
	t.Helper()
	if !r.lines.Scan() {
		t.Fatalf("%v has ended: %v: %s", r.Args, r.Wait(), r.stderr)
	}
	return r.lines.Text()
}

func (r running) wantEnd(t *testing.T, why string) {
	t.Helper()
	if err := r.Wait(); err == nil || !strings.Contains(r.stderr.String(), why) {
		t.Errorf("%v: got %v: %s; want %q", r.Args, err, r.stderr, why)
	}
}

func (s shops) publish(blueprints ...string) {
	s.Helper()
	for _, blueprint := range blueprints {
		_, err := bed.Kubectl(testbed.Provider).Apply(s.Context(), blueprint)
		must(s.T, err)
	}
	s.kubectl(testbed.Provider, "wait", "--for=condition=Ready", "rgd/sessions", "rgd/sessions-stores")
}

func TestAnEditorGetsSessionsAndRunsAndAViewerNone(t *testing.T) {
	t.Parallel()
	const owner = testbed.Consumer
	s := shops{newScene(t, "sessions")}
	s.publish(storesBlueprint, serviceBlueprint)
	s.kubectl(owner, "krop", "bind", testbed.Provider.Workspace()+":stores."+s.group(), "--name=sessions-stores") // members get no role for it
	s.kubectl(owner, "krop", "bind", testbed.Provider.Workspace()+":shops."+s.group(), "--name=sessions", "--roles")
	eventually(t, func() error {
		_, err := bed.Kubectl(owner).Apply(t.Context(), "apiVersion: sessions.example.org/v1alpha1\nkind: Shop\nmetadata: {name: shop}\nspec: {}", "-n", s.name)
		return err
	})
	s.kubectl(owner, "wait", "--for=condition=Ready", "-n", s.name, "stores."+s.group()+"/shop")
	s.run(owner, "create", "clusterrolebinding", "sessions", "--clusterrole=system:kcp:workspace:access", "--user=editor", "--user=viewer")
	s.run(owner, "create", "rolebinding", "editor", "-n", s.name, "--clusterrole=edit", "--user=editor")
	s.run(owner, "create", "rolebinding", "viewer", "-n", s.name, "--clusterrole=view", "--user=viewer")
	step := func(name string, do func(shops)) { t.Run(name, func(t *testing.T) { do(shops{scene{t, s.name}}) }) }

	step("exec", shops.execs)
	step("port-forward", shops.forwards)
	step("a viewer follows logs", func(s shops) {
		logs := s.start(s.asUser("viewer", "logs", "-f")...)
		first := logs.line(s.T)
		must(s.T, bed.AppendLog("store", "a later line\n"))
		if second := logs.line(s.T); first != "accepting connections" || second != "a later line" {
			s.Errorf("got %q and %q", first, second)
		}
		must(s.T, errors.Join(logs.Process.Signal(os.Interrupt), logs.Wait()))
	})
	step("a viewer gets no session", shops.refusesViewers)
	step("run", shops.runs)
	step("events", func(s shops) {
		for _, want := range []string{"has run a command in container store", "has connected to port 5432", "has started the Job", "has asked to repeat the Job"} {
			eventually(s.T, func() error {
				if got := s.run(owner, "get", "events", "-n", s.name); !strings.Contains(got, want) {
					return fmt.Errorf("no event has %q: %s", want, got)
				}
				return nil
			})
		}
	})
	step("a session ends with the exposure, and with the instance", func(s shops) {
		open := s.asUser("editor", "exec", "-i", "--", "sh", "-c", "echo open; cat")
		shell := s.start(open...)
		shell.line(s.T)
		s.publish(strings.Replace(storesBlueprint, "exec, ", "", 1))
		shell.wantEnd(s.T, "exposes no shells")

		s.publish(storesBlueprint)
		s.prints(owner, "", s.asUser("editor", "exec", "--", "true")...)
		shell = s.start(open...)
		shell.line(s.T)
		s.kubectl(owner, "delete", "-n", s.name, s.instance())
		shell.wantEnd(s.T, "krop has ended the session")
	})
}

func (s shops) execs() {
	const owner = testbed.Consumer
	s.prints(owner, "a b\n", s.asUser("editor", "exec", "--", "echo", "a b")...)
	input := strings.Repeat(rand.Text()+"\x1b\n", 20_000)
	script := fmt.Sprintf("head -c %d; echo done >&2", len(input)) // kwok never ends a command's input
	got, err := bed.Kubectl(owner).RunWithInput(s.Context(), input, s.asUser("editor", "exec", "--resource=database/server", "-i", "--", "sh", "-c", script)...)
	if err != nil || got.Stdout != input || got.Stderr != "done\n" {
		s.Errorf("got %d of %d bytes, and %v", len(got.Stdout), len(input), err)
	}
	s.fails(owner, "check that the container has this program", s.asUser("editor", "exec", "--", "no-such-program")...)
	s.fails(owner, "choose one of database", s.asUser("editor", "exec", "--resource=migration", "--", "true")...)
}

func (s shops) forwards() {
	s.fails(testbed.Consumer, "does not expose port 9187", s.asUser("editor", "port-forward", ":9187")...)
	s.fails(testbed.Consumer, `in the nested instance "database", the provider does not expose port 8080`, s.asUser("editor", "port-forward", ":8080")...)
	forward := s.start(s.asUser("editor", "port-forward", fmt.Sprint(":", testbed.EchoPort))...)
	address := strings.Fields(forward.line(s.T))[2]
	for _, sent := range []string{"ping", strings.Repeat(rand.Text(), 20_000)} {
		connection, err := new(net.Dialer).DialContext(s.Context(), "tcp", address)
		must(s.T, err)
		must(s.T, connection.SetDeadline(time.Now().Add(patience)))
		go func() { _, _ = io.WriteString(connection, sent) }()
		got := make([]byte, len(sent))
		if _, err := io.ReadFull(connection, got); err != nil || string(got) != sent {
			s.Errorf("got %.40q, %v", got, err)
		}
		must(s.T, connection.Close())
	}
	must(s.T, errors.Join(forward.Process.Signal(os.Interrupt), forward.Wait()))
	if forward.stderr.Len() > 0 {
		s.Errorf("it has printed %s", forward.stderr)
	}
}

func (s shops) refusesViewers() {
	const owner = testbed.Consumer
	s.run(owner, "create", "role", "read-all", "-n", s.name, "--verb=get,list,watch", "--resource=*."+s.group())
	s.run(owner, "create", "rolebinding", "read-all", "-n", s.name, "--role=read-all", "--user=viewer")
	config, err := bed.Config(owner)
	must(s.T, err)
	config.Impersonate.UserName = "viewer"
	client, err := rest.HTTPClientFor(config)
	must(s.T, err)
	address, err := url.Parse(config.Host + "/apis/sessions.example.org/v1alpha1/namespaces/sessions/shops/shop/exec?command=true")
	must(s.T, err)
	eventually(s.T, func() error { // kcp lets this WebSocket pass, and krop asks for the ticket
		if _, err := channel.Dial(s.Context(), client, address, channel.Protocol, nil); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "no valid ticket") {
			return fmt.Errorf("without a ticket: got %w", err)
		}
		return nil
	})
	s.fails(owner, "the right to create shops/exec", s.asUser("viewer", "exec", "--", "true")...)
	s.fails(owner, "the right to create shops/portforward", s.asUser("viewer", "port-forward", ":5432")...)
	s.fails(owner, "the right to create shops/run", s.asUser("viewer", "run", "--resource=report")...)
}

func (s shops) runs() {
	const owner = testbed.Consumer
	s.fails(owner, "choose one of migration, report", s.asUser("editor", "run")...)
	s.fails(owner, "--dry-run is only for an operation", s.asUser("editor", "run", "--resource=report", "--dry-run")...)
	report := strings.Fields(s.run(owner, s.asUser("editor", "run", "--resource=report")...))[0]
	s.kubectl(testbed.Host, "wait", "--for=condition=Complete", report)

	repeat := s.asUser("editor", "run", "--resource=migration")
	s.fails(owner, "has not failed", repeat...)
	uid := []string{"get", "jobs", "-l", "app=sessions-migration", "-o=jsonpath={.items[*].metadata.uid}"}
	first, job := s.run(testbed.Host, uid...), strings.TrimSpace(s.run(testbed.Host, "get", "jobs", "-l", "app=sessions-migration", "-o=name"))
	s.run(testbed.Host, "patch", job, `-p={"spec": {"activeDeadlineSeconds": 1}}`)
	s.prints(owner, "job/"+strings.TrimPrefix(job, "job.batch/")+" of resource migration will run again\n", repeat...)
	eventually(s.T, func() error {
		if now := s.run(testbed.Host, uid...); now == "" || now == first {
			return fmt.Errorf("the Job has the UID %q", now)
		}
		return nil
	})
}
