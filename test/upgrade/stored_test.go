package upgrade

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/internal/fixture"
)

// storedObject is a line of the file that has the API objects from a release's etcd.
type storedObject struct {
	Key   string          `json:"key"`
	Value json.RawMessage `json:"value"`
}

func storedBy(release string) string { return filepath.Join("testdata", "stored", release+".jsonl") }

// recordStored leaves out the field managers, which are most of the bytes, and whose format is Kubernetes' own.
func recordStored(t *testing.T, bed *fixture.Bed, release string) {
	t.Helper()
	running, err := etcd.Running(filepath.Join(bed.DataDir("krop"), "etcd"))
	must(t, err)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: running})
	must(t, err)
	defer backend.Close()
	var lines bytes.Buffer
	must(t, backend.Each(t.Context(), func(key string, value []byte) {
		if _, isObject := etcd.ParseKey(key); !isObject {
			return
		}
		var object unstructured.Unstructured
		must(t, json.Unmarshal(value, &object.Object))
		if object.GetKind() == "" { // a record of krop's own, whose key has the same form
			return
		}
		object.SetManagedFields(nil)
		trimmed, err := object.MarshalJSON()
		must(t, err)
		must(t, json.NewEncoder(&lines).Encode(storedObject{Key: key, Value: trimmed}))
	}))
	must(t, os.WriteFile(storedBy(release), lines.Bytes(), 0o600))
}

// instance has a type for the part that is krop's. The others are the blueprint's.
type instance struct {
	Status struct {
		Composition v1alpha1.Composition `json:"composition"`
	} `json:"status"`
}

// rewriters read and write an object with today's type of its resource. Usages are in kcp.
var rewriters = map[string]func(*testing.T, []byte) []byte{
	"resourcegraphdefinitions": rewritten[v1alpha1.ResourceGraphDefinition], "graphrevisions": rewritten[v1alpha1.GraphRevision],
	"functions": rewritten[v1alpha1.Function], "hosts": rewritten[v1alpha1.Host], "packages": rewritten[v1alpha1.Package],
	"operations": rewritten[v1alpha1.Operation], "operationruns": rewritten[v1alpha1.OperationRun],
	"orphans": rewritten[v1alpha1.Orphan], "instances": rewritten[instance],
}

func rewritten[T any](t *testing.T, stored []byte) []byte {
	t.Helper()
	var typed T
	must(t, json.Unmarshal(stored, &typed))
	written, err := json.Marshal(&typed)
	must(t, err)
	return written
}

// lostByRewriting compares the fields below a path.
func lostByRewriting(t *testing.T, resource string, stored storedObject, path ...string) []string {
	t.Helper()
	fieldsOf := func(encoded []byte) sets.Set[string] {
		var object values
		must(t, json.Unmarshal(encoded, &object))
		part, _, err := unstructured.NestedMap(object, path...)
		must(t, err)
		fields := sets.New[string]()
		addFields(fields, stored.Key, part)
		return fields
	}
	return lost(fieldsOf(stored.Value), fieldsOf(rewriters[resource](t, stored.Value)))
}

// TestDataOfSupersededReleasesIsReadWhole needs no binary of the release. Its long test records the file, with -record.
func TestDataOfSupersededReleasesIsReadWhole(t *testing.T) {
	t.Parallel()
	forEach(t, superseded, func(t *testing.T, release string) {
		lines, err := os.ReadFile(storedBy(release))
		must(t, err)
		unseen := maps.Clone(rewriters)
		for line := range bytes.Lines(lines) {
			var stored storedObject
			must(t, json.Unmarshal(line, &stored))
			key, isObject := etcd.ParseKey(stored.Key)
			if !isObject {
				t.Fatalf("%s is no longer the key of an object", stored.Key)
			}
			resource, path := key.Resource.Resource, []string(nil)
			if key.Resource.Group != v1alpha1.GroupVersion.Group {
				resource, path = "instances", []string{"status", "composition"}
			}
			wantNone(t, lostByRewriting(t, resource, stored, path...))
			delete(unseen, resource)
		}
		for resource := range unseen {
			t.Errorf("the file has no %s", resource)
		}
	})
}

func TestAFieldThatIsNoLongerReadIsNoticed(t *testing.T) {
	wantNoticed(t, lostByRewriting(t, "hosts", storedObject{Key: "eu", Value: []byte(`{"spec": {"retired": true}}`)}), "eu.spec.retired")
}
