package offerings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// These are what api-syncagent v0.7.0 and its users have written for one order, on the three planes.
const (
	publishedInbox = `
apiVersion: syncagent.kcp.io/v1alpha1
kind: PublishedResource
metadata: {name: inboxes}
spec:
  resource: {apiGroup: mq.example.org, kind: Inbox, versions: [v1]}
  related:
  - {identifier: own, origin: kcp, resource: secrets, object: {reference: {path: spec.secretName}}}
  - {identifier: ca, origin: service, resource: configmaps, object: {template: {template: "{{ .Object.metadata.name }}-ca"}}}`
	agentsExport = `
apiVersion: apis.kcp.io/v1alpha1
kind: APIResourceSchema
metadata: {name: v1.inboxes.mq.example.org}
spec:
  group: mq.example.org
  scope: Namespaced
  names: {kind: Inbox, listKind: InboxList, plural: inboxes, singular: inbox}
  versions: [{name: v1, served: true, storage: true, schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}]
---
apiVersion: apis.kcp.io/v1alpha2
kind: APIExport
metadata: {name: mq.example.org, annotations: {syncagent.kcp.io/agent-name: mq}}
spec:
  resources: [{group: mq.example.org, name: inboxes, schema: v1.inboxes.mq.example.org, storage: {crd: {}}}]
  permissionClaims: [{resource: secrets, verbs: ["*"]}, {resource: configmaps, verbs: ["*"]}]`
	agentsBinding = `
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: mq}
spec:
  reference: {export: {path: %q, name: mq.example.org}}
  permissionClaims:
  - {resource: secrets, verbs: ["*"], selector: {matchAll: true}, state: Accepted}
  - {resource: configmaps, verbs: ["*"], selector: {matchAll: true}, state: Accepted}`
	agentsOrder = `
apiVersion: mq.example.org/v1
kind: Inbox
metadata:
  name: jobs
  finalizers: [syncagent.kcp.io/cleanup]
  annotations: {related-resources.syncagent.kcp.io/ca.0: '{"namespace":"default","name":"jobs-ca","apiVersion":"v1","kind":"ConfigMap"}'}
spec: {image: large, secretName: mine}
---
{apiVersion: v1, kind: Secret, metadata: {name: mine, finalizers: [syncagent.kcp.io/cleanup]}, stringData: {password: one}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: jobs-ca}, data: {ca: first}}`
	agentsObjects = `
apiVersion: v1
kind: Namespace
metadata: {name: %[1]q}
---
apiVersion: mq.example.org/v1
kind: Inbox
metadata:
  namespace: %[1]q
  name: hash
  labels: {syncagent.kcp.io/remote-object-cluster: %[1]q, syncagent.kcp.io/agent-name: mq}
  annotations: {syncagent.kcp.io/remote-object-namespace: default, syncagent.kcp.io/remote-object-name: jobs}
spec: {image: large, secretName: mine}
---
{apiVersion: v1, kind: Secret, metadata: {namespace: %[1]q, name: mine}, stringData: {password: one}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {namespace: %[1]q, name: hash-ca}, data: {ca: first}}`
)

func TestAnObjectOfAPISyncAgentMovesWithItsCopies(t *testing.T) {
	t.Parallel()
	s, folder := queueScene{t}, t.TempDir()
	apply := func(user testbed.User, manifests string) error {
		_, err := bed.Kubectl(user).Apply(t.Context(), "---\n"+manifests)
		return err
	}
	provider := bed.NewProvider(t, "inboxes")
	consumer := bed.NewConsumer(t, "mover", provider)
	old, err := bed.Cluster(t.Context(), consumer)
	must(t, err)
	path := s.run(provider, `get logicalcluster cluster -o jsonpath={.metadata.annotations.kcp\.io/path}`)
	crd, err := os.ReadFile(queuesCRD)
	must(t, err)
	inboxCRD := strings.NewReplacer("Queue", "Inbox", "queues", "inboxes").Replace(string(crd))
	must(t, os.WriteFile(filepath.Join(folder, "crd.yaml"), []byte(inboxCRD+"---"+publishedInbox), 0o600))
	must(t, apply(testbed.Host, inboxCRD))
	must(t, apply(provider, agentsExport))
	eventually(t, func() error { return apply(consumer, fmt.Sprintf(agentsBinding, path)) })
	eventually(t, func() error { return apply(consumer, agentsOrder) })
	eventually(t, func() error { return apply(testbed.Host, fmt.Sprintf(agentsObjects, old)) })
	onHost := "get -n " + old + " inboxes/hash secrets/mine -o jsonpath={.items[*].metadata['uid','generation']}"
	before := s.run(testbed.Host, onHost)

	s.run(provider, "krop import -f", filepath.Join(folder, "crd.yaml"), "--output-dir", filepath.Join(folder, "out"))
	s.run(testbed.Host, "apply -f", filepath.Join(folder, "out/host-role.yaml"))
	s.run(testbed.Host, "create clusterrolebinding inboxes --user=krop --clusterrole=krop-inboxes.mq.example.org")
	must(t, bed.OfferFile(t.Context(), provider, filepath.Join(folder, "out/blueprint.yaml")))
	migrate := func(want string) {
		t.Helper()
		said := s.run(provider, "krop migrate --from api-syncagent mq.example.org --apply --file", filepath.Join(folder, "file"), "--host-kubeconfig", bed.Kubeconfig(testbed.Host))
		if !strings.Contains(said, want) {
			t.Fatalf("want %q in:\n%s", want, said)
		}
	}
	migrate("kubectl delete apibinding mq")
	migrate("--name inboxes.mq.example.org --claims=all") // a narrow claim would hide the copies
	s.run(consumer, "delete apibinding mq")
	must(t, bed.Bind(t.Context(), consumer, provider, "inboxes.mq.example.org", "--claims=all"))
	migrate("The migration is complete")
	s.run(consumer, "wait --for=condition=Ready inbox/jobs --timeout="+patience.String())
	if after := s.run(testbed.Host, onHost); after != before {
		t.Errorf("the UIDs and the generation were %s, and are %s", before, after)
	}

	t.Log("A new order names the same Secret. A rotation reaches both, and the operator's copy follows its source.")
	must(t, apply(consumer, "{apiVersion: mq.example.org/v1, kind: Inbox, metadata: {name: new}, spec: {image: large, secretName: mine}}"))
	s.run(consumer, "patch secret mine -p", `{"stringData": {"password": "two"}}`)
	copies := "get secrets -A -l krop.opendefense.cloud/consumer-cluster=" + old + " -o jsonpath={.items[*].data.password}"
	s.shows(testbed.Host, copies, "dHdv dHdv")
	s.run(testbed.Host, "patch configmap hash-ca -n "+old+" -p", `{"metadata": {"labels": {"backup": "daily"}}, "data": {"ca": "second"}}`)
	s.shows(consumer, "get configmap jobs-ca -o jsonpath={.data.ca},{.metadata.labels.backup}", "second,daily")

	t.Log("The copies outlive their source, but not their instances.")
	s.run(consumer, "delete secret mine")
	s.shows(consumer, "get inbox jobs -o jsonpath={.status.composition.resources[*].message}", "stays as it is")
	s.shows(testbed.Host, copies, "dHdv dHdv")
	s.run(consumer, "delete inboxes --all")
	if left := s.run(testbed.Host, "get inboxes,secrets -A -o name -l krop.opendefense.cloud/consumer-cluster="+old); left != "" {
		t.Errorf("left on the host: %s", left)
	}
}
