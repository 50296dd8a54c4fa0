package offerings

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os/exec"
	"path/filepath"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/test/testbed"
)

// changes scale the database, and give the others a new key and a new password.
var changes = map[example]string{
	postgres:    `{"spec": {"instances": 3}}`,
	certificate: `{"spec": {"domain": "store.example.org"}}`,
	cache:       `{"spec": {"rotation": "second"}}`,
}

func TestExamplesServeTwoConsumersThroughAnEditAndARotation(t *testing.T) {
	t.Parallel()
	s := serveExamples(t, "served")
	s.editBlueprints()
	s.change(testbed.Consumer)
	s.interruptDatabase(testbed.Consumer2)
}

func TestLongExamplesServeTwoConsumersThroughARestore(t *testing.T) {
	s := serveExamples(t, "restored")
	s.editBlueprints()
	backup := filepath.Join(t.TempDir(), "krop.db")
	administer(t, "backup", backup)
	s.change(testbed.Consumer)

	must(t, bed.Krop.Stop())
	administer(t, "restore", backup)
	must(t, bed.Krop.Start(t.Context()))
	for _, e := range examples {
		s.of(testbed.Consumer, e).await(held)
		s.of(testbed.Consumer2, e).await(ready)
	}
	s.verify()

	s.change(testbed.Consumer2)
	for _, e := range examples {
		s.of(testbed.Consumer, e).patch(changes[e])
		s.of(testbed.Consumer, e).await(ready)
	}
	s.verify()
}

func administer(t *testing.T, command, file string) {
	t.Helper()
	krop := exec.CommandContext(t.Context(), "../../bin/krop", command, file, "--data-dir", bed.DataDir("krop"))
	krop.Stderr = t.Output()
	must(t, krop.Run())
}

func held(instance *unstructured.Unstructured) error {
	if token, _, _ := unstructured.NestedString(instance.Object, "status", "composition", "hold"); token == "" {
		return errors.New("it is not held")
	}
	return errors.Join(testbed.ConditionIs(instance, "Stalled", "True"), testbed.ConditionIs(instance, "Ready", "False"))
}

// served is a scene in which both consumers have all examples, with what they must keep.
type served struct {
	scene
	credentials map[order]string
	databases   map[testbed.User]database
}

func serveExamples(t *testing.T, name string) served {
	s := served{newScene(t, name), map[order]string{}, map[testbed.User]database{}}
	for _, e := range examples {
		if warnings := s.offer(e); warnings != "" {
			t.Errorf("%s: %s", e.folder, warnings)
		}
		for _, user := range consumers {
			must(t, s.of(user, e).create())
		}
		if e == postgres { // the operator writes the Secret some seconds before a server is ready
			for _, user := range consumers {
				must(t, has(1, "readyInstances")(s.of(user, e).await(ready)))
			}
		}
	}
	for _, user := range consumers {
		for _, e := range examples {
			o := s.of(user, e)
			o.await(ready)
			s.credentials[o] = o.credential()
		}
		s.databases[user] = s.of(user, postgres).database()
		must(t, s.of(user, certificate).validFor("shop.example.org"))
	}
	s.verify()
	return s
}

// verify checks that all have the credentials and databases that they had, and share none.
func (s served) verify() {
	s.Helper()
	holders := map[string]order{}
	for o, want := range s.credentials {
		if got := o.credential(); got == "" || got != want {
			s.Fatalf("%s has lost its %s", o, o.key)
		}
		if other, shared := holders[want]; shared {
			s.Fatalf("%s and %s have the same %s", o, other, o.key)
		}
		holders[want] = o
	}
	for _, user := range consumers {
		s.wantDatabase(s.databases[user])
		o := s.of(user, cache)
		onHost, err := s.core(testbed.Host).Secrets("").List(s.Context(), o.children())
		must(s.T, err)
		if len(onHost.Items) != 1 || string(onHost.Items[0].Data[o.key]) != s.credentials[o] {
			s.Fatalf("%s has another password than its server", o)
		}
	}
}

// editBlueprints changes the children that hold or make credentials.
func (s served) editBlueprints() {
	for e, name := range map[example]string{postgres: `name: "${schema.metadata.name}-db"}`, certificate: `name: "${schema.metadata.name}"}`, cache: `name: "${schema.metadata.name}-cache"}`} {
		_, err := s.publish(e, name, "labels: {tier: standard}, "+name, "\nspec:\n", "\nspec:\n  rollout: {minReadySeconds: 0}\n")
		must(s.T, err)
	}
	for o := range s.credentials {
		o.await(has(2, "composition", "graphRevision"))
		o.await(ready)
	}
	s.verify()
}

// change has one consumer make all changes. Nothing else may change with them.
func (s served) change(user testbed.User) {
	for e, patch := range changes {
		s.of(user, e).patch(patch)
	}
	for _, o := range []order{s.of(user, certificate), s.of(user, cache)} {
		o.await(func(instance *unstructured.Unstructured) error {
			if o.credential() == s.credentials[o] {
				return errors.New("it still has the former " + o.key)
			}
			return ready(instance)
		})
		s.credentials[o] = o.credential()
	}
	must(s.T, s.of(user, certificate).validFor("store.example.org"))
	s.of(user, postgres).await(has(3, "readyInstances"))
	scaled := s.of(user, postgres).database()
	if scaled.uid != s.databases[user].uid {
		s.Fatalf("scaling has replaced %+v by %+v", s.databases[user], scaled)
	}
	s.databases[user] = scaled
	s.verify()
}

// interruptDatabase causes an outage during which the Cluster's condition Ready stays true, and one that the condition reports.
func (s served) interruptDatabase(user testbed.User) {
	o, onHost := s.of(user, postgres), s.client(testbed.Host).Resource(clusters).Namespace(s.databases[user].namespace)
	for _, step := range []struct{ patch, ready string }{
		{`{"metadata": {"annotations": {"cnpg.io/fencedInstances": "[\"*\"]"}}}`, "False"},
		{`{"metadata": {"annotations": {"cnpg.io/fencedInstances": null}}}`, "True"},
		{`{"spec": {"imageName": "example.org/missing:17"}}`, "False"},
		{`{"spec": {"imageName": null}}`, "True"},
	} {
		_, err := onHost.Patch(s.Context(), s.databases[user].name, types.MergePatchType, []byte(step.patch), metav1.PatchOptions{})
		must(s.T, err)
		o.await(func(instance *unstructured.Unstructured) error {
			return testbed.ConditionIs(instance, "Ready", step.ready)
		})
		s.verify()
	}
}

// validFor says what is wrong unless the consumer could serve a domain with its Secret.
func (o order) validFor(domain string) error {
	data := o.delivered()
	pair, err := tls.X509KeyPair(data["tls.crt"], data["tls.key"])
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(data["ca.crt"])
	_, err = pair.Leaf.Verify(x509.VerifyOptions{DNSName: domain, Roots: roots})
	return err
}
