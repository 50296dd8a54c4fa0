package gc

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAnInstanceHasAPassWhenItsAnswerExpires(t *testing.T) {
	b := newBed()
	b.composer.apply = func(request compose.Request) (*compose.Result, error) {
		result := &compose.Result{Instance: request.Instance, Plan: &engine.Plan{}}
		if request.Instance.GetName() == "a" {
			result.Again = time.Millisecond
		}
		return result, nil
	}
	b.start(t, testProgram("v1"))
	key := testKey("c", "a")
	unlock, err := b.stored.Lock(t.Context(), key) // as a request does
	if err != nil {
		t.Fatal(err)
	}
	composed := instance("c", "a", "1")
	_ = unstructured.SetNestedField(composed.Object, int64(1), "status", "composition", "graphRevision")
	b.Composed(key, &compose.Result{Instance: b.stored.put(composed), Plan: &engine.Plan{}, Again: time.Millisecond}, nil)
	unlock()
	eventually(t, "passes follow the request and each other, without events", func() bool { return b.composer.count("v1 a") >= 3 })
}
