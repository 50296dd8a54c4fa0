package engine

import (
	"math/rand/v2"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Names of isolated namespaces are stored data.
func TestTheNameOfAnIsolatedNamespaceStays(t *testing.T) {
	if got := (Isolation{Provider: "p", Consumer: "c"}).Namespace("default"); got != "krop-default--i5faquo4pc75r" {
		t.Errorf("got %s", got)
	}
}

func TestNoValueLeadsIntoAnotherConsumersNamespace(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	own, others := Isolation{Provider: "p", Consumer: "c"}, []Isolation{{Provider: "p", Consumer: "d"}, {Provider: "q", Consumer: "c"}}
	parts := []string{"krop", "-", "--", "a", "default", strings.Repeat("x", 30), own.suffix(), others[0].suffix(), others[1].Namespace("default")}
	of := naming{program: &Program{Export: v1alpha1.ExportKey{Cluster: "p"}}, consumer: "c", instance: instanceIn("default")}
	for range 5000 {
		var value string
		for range random.IntN(4) {
			value += parts[random.IntN(len(parts))]
		}
		for _, isolated := range []bool{true, false} {
			namespace, name := value, "child"
			if of.place(&Node{Target: v1alpha1.TargetHost, Isolated: isolated}, &namespace, &name) != nil {
				continue
			}
			if others[0].Has(namespace) || others[1].Has(namespace) {
				t.Fatalf("%q leads to %s", value, namespace)
			}
			if isolated && (!own.Has(namespace) || len(validation.IsDNS1123Label(namespace)) > 0) {
				t.Fatalf("%q gives %s", value, namespace)
			}
		}
	}
}

func instanceIn(namespace string) *unstructured.Unstructured {
	instance := &unstructured.Unstructured{}
	instance.SetNamespace(namespace)
	return instance
}
