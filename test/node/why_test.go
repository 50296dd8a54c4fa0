package node

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/poll"
)

const idle = "command: [sleep, 1d]"

// failures has more fields for a container and for its Pod, krop's words for the result, and what krop quotes of the host.
var failures = []struct{ name, image, memory, container, pod, cause, quote string }{
	{name: "crash", container: "command: [sh, -c, exit 3]", cause: "a container crashes", quote: "code 3"},
	{name: "command", container: "command: [absent]", cause: "a container crashes", quote: "executable file not found"},
	{name: "image", container: idle, image: "node.test/missing:1", cause: "an image is not found", quote: "node.test/missing"},
	{name: "memory", container: "command: [tail, /dev/zero]", cause: "runs out of memory", quote: "code 137"},
	{name: "environment", container: idle + ", envFrom: [{secretRef: {name: absent}}]", cause: "configuration is incomplete", quote: `"absent" not found`},
	{name: "initfails", container: idle, pod: initContainer("exit 4"), cause: "container crashes", quote: "prepare exited with code 4"},
	{name: "initwaits", container: idle, pod: initContainer("sleep 1d"), cause: "an init container has not finished", quote: "prepare"},
	{name: "liveness", container: idle + ", livenessProbe: {tcpSocket: {port: 81}, periodSeconds: 2}", cause: "fails its liveness probe", quote: "Liveness probe failed"},
	{name: "readiness", container: idle + ", readinessProbe: {tcpSocket: {port: 81}}", cause: "does not pass its readiness probe", quote: "Readiness probe failed"},
	{
		name: "volume", container: idle + ", volumeMounts: [{name: login, mountPath: /login}]", pod: "volumes: [{name: login, secret: {secretName: absent}}]",
		cause: "a volume can't be mounted", quote: `"absent" not found`,
	},
	{name: "sandbox", memory: "1Mi", container: idle, cause: "its sandbox can't be created", quote: "Failed to create pod sandbox"},
}

func initContainer(script string) string {
	return "initContainers: [{name: prepare, image: 'example.org/shop:1', command: [sh, -c, " + script + "]}]"
}

const (
	failuresBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: failures}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Failure, spec: {of: string | required=true}}
  resources:`
	failureResource = `
  - id: %[1]s
    target: host
    expose: [messages]
    includeWhen: ['${schema.spec.of == "%[1]s"}']
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {namespace: default, name: %[1]s}
      spec:
        selector: {matchLabels: {failure: "${%[1]s.metadata.name}"}}
        template:
          metadata: {labels: {failure: "${%[1]s.metadata.name}"}}
          spec:
            terminationGracePeriodSeconds: 1
            containers: [{name: main, image: %[2]q, resources: {requests: {cpu: 10m}, limits: {memory: %[3]s}}, %[4]s}]
            %[5]s`
	failureInstance = "---\napiVersion: example.org/v1\nkind: Failure\nmetadata: {name: %[1]s}\nspec: {of: %[1]s}\n"
)

func TestWhyNamesTheStageAtWhichAPodIsStuck(t *testing.T) {
	b := sharedSite(t).newTenants()
	blueprint, instances := failuresBlueprint, ""
	for _, failure := range failures {
		image, memory := cmp.Or(failure.image, "example.org/shop:1"), cmp.Or(failure.memory, "32Mi")
		blueprint += fmt.Sprintf(failureResource, failure.name, image, memory, failure.container, failure.pod)
		instances += fmt.Sprintf(failureInstance, failure.name)
	}
	b.openDefault()
	b.offer(blueprint, "failures.example.org")
	b.consumer.apply(instances)
	for _, failure := range failures {
		t.Run(failure.name, func(t *testing.T) { awaitCause(t, b.consumer, "failure/"+failure.name, failure.cause, failure.quote) })
	}
}

func TestWhyExplainsAFunctionThatDoesNotRun(t *testing.T) {
	b := sharedSite(t).newTenants()
	b.addFunction("flag", versionIn(t, "function", functionImage), "--unknown")
	b.addFunction("image", "sha256:"+strings.Repeat("a", 64), "")
	awaitCause(t, b.provider, "function/flag", "a container crashes", "code 2")
	awaitCause(t, b.provider, "function/image", "an image is not found", functionImage)
}

func awaitCause(t *testing.T, user shell, object, cause, quote string) {
	t.Helper()
	var answer string
	eventually.Passes(t, fmt.Sprintf("want %q and %q", cause, quote), func() error {
		answer = user.outputs("krop why", object)
		return poll.Want(strings.Contains(answer, cause) && strings.Contains(answer, quote), answer)
	})
	t.Log(answer)
}
